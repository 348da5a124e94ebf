/** The libraries of the clouds read their credential files once. A new provider reads them again. */
import { statSync } from 'node:fs';
import { systemClock } from '../base/index.ts';
import { withTokenDeadline } from './token_deadline.ts';

const checkIntervalMs = 1_000;
/** Limits new providers after refusals, so that a wrong permission does not flood the token service. */
const refusalIntervalMs = 10_000;

export class Renewable<T> {
  readonly #files: readonly (string | undefined)[];
  readonly #create: () => T;
  #provider: T | undefined;
  #stamp = '';
  #checkedMs = Number.NEGATIVE_INFINITY;
  #refusedMs = Number.NEGATIVE_INFINITY;

  constructor(files: readonly (string | undefined)[], create: () => T) {
    this.#files = files;
    this.#create = create;
  }

  /** A provider that misses the deadline is replaced, because its later calls would wait for the same request. */
  use<R>(request: (provider: T, signal: AbortSignal) => Promise<R>): Promise<R> {
    return withTokenDeadline(systemClock, (signal) => {
      const provider = this.#current();
      signal.addEventListener('abort', () => this.discard(provider));
      return request(provider, signal);
    });
  }

  /** The provider, which is replaced within a second after a file has changed. */
  #current(): T {
    if (systemClock.monotonicMs() >= this.#checkedMs + checkIntervalMs) this.#check();
    this.#provider ??= this.#create();
    return this.#provider;
  }

  /** Does nothing if another caller has already replaced that provider. */
  discard(provider: T): void {
    if (this.#provider === provider) this.#provider = undefined;
  }

  /**
   * Call when a server has refused the credentials. Returns whether the next request may use different ones.
   */
  refused(): boolean {
    this.#check();
    const nowMs = systemClock.monotonicMs();
    if (nowMs >= this.#refusedMs + refusalIntervalMs) {
      this.#refusedMs = nowMs;
      this.#provider = undefined;
    }
    return this.#provider === undefined;
  }

  #check(): void {
    const stamp = this.#files.map(stampOf).join();
    if (stamp !== this.#stamp) this.#provider = undefined;
    this.#stamp = stamp;
    this.#checkedMs = systemClock.monotonicMs();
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
