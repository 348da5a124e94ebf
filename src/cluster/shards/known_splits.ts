/**
 * Splits that were committed, but that this node's Raft log lacks: it has no quorum, or the group was recovered from an
 * older log. Stored data cannot be joined again, so the table has to follow.
 */

import { type Clock, errorText, type Logger, type Timer } from '../../lib/base/index.ts';
import type { Split } from '../../lib/model/index.ts';
import type { Consensus } from '../consensus/consensus.ts';
import type { ShardTable } from '../ring/shard_table.ts';
import { unknownSplit } from '../ring/split.ts';

const retryMs = 1_000;

interface Cluster {
  readonly shards: { readonly isProvisional: boolean; table(): ShardTable | undefined };
  readonly raft: Consensus;
}

export class KnownSplits {
  readonly #cluster: Cluster;
  readonly #deps: { readonly clock: Clock; readonly log: Logger };
  readonly #onNews: () => void;
  #all: readonly Split[] = [];
  /** The last that were learned. A worker repeats its own until the table allows for them. */
  #latest: readonly Split[] = [];
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(cluster: Cluster, deps: { readonly clock: Clock; readonly log: Logger }, onNews: () => void) {
    this.#cluster = cluster;
    this.#deps = deps;
    this.#onNews = onNews;
  }

  get all(): readonly Split[] {
    return this.#all;
  }

  /** `splits` are all that a store or another node has applied. */
  learn(splits: readonly Split[]): void {
    this.#latest = splits;
    if (splits.length > this.#all.length) {
      this.#all = splits;
      this.#onNews();
    }
    if (this.#timer === undefined) this.#repeatMissing();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #repeatMissing(): void {
    const [{ shards, raft }, { clock, log }] = [this.#cluster, this.#deps];
    const table = shards.table();
    const missing = table && (unknownSplit(table, this.#all) ?? unknownSplit(table, this.#latest));
    this.#timer = undefined;
    if (missing === undefined || shards.isProvisional || this.#isStopped) return;
    this.#timer = clock.after(retryMs, () => this.#repeatMissing());
    raft
      .propose({ kind: 'split', ...missing })
      .catch((error: unknown) => log.debug({ err: errorText(error) }, 'Failed to repeat a split; retrying'));
  }
}
