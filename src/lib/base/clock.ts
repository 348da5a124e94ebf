/**
 * Time as an argument. Nothing outside this file and the shells reads the system clock or sets a timer,
 * so that the simulator can replace time for a whole cluster.
 */
export interface Timer {
  cancel(): void;
}

export interface Clock {
  /** Wall time, milliseconds since the Unix epoch. */
  nowMs(): number;
  /** Wall time without forward jumps that are not confirmed yet. Where a clock has it, deletions go by it. */
  confirmedMs?(): number;
  /** It has not been compared with the clock of any other node. */
  readonly isUncompared?: boolean;
  /** Monotonic time in milliseconds from an arbitrary start, with fractions. */
  monotonicMs(): number;
  /** Calls `run` once after `delayMs`. */
  after(delayMs: number, run: () => void): Timer;
  /** Setting off a timer takes real time, so periodic work shares one. */
  readonly sharesTimers?: boolean | undefined;
  /** Calls `run` in the next turn of the event loop. Without it, `after(0)` serves, which may idle for a millisecond. */
  readonly soon?: ((run: () => void) => void) | undefined;
}

/** The longest delay that a platform timer takes: 2^31 - 1 ms. */
const platformDelayMsMax = 0x7fffffff;

/** An object rather than a closure, to save memory: every target has a live timer. */
class SystemTimer implements Timer {
  readonly #handle: NodeJS.Timeout;

  constructor(handle: NodeJS.Timeout) {
    this.#handle = handle;
  }

  cancel(): void {
    clearTimeout(this.#handle);
  }
}

export const systemClock: Clock = {
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  after(delayMs, run) {
    return new SystemTimer(setTimeout(run, Math.min(Math.max(0, delayMs), platformDelayMsMax)));
  },
  sharesTimers: true,
  soon: (run) => void setImmediate(run),
};

/** Resolves after `delayMs` on the given clock; rejects with the signal's reason when aborted before. */
export function delay(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const onAbort = (): void => {
      timer.cancel();
      reject(signal?.reason);
    };
    const timer = clock.after(delayMs, () => {
      signal?.removeEventListener('abort', onAbort);
      resolve();
    });
    signal?.addEventListener('abort', onAbort, { once: true });
  });
}

/** Polls until `isBusy` is false, or `waitMs` have passed. For starts and stops, where a few milliseconds do not matter. */
export async function waitWhile(clock: Clock, isBusy: () => boolean, waitMs: number): Promise<void> {
  const pollMs = 20;
  const endMs = clock.monotonicMs() + waitMs;
  while (isBusy() && clock.monotonicMs() < endMs) await delay(clock, pollMs);
}

/** Resolves after `delayMs`, or as soon as the signal is aborted. */
export function pause(clock: Clock, delayMs: number, signal: AbortSignal): Promise<void> {
  return delay(clock, delayMs, signal).catch(() => undefined);
}

/** Resolves once the I/O that is ready has been handled, so that the work it causes can be done together. */
export const endOfTurn = ({ soon }: Clock): Promise<void> =>
  soon === undefined ? Promise.resolve() : new Promise((resolve) => soon(resolve));
