/** For the series of a shard that have totals elsewhere: the time from which the head has the newest. */
import type { Labels } from '../../lib/model/index.ts';
import type { ShardReader } from '../tsdb/index.ts';

type Head = Pick<ShardReader['bySeries'], 'headRef' | 'isInHead'>;

export class ContinuedTotals {
  readonly #head: Head;
  /** By reference, so an entry lasts as long as its series is in the head. */
  readonly #sinceMs = new Map<number, number>();
  #sizeAfterSweep = 0;

  constructor(head: Head) {
    this.#head = head;
  }

  sinceMs(labels: Labels): number | undefined {
    return this.#sinceMs.get(this.#head.headRef(labels));
  }

  note(labels: Labels, timeMs: number): void {
    const ref = this.#head.headRef(labels);
    if (ref >= 0) this.#sinceMs.set(ref, timeMs);
    if (this.#sinceMs.size <= 2 * this.#sizeAfterSweep) return;
    for (const one of this.#sinceMs.keys()) if (!this.#head.isInHead(one)) this.#sinceMs.delete(one);
    this.#sizeAfterSweep = this.#sinceMs.size;
  }
}
