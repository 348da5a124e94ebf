/** Delays a worker's reads until its shards are open and have applied the deletions that the reader knows. */
import { type Clock, delay } from '../../lib/base/index.ts';
import type { ClusterView } from './cluster_view.ts';
import { missedDeletionError } from './errors.ts';
import type { HostedShards } from './hosted_shards.ts';

const waitMaxMs = 1_000;

export class DeletionFence {
  readonly #view: ClusterView;
  readonly #hosted: Pick<HostedShards, 'hosted' | 'change' | 'opening' | 'store'>;
  readonly #clock: Clock;
  #last = 0;
  /** A split ends the actors, with the deletions that they were applying. */
  #splits = 0;
  #applying: Promise<void> | undefined;
  /** By shard: the deletion that it had not applied when the wait ended. */
  readonly #overdue = new Map<number, number>();

  constructor(
    view: ClusterView,
    hosted: Pick<HostedShards, 'hosted' | 'change' | 'opening' | 'store'>,
    clock: Clock,
  ) {
    this.#clock = clock;
    this.#view = view;
    this.#hosted = hosted;
  }

  /** Why a result from this replica needs a warning. */
  doubtOf(shard: number): string | undefined {
    const overdue = this.#overdue.get(shard);
    if (overdue !== undefined) {
      if (this.#lacks(shard, overdue)) return 'has yet to apply a deletion';
      this.#overdue.delete(shard);
    }
    if (this.#view.hasPendingLoss(shard)) return 'has yet to report a gap';
    return this.#view.isUnverified(shard) ? 'has yet to verify its replicas after a restart' : undefined;
  }

  #lacks(shard: number, deletion: number): boolean {
    return (this.#hosted.store(shard)?.lastDeletion ?? deletion) < deletion;
  }

  /** Rejects if this worker does not learn of `lastDeletion`. A shard whose disk refuses a deletion applies it in memory. */
  pass<T>(read: () => Promise<T>, lastDeletion = 0): Promise<T> {
    if (this.#view.isSplitting) return this.#view.awaitSplits().then(() => this.pass(read, lastDeletion));
    const { last } = this.#view.deletions;
    if (lastDeletion > last)
      return this.#view
        .learnsOfDeletion(lastDeletion)
        .then((isKnown) =>
          isKnown ? this.pass(read) : Promise.reject(missedDeletionError(this.#view.self)),
        );
    if (last !== this.#last || (last > 0 && this.#view.splits !== this.#splits)) {
      this.#splits = this.#view.splits;
      this.#last = last;
      const hosted = this.#hosted;
      const shards = hosted.hosted;
      const applied = shards.map((shard) => hosted.change(shard, { type: 'awaitDeletions' }));
      const ends: Promise<unknown>[] = [Promise.allSettled(applied)];
      // A flush may delay a shard. It is then read with a warning, unless this node has been unreachable and the deletion may be old.
      const { isUnlisted, table, self } = this.#view;
      if (!isUnlisted && !table.shards.some(({ holders }) => holders.includes(self)))
        ends.push(delay(this.#clock, waitMaxMs));
      const applying = Promise.race(ends).then(() => {
        for (const shard of shards) if (this.#lacks(shard, last)) this.#overdue.set(shard, last);
        if (this.#applying === applying) this.#applying = undefined;
      });
      this.#applying = applying;
    }
    const { opening } = this.#hosted;
    if (opening.size === 0) return this.#applying?.then(read) ?? read();
    const opened = Promise.race([Promise.all(opening.values()), delay(this.#clock, waitMaxMs)]);
    return Promise.all([this.#applying, opened]).then(read);
  }
}
