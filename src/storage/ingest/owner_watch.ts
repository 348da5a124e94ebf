/** Ends the wait for an owner when its shard gets another one: a node that is down, or a hung disk, would let it time out. */
import { type ClusterView, notOwnerError } from '../shards/index.ts';

interface Pending {
  readonly shards: readonly number[];
  readonly owner: string;
  readonly reject: (error: Error) => void;
}

export class OwnerWatch {
  readonly #pending = new Set<Pending>();

  constructor(view: Pick<ClusterView, 'table' | 'onUpdate' | 'isLive' | 'isDemoted'>) {
    view.onUpdate(() => {
      for (const pending of this.#pending) {
        const { shards, owner, reject } = pending;
        const lost = shards.filter((shard) => view.table.shards[shard]?.owner !== owner);
        // A healthy node that gives away some of its shards passes their samples on by itself.
        const passesOn = lost.length < shards.length && view.isLive(owner) && !view.isDemoted(owner);
        const [shard] = lost;
        if (shard === undefined || passesOn) continue;
        this.#pending.delete(pending);
        reject(notOwnerError(shard, owner));
      }
    });
  }

  /** Settles as `request` does, or rejects when `owner` loses all of the shards, or any while it is down or demoted.
   * The request may still take effect then. */
  whileOwner<T>(shards: readonly number[], owner: string, request: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const pending = { shards, owner, reject };
      this.#pending.add(pending);
      request.then(
        (result) => {
          this.#pending.delete(pending);
          resolve(result);
        },
        (error: unknown) => {
          this.#pending.delete(pending);
          reject(error);
        },
      );
    });
  }
}
