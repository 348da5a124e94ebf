/** Logins of the web UI. The cookie is a random token; the cluster stores its hash with what the login proved. */
import type { Clock } from '../../lib/base/index.ts';
import type { Identity } from './identity.ts';
import type { SharedRecords } from './shared_records.ts';
import { newToken, sha256 } from './tokens.ts';

export const sessionLifetimeMs: number = 12 * 3_600_000;

export interface Session {
  readonly identity: Identity;
  readonly expiresAtMs: number;
}

export class Sessions {
  readonly #records: SharedRecords<Session>;
  readonly #clock: Clock;

  constructor(records: SharedRecords<Session>, clock: Clock) {
    this.#records = records;
    this.#clock = clock;
  }

  /** Resolves with the cookie's value. */
  async begin(identity: Identity): Promise<string> {
    const token = newToken();
    const expiresAtMs = Math.floor(this.#clock.nowMs()) + sessionLifetimeMs;
    await this.#records.set(sha256(token), { identity, expiresAtMs }, expiresAtMs);
    return token;
  }

  async find(token: string): Promise<Identity | undefined> {
    const key = sha256(token);
    // The login may have happened at another node a moment ago.
    if (this.#records.get(key) === undefined) await this.#records.catchUp();
    const session = this.#records.get(key);
    return session !== undefined && session.expiresAtMs > this.#clock.nowMs() ? session.identity : undefined;
  }

  /** Resolves with whether the login has ended on all nodes. */
  async end(token: string): Promise<boolean> {
    const key = sha256(token);
    const isCurrent = this.#records.get(key) !== undefined || (await this.#records.catchUp());
    return this.#records.get(key) === undefined ? isCurrent : this.#records.set(key, undefined, 0);
  }
}
