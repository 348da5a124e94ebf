/**
 * What happens to an actor that threw: restart after an exponential backoff, at most so many times in a window, or
 * stop, or escalate (the parent fails with the same error). Pure: time and randomness come in as arguments.
 * The strategies are Erlang/OTP's restart intensity joined with Akka's backoff supervisor.
 */
import { backoffMs, type Random } from '../base/index.ts';

export type FailureDirective = 'restart' | 'stop' | 'escalate';

export interface Supervision {
  /** Default `restart`. A function decides by the error. */
  readonly onFailure?: FailureDirective | ((error: unknown) => FailureDirective);
  /** Delay before the first restart within a window, doubled with each further one up to 10 s; default 100 ms. */
  readonly backoffMinMs?: number;
  /** More restarts than this within a minute escalate; default 10. A top-level actor then stops, with an error in the log. */
  readonly restartsMax?: number;
}

const windowMs = 60_000;

export type FailureDecision =
  { readonly action: 'restart'; readonly delayMs: number } | { readonly action: 'stop' | 'escalate' };

export function restartDelayMs(restart: number, firstMs: number, random: Random): number {
  return backoffMs({ firstMs, maxMs: 10_000, jitter: [1, 1.2] }, restart, random);
}

/** Remembers the restarts of one actor. */
export class RestartTracker {
  readonly #supervision: Supervision;
  #restartsAtMs: number[] = [];

  constructor(supervision: Supervision | undefined) {
    this.#supervision = supervision ?? {};
  }

  decide(error: unknown, nowMs: number, random: Random): FailureDecision {
    const { onFailure = 'restart', restartsMax = 10, backoffMinMs = 100 } = this.#supervision;
    const directive = typeof onFailure === 'function' ? onFailure(error) : onFailure;
    if (directive !== 'restart') return { action: directive };
    this.#restartsAtMs = this.#restartsAtMs.filter((atMs) => atMs > nowMs - windowMs);
    if (this.#restartsAtMs.length >= restartsMax) return { action: 'escalate' };
    this.#restartsAtMs.push(nowMs);
    return { action: 'restart', delayMs: restartDelayMs(this.#restartsAtMs.length, backoffMinMs, random) };
  }
}
