/**
 * The signing keys of an OpenID Connect provider. A token that cannot be checked now gets 503, because a sender retries
 * after that status and drops its samples after 401.
 */
import { compactVerify, createRemoteJWKSet, errors } from 'jose';
import type { Clock } from '../../lib/base/index.ts';
import { Denial } from './denial.ts';
import { reasonOf } from './oidc_errors.ts';

const refreshIntervalMs = 10 * 60_000;
/** Keeps a flood of tokens with unknown keys away from the provider. */
const fetchIntervalMsMin = 5_000;

export class SigningKeys {
  readonly #keys: ReturnType<typeof createRemoteJWKSet>;
  readonly #clock: Clock;
  #lastFetch: Promise<void> = Promise.resolve();
  #triedAtMs = -Infinity;
  #fetchedAtMs = -Infinity;
  /** Why the last fetch failed. */
  #failure: string | undefined;

  constructor(url: URL, clock: Clock) {
    // The library's own expiry would discard the keys while the provider is down.
    this.#keys = createRemoteJWKSet(url, { cacheMaxAge: Infinity, cooldownDuration: Infinity });
    this.#clock = clock;
  }

  /** Rejects with Denial if the token's key is not known, or may have changed during an outage. */
  async haveSigned(token: string): Promise<boolean> {
    if (this.#clock.monotonicMs() - this.#fetchedAtMs > refreshIntervalMs) {
      const refreshed = this.refresh();
      // During an outage, requests do not wait for every attempt.
      if (this.#failure === undefined) await refreshed;
    }
    if ((await this.#check(token)) === 'valid') return true;
    // Also after a wrong signature, since some providers reuse a key ID.
    await this.refresh();
    const result = await this.#check(token);
    if (result === 'valid') return true;
    if (result === 'invalid' && this.#failure === undefined) return false;
    throw new Denial(
      503,
      this.#failure === undefined
        ? "the token's signing key is not among those of the OpenID Connect provider; retry if they were just rotated"
        : `failed to fetch the signing keys of the OpenID Connect provider: ${this.#failure}`,
    );
  }

  /** Resolves with whether the keys could be fetched. */
  async refresh(): Promise<boolean> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#triedAtMs >= fetchIntervalMsMin) {
      this.#triedAtMs = nowMs;
      this.#lastFetch = this.#keys.reload().then(
        () => {
          this.#fetchedAtMs = nowMs;
          this.#failure = undefined;
        },
        (error: unknown) => {
          this.#failure = reasonOf(error);
        },
      );
    }
    await this.#lastFetch;
    return this.#failure === undefined;
  }

  async #check(token: string): Promise<'valid' | 'invalid' | 'unknown key'> {
    if (!this.#keys.fresh) return 'unknown key';
    try {
      await compactVerify(token, this.#keys);
      return 'valid';
    } catch (error) {
      return error instanceof errors.JWKSNoMatchingKey ? 'unknown key' : 'invalid';
    }
  }
}
