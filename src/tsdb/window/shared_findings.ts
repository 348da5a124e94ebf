/**
 * What was found out about all windows of a shard that a query reads, as one entry of the cache: a selective query then
 * costs a lookup per shard instead of one per window. The key names every window, so a flush or compaction changes it.
 */
import type { Sized } from './byte_cache.ts';
import type { SealedWindow } from './sealed_window.ts';

export class SharedFinding<T> {
  readonly #holder: SealedWindow | undefined;
  readonly #key: string;

  constructor(windows: readonly SealedWindow[], name: string) {
    this.#holder = windows[0];
    this.#key = `+${windows.map(({ source }) => source.id).join()}:${name}`;
  }

  get known(): T | undefined {
    return this.#holder?.source.known<T>(this.#key);
  }

  keep(finding: Sized<T>): void {
    void this.#holder?.source.derived(this.#key, async () => finding);
  }
}
