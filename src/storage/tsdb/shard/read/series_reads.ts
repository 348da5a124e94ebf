/** Reads of one series of a shard, for writers that continue from what is stored. In the head they need no matching. */
import {
  type Labels,
  Matcher,
  MatchType,
  type SeriesColumns,
  type WriteBatch,
} from '../../../../lib/model/index.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import { type ShardParts, selectFromShard } from './shard_queries.ts';

/**
 * A node in the linked list of a shard's deletions. A reader that holds it finds all later deletions through
 * `next`. Nodes that no reader can reach are garbage collected.
 */
export interface DeletionCursor {
  next?: DeletionCursor & {
    readonly matchers: readonly Matcher[];
    readonly fromMs: number;
    readonly toMs: number;
  };
}

/** The head's reference of a batch's series, or -1. The labels are decoded only if the batch lacks it. */
export function headRefIn(head: HeadStore, shard: number, batch: WriteBatch, series: number): number {
  const ref = batch.storeRefs?.[series] ?? -1;
  return ref >= 0 && head.isOf(ref, shard) ? ref : head.find(shard, batch.series.at(series) as Labels);
}

export class SeriesReads {
  /** The end of the list, from which a writer that caches its reads learns of later deletions. */
  lastDeletion: DeletionCursor = {};
  readonly #shard: number;
  readonly #parts: ShardParts;

  constructor(shard: number, parts: ShardParts) {
    this.#shard = shard;
    this.#parts = parts;
  }

  noteDeletion(matchers: readonly Matcher[], fromMs: number, toMs: number): void {
    this.lastDeletion.next = { matchers, fromMs, toMs };
    this.lastDeletion = this.lastDeletion.next;
  }

  /** -1 if the series is not in the head. */
  headRef(labels: Labels): number {
    return this.#parts.head.find(this.#shard, labels);
  }

  isInHead(ref: number): boolean {
    return this.#parts.head.isOf(ref, this.#shard);
  }

  /** The time of the newest sample in the head, for the series of the batch's sample at `at`. */
  newestMs(batch: WriteBatch, at: number): number | undefined {
    const { head } = this.#parts;
    return head.sample(headRefIn(head, this.#shard, batch, batch.refs[at] as number))?.timeMs;
  }

  async samples(labels: Labels, fromMs: number, toMs: number): Promise<SeriesColumns | undefined> {
    const { head, blocks } = this.#parts;
    const matchers = [...labels].map(([name, value]) => Matcher.create(MatchType.Equal, name, value));
    if (!blocks.mayMatch(matchers, fromMs, toMs))
      return head.reader.samplesOf(this.#shard, labels, fromMs, toMs);
    const found = await selectFromShard(this.#shard, this.#parts, matchers, fromMs, toMs, {});
    return found.find((one) => one.labels.equals(labels));
  }
}
