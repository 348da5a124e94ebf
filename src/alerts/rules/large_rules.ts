/**
 * Keeps a rule with very many alerts from taking the time of other work. Its group goes on without it once half the interval
 * has passed. If its alerts take longer than the interval to evaluate, store and send, the rule rests.
 */
import type { Clock } from '../../lib/base/index.ts';
import type { AlertingRule } from './alerting_rule.ts';
import type { Rule } from './rule.ts';

/** Up to here a rule's alerts fit in one post, and cost less than a scrape of that many series. */
export const smallAlertsMax = 1_000;
/** With a rest of three times its duration, such work takes a quarter of the time. */
const restFactor = 3;
/** The default lookback, so that the rule's `ALERTS` stay visible. */
const restMaxMs = 5 * 60_000;

/** Whether a storm of so many results is ending. Each half costs half as much, so following it down costs one more evaluation at most. */
export const hasHalved = ({ status }: Rule, results: number): boolean => status.results <= results / 2;

export class LargeRules {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #running = new Map<Rule, AbortController>();
  /** On the monotonic clock. */
  readonly #restUntilMs = new Map<Rule, number>();

  constructor(clock: Clock, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  isRunning(rule: Rule): boolean {
    return this.#running.has(rule);
  }

  isResting(rule: Rule): boolean {
    return this.#clock.monotonicMs() < (this.#restUntilMs.get(rule) ?? 0);
  }

  /** Never rejects: the work reports its own failures. */
  async run(
    rule: AlertingRule,
    signal: AbortSignal,
    work: (signal: AbortSignal) => Promise<unknown>,
  ): Promise<void> {
    const [startMs, wasResting] = [this.#clock.monotonicMs(), this.isResting(rule)];
    const control = new AbortController();
    this.#running.set(rule, control);
    await work(AbortSignal.any([signal, control.signal])).catch(() => undefined);
    this.#running.delete(rule);
    const tookMs = this.#clock.monotonicMs() - startMs;
    if (tookMs <= this.#intervalMs) return;
    rule.forgetSentResolutions();
    // What a rule does during its rest, such as renewing its alerts, must not prolong it.
    if (!wasResting) this.#restUntilMs.set(rule, startMs + tookMs + Math.min(restFactor * tookMs, restMaxMs));
  }

  /** Resolves with `work`, or half an interval after the group's evaluation began. */
  wait(work: Promise<unknown>, startMs: number): Promise<unknown> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const leftMs = startMs + this.#intervalMs / 2 - this.#clock.monotonicMs();
    const timer = this.#clock.after(Math.max(0, leftMs), resolve);
    return Promise.race([work.catch(() => undefined), promise]).finally(() => timer.cancel());
  }

  /** For when the rules' alerts are replaced, or passed on. */
  abort(): void {
    for (const control of this.#running.values()) control.abort();
  }
}
