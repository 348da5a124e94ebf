/**
 * Remembers which lost replica each new one replaces, so that the transfer can be cancelled if the lost one
 * returns first. Every node derives this from the tables that it applies. Snapshots omit it, because without
 * it a transfer merely runs to its end.
 */
import type { ShardTable } from '../ring/shard_table.ts';

interface Replacement {
  readonly shard: number;
  readonly former: string;
  readonly successor: string;
}

export class Replacements {
  #pending: readonly Replacement[] = [];
  #table: ShardTable | undefined;

  /** Call with every table. `alive` are the members that the leader computed it for, if it did. */
  observe(table: ShardTable | undefined, alive?: readonly { readonly id: string }[]): void {
    const before = this.#table;
    if (table === before) return;
    this.#table = table;
    if (table === undefined || table.shards.length !== before?.shards.length) {
      this.#pending = [];
      return;
    }
    const added =
      alive === undefined ? [] : replacementsIn(before, table, new Set(alive.map(({ id }) => id)));
    this.#pending = [...this.#pending, ...added].filter(({ shard, successor }) => {
      const { replicas = [], inSync = [] } = table.shards[shard] ?? {};
      return replicas.includes(successor) && !inSync.includes(successor);
    });
  }

  /** Call when the node has lost its disk: it then has no more data than its successors. */
  forget(nodeId: string): void {
    this.#pending = this.#pending.filter(({ former }) => former !== nodeId);
  }

  /** The node whose place this replica has taken, unless it has caught up. */
  formerOf(shard: number, replica: string): string | undefined {
    return this.#pending.find((one) => one.shard === shard && one.successor === replica)?.former;
  }
}

function replacementsIn(before: ShardTable, after: ShardTable, alive: ReadonlySet<string>): Replacement[] {
  return after.shards.flatMap(({ replicas }, shard) => {
    const had = before.shards[shard]?.replicas ?? [];
    const successors = replicas.filter((id) => !had.includes(id));
    const lost = had.filter((id) => !replicas.includes(id) && !alive.has(id));
    return lost
      .slice(0, successors.length)
      .map((former, i) => ({ shard, former, successor: successors[i] as string }));
  });
}
