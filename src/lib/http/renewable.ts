/** The cache of every access token and temporary key: those of AWS, Azure, Google and OAuth 2. */
import { statSync } from 'node:fs';
import { type Clock, systemClock, untilAborted } from '../base/index.ts';

export const tokenDeadlineMs = 30_000;
const checkIntervalMs = 1_000;
/** The pause after a refusal or a failed early renewal, so that neither floods the token service. */
const retryIntervalMs = 10_000;
/** A credential that expires sooner may not outlast a request. */
const expiryMarginMs = 10_000;
/** Renewal begins in the last sixth of the lifetime, but no earlier than this before its end. */
const earlyMsMax = 300_000;

export interface Issued<T> {
  readonly value: T;
  /** From now. Infinite if the credential does not expire. */
  readonly lifetimeMs: number;
}

type Issue<T> = (signal: AbortSignal) => Promise<Issued<T>>;

export type Tokens = Renewable<string>;

export class Renewable<T> {
  readonly #files: readonly (string | undefined)[];
  readonly #issue: Issue<T>;
  readonly #clock: Clock;
  #held: (Issued<T> & { readonly wallMs: number; readonly monotonicMs: number }) | undefined;
  #pending: Promise<T> | undefined;
  #stamp = '';
  #checkedMs = Number.NEGATIVE_INFINITY;
  #refusedMs = Number.NEGATIVE_INFINITY;
  #requestedMs = Number.NEGATIVE_INFINITY;

  /**
   * A change to one of `files` discards the credential within a second. `issue` should create the library's provider anew
   * each time, because providers keep old files, failures and requests that hang.
   */
  constructor(files: readonly (string | undefined)[], issue: Issue<T>, clock: Clock = systemClock) {
    this.#files = files;
    this.#issue = issue;
    this.#clock = clock;
  }

  /** Callers share one request to the token service. `signal` ends only this caller's wait. */
  async get(signal?: AbortSignal): Promise<T> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#checkedMs + checkIntervalMs) this.#checkFiles();
    const held = this.#held;
    // The monotonic clock stops while the machine sleeps, and the wall clock can be set back.
    const leftMs = held
      ? held.lifetimeMs - Math.max(nowMs - held.monotonicMs, this.#clock.nowMs() - held.wallMs)
      : 0;
    if (held === undefined || leftMs <= expiryMarginMs)
      return signal ? untilAborted(this.#renew(), signal) : this.#renew();
    // A failure of an early renewal is reported only if it lasts until the credential expires.
    if (leftMs < Math.min(earlyMsMax, held.lifetimeMs / 6) && nowMs >= this.#requestedMs + retryIntervalMs)
      this.#renew().catch(() => undefined);
    return held.value;
  }

  /** Call when a server has refused the credential. Returns whether the next request may use a different one. */
  refused(): boolean {
    this.#checkFiles();
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#refusedMs + retryIntervalMs) {
      this.#refusedMs = nowMs;
      this.#held = undefined;
    }
    return this.#held === undefined;
  }

  #renew(): Promise<T> {
    if (this.#pending !== undefined) return this.#pending;
    const clock = this.#clock;
    const late = new AbortController();
    const timer = clock.after(tokenDeadlineMs, () =>
      late.abort(new Error('the token service did not respond')),
    );
    // Most credential libraries ignore the signal.
    const pending: Promise<T> = untilAborted(this.#issue(late.signal), late.signal)
      .then((issued) => {
        if (this.#pending === pending)
          this.#held = { ...issued, wallMs: clock.nowMs(), monotonicMs: clock.monotonicMs() };
        return issued.value;
      })
      .finally(() => {
        timer.cancel();
        if (this.#pending === pending) this.#pending = undefined;
      });
    this.#pending = pending;
    this.#requestedMs = clock.monotonicMs();
    return pending;
  }

  #checkFiles(): void {
    const stamp = this.#files.map(stampOf).join();
    if (stamp !== this.#stamp) {
      this.#held = undefined;
      this.#pending = undefined;
    }
    this.#stamp = stamp;
    this.#checkedMs = this.#clock.monotonicMs();
  }
}

function stampOf(file: string | undefined): string {
  if (!file) return '';
  try {
    const { ino, size, ctimeMs } = statSync(file);
    return `${ino} ${size} ${ctimeMs}`;
  } catch {
    // If the library needs this file, it reports the error itself.
    return '';
  }
}
