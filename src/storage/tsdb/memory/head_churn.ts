/** How series come and go in the head, for the decisions that are made near a limit. */
import type { Labels, Matcher } from '../../../lib/model/index.ts';
import type { HeadIndex } from './head_index.ts';
import { slotsMax } from './postings.ts';
import { pageMask } from './series_page.ts';

export interface RemovalListener {
  /** While this is false, the labels of a removed series are not built. */
  readonly isCounting: boolean;
  release(shard: number, labels: Labels): void;
}

export class HeadChurn {
  readonly #index: HeadIndex;

  constructor(index: HeadIndex) {
    this.#index = index;
  }

  /** How many more series the head can number. */
  get freeSlots(): number {
    return slotsMax - this.#index.series.size;
  }

  listen(listener: RemovalListener): void {
    this.#index.onRemove = (shard, slot) => {
      if (listener.isCounting) listener.release(shard, this.#index.labels(slot));
    };
  }

  /** The references of the series that pass the matchers and have an in-order sample from `sinceMs` on. */
  recentRefs(shard: number, matchers: readonly Matcher[], sinceMs: number): number[] {
    const { series } = this.#index;
    return this.#index
      .match(shard, matchers)
      .filter((slot) => series.page(slot).newestMs(slot & pageMask) >= sinceMs)
      .map((slot) => series.refOf(slot));
  }

  /** Counts the series whose newest in-order sample is older than `beforeMs`. Walks the shard's series. */
  endedCount(shard: number, beforeMs: number): number {
    return this.#eachEnded(shard, beforeMs);
  }

  /** The labels of one in every `stride` of those series. */
  endedSample(shard: number, beforeMs: number, stride: number): Labels[] {
    const sample: Labels[] = [];
    this.#eachEnded(shard, beforeMs, (slot, at) => {
      // The offset varies, because the labels of a target's series repeat in cycles.
      if (at % stride === (Math.floor(at / stride) * 7919) % stride) sample.push(this.#index.labels(slot));
    });
    return sample;
  }

  #eachEnded(shard: number, beforeMs: number, visit?: (slot: number, at: number) => void): number {
    const { series } = this.#index;
    const { slots, from, to } = this.#index.all(shard);
    let count = 0;
    for (let k = from; k < to; k++) {
      const slot = slots[k] as number;
      if (!series.isLive(slot) || series.page(slot).newestMs(slot & pageMask) >= beforeMs) continue;
      visit?.(slot, count);
      count++;
    }
    return count;
  }
}
