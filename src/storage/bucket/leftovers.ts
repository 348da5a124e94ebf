/** Unused objects that could not be deleted. They are tried again in the background, so that they hold up no other work. */
import type { BucketClient } from './client.ts';

/** Keys beyond this limit are not remembered. A later sweep finds them, as it does after a restart. */
const keysMax = 10_000;
const keysPerRetry = 8;

/** Resolves with false if the object may be in use again. */
type IsUnused = () => Promise<boolean>;

export class Leftovers {
  readonly #client: BucketClient;
  readonly #keys = new Map<string, IsUnused | undefined>();

  constructor(client: BucketClient) {
    this.#client = client;
  }

  /** Resolves with whether the object is gone. `isUnused` is checked before each later attempt. */
  async delete(key: string, isUnused?: IsUnused): Promise<boolean> {
    try {
      await this.#client.delete(key);
      this.#keys.delete(key);
      return true;
    } catch {
      if (this.#keys.size < keysMax) this.#keys.set(key, isUnused);
      return false;
    }
  }

  /** Tries those that have waited longest, and rejects with the first failure. Resolves with whether any are left. */
  async retry(): Promise<boolean> {
    const failures: unknown[] = [];
    for (const [key, isUnused] of [...this.#keys].slice(0, keysPerRetry)) {
      this.#keys.delete(key);
      try {
        if ((await isUnused?.()) !== false) await this.#client.delete(key);
      } catch (error) {
        this.#keys.set(key, isUnused);
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
    return this.#keys.size > 0;
  }
}
