/**
 * What was found out about all blocks of a shard that a query reads, as one entry of the cache: a selective query
 * then costs a lookup per shard instead of one per block. The key names every block, so a flush or compaction changes
 * it.
 */
import type { Sized } from './byte_cache.ts';
import type { SealedWindow } from './sealed_window.ts';

export class SharedFindings {
  static readonly none: SharedFindings = new SharedFindings([]);
  readonly windows: readonly SealedWindow[];
  readonly #prefix: string;

  constructor(windows: readonly SealedWindow[]) {
    this.windows = windows;
    this.#prefix = `+${windows.map(({ source }) => source.id).join()}:`;
  }

  /** Of those of `windows` that overlap the range. Most queries read the same ones as the query before. */
  within(windows: readonly SealedWindow[], fromMs: number, toMs: number): SharedFindings {
    let same = 0;
    for (let i = 0; i < windows.length && same >= 0; i++) {
      const window = windows[i] as SealedWindow;
      if (window.overlaps(fromMs, toMs)) same = window === this.windows[same] ? same + 1 : -1;
    }
    if (same === this.windows.length) return this;
    if (same === 0) return SharedFindings.none;
    return new SharedFindings(windows.filter((window) => window.overlaps(fromMs, toMs)));
  }

  known<T>(name: string): T | undefined {
    return this.windows[0]?.source.known<T>(this.#prefix + name);
  }

  keep<T>(name: string, finding: Sized<T>): void {
    void this.windows[0]?.source.derived(this.#prefix + name, async () => finding);
  }
}
