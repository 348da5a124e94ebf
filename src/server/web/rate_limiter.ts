/** The token bucket of the web configuration's `rate_limit`. */
import type { Clock, Logger } from '../../lib/base/index.ts';
import type { RateLimit } from './web_config.ts';

const warningIntervalMs = 60_000;

export class RateLimiter {
  readonly #clock: Clock;
  readonly #log: Logger;
  #spentTokens = 0;
  #updatedAtMs = -Infinity;
  #warnedAtMs = -Infinity;

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock;
    this.#log = log;
  }

  admit({ intervalMs, burst }: RateLimit): boolean {
    if (intervalMs <= 0) return true;
    const nowMs = this.#clock.monotonicMs();
    const refilled = (nowMs - this.#updatedAtMs) / intervalMs;
    this.#spentTokens = Math.max(0, Math.min(burst, this.#spentTokens) - refilled);
    this.#updatedAtMs = nowMs;
    if (this.#spentTokens + 1 <= burst) {
      this.#spentTokens++;
      return true;
    }
    if (nowMs - this.#warnedAtMs >= warningIntervalMs) {
      this.#warnedAtMs = nowMs;
      this.#log.warn({ intervalMs, burst }, "Refusing requests above the web configuration's rate_limit");
    }
    return false;
  }
}
