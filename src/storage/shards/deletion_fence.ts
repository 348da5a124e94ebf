/** Delays a worker's reads until its shards have applied the deletions that the reader knows. */
import type { ClusterView } from './cluster_view.ts';
import { missedDeletionError } from './errors.ts';
import type { HostedShards } from './hosted_shards.ts';

export class DeletionFence {
  readonly #view: ClusterView;
  readonly #hosted: Pick<HostedShards, 'hosted' | 'change'>;
  #last = 0;
  #applying: Promise<void> | undefined;

  constructor(view: ClusterView, hosted: Pick<HostedShards, 'hosted' | 'change'>) {
    this.#view = view;
    this.#hosted = hosted;
  }

  /** Rejects if this worker does not learn of `lastDeletion`. A shard whose disk refuses the deletion is read as it is. */
  pass<T>(read: () => Promise<T>, lastDeletion = 0): Promise<T> {
    const { last } = this.#view.deletions;
    if (lastDeletion > last)
      return this.#view
        .learnsOfDeletion(lastDeletion)
        .then((isKnown) =>
          isKnown ? this.pass(read) : Promise.reject(missedDeletionError(this.#view.self)),
        );
    if (last !== this.#last) {
      this.#last = last;
      const hosted = this.#hosted;
      const applied = hosted.hosted.map((shard) => hosted.change(shard, { type: 'awaitDeletions' }));
      this.#applying = Promise.allSettled(applied).then(() => {
        if (this.#last === last) this.#applying = undefined;
      });
    }
    return this.#applying?.then(read) ?? read();
  }
}
