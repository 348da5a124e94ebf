/**
 * What was found out about all blocks of a shard that a query reads, as one entry of the cache: a selective query
 * then costs a lookup per shard instead of one per block. The key names every block, so a flush or compaction changes
 * it.
 */

import type { Block } from '../block.ts';
import type { Sized } from './byte_cache.ts';

export class SharedFindings {
  static readonly none: SharedFindings = new SharedFindings([]);
  readonly blocks: readonly Block[];
  readonly #prefix: string;

  constructor(blocks: readonly Block[]) {
    this.blocks = blocks;
    this.#prefix = `+${blocks.map(({ source }) => source.id).join()}:`;
  }

  /** Returns the findings for the `blocks` that overlap the range. Most queries read the same blocks as the previous one. */
  within(blocks: readonly Block[], fromMs: number, toMs: number): SharedFindings {
    let same = 0;
    for (let i = 0; i < blocks.length && same >= 0; i++) {
      const block = blocks[i] as Block;
      if (block.overlaps(fromMs, toMs)) same = block === this.blocks[same] ? same + 1 : -1;
    }
    if (same === this.blocks.length) return this;
    if (same === 0) return SharedFindings.none;
    return new SharedFindings(blocks.filter((block) => block.overlaps(fromMs, toMs)));
  }

  known<T>(name: string): T | undefined {
    return this.blocks[0]?.source.known<T>(this.#prefix + name);
  }

  keep<T>(name: string, finding: Sized<T>): void {
    void this.blocks[0]?.source.derived(this.#prefix + name, async () => finding);
  }
}
