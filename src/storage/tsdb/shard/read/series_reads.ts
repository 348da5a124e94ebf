/** Reads of one series of a shard, for writers that continue from what is stored. In the head they need no matching. */
import { type Labels, Matcher, MatchType, type SeriesColumns } from '../../../../lib/model/index.ts';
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

  /** The time of the series' newest sample in the head. */
  newestMs(labels: Labels): number | undefined {
    const { head } = this.#parts;
    return head.sample(head.find(this.#shard, labels))?.timeMs;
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
