/** The heartbeats of Execute, which tell a node that works on a long query from one that hangs. */
import { type Clock, CodedError, type Timer } from '../../base/index.ts';

/** The interval between heartbeats. */
export const signOfLifeMs = 250;
/** Long enough for a pause of the garbage collector, or a large response in transit. */
const silenceMsMax = 1_000;

/** Yields every `everyMs` (0: never) until `work` is done, and returns what that gives. Rejects as `work` does. */
export async function* withSignsOfLife<T>(
  work: Promise<T>,
  everyMs: number,
  clock: Clock,
): AsyncGenerator<void, T> {
  if (everyMs === 0) return work;
  const done = work.then(() => true);
  while (true) {
    let timer: Timer | undefined;
    const waited = new Promise<boolean>((resolve) => {
      timer = clock.after(everyMs, () => resolve(false));
    });
    try {
      if (await Promise.race([done, waited])) break;
    } finally {
      timer?.cancel();
    }
    yield;
  }
  return work;
}

/** Aborts its signal when nothing has been heard for too long, or when `outer` is. */
export class SilenceWatch {
  readonly #clock: Clock;
  readonly #abort = new AbortController();
  readonly #outer: AbortSignal | undefined;
  readonly #onOuter = (): void => this.#abort.abort(this.#outer?.reason);
  #timer: Timer | undefined;

  constructor(clock: Clock, outer?: AbortSignal) {
    this.#clock = clock;
    this.#outer = outer;
    if (outer?.aborted === true) this.#onOuter();
    else outer?.addEventListener('abort', this.#onOuter, { once: true });
    this.heard();
  }

  /** The reason is a CodedError `peer_silent`, or that of `outer`. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  heard(): void {
    this.#timer?.cancel();
    const reason = (): CodedError =>
      new CodedError('peer_silent', `no heartbeat from the node for ${silenceMsMax} ms`);
    this.#timer = this.#clock.after(silenceMsMax, () => this.#abort.abort(reason()));
  }

  stop(): void {
    this.#timer?.cancel();
    this.#outer?.removeEventListener('abort', this.#onOuter);
  }
}
