/** Only one node writes in an epoch, which fences a shard's WAL. */
import type { ShardTable } from '../../../src/cluster/ring/shard_table.ts';
import { type Checker, Violation } from './checker.ts';

export function uniqueEpochs(): Checker {
  const owners = new Map<string, string>();
  const epochs = new Map<number, number>();
  let newest: ShardTable | undefined;
  return {
    promise: 'epochs of a shard only grow, and each has one owner',
    applied({ group }) {
      const table = group?.state.table;
      if (table === undefined || table.version <= (newest?.version ?? 0)) return;
      newest = table;
      for (const [shard, { owner, epoch }] of table.shards.entries()) {
        const before = epochs.get(shard) ?? 0;
        if (epoch < before) throw new Violation(`shard ${shard} went from epoch ${before} back to ${epoch}`);
        epochs.set(shard, epoch);
        const key = `${shard}/${epoch}`;
        const known = owners.get(key);
        if (known !== undefined && known !== owner) {
          throw new Violation(`${known} and ${owner} own shard ${shard} in epoch ${epoch}`);
        }
        owners.set(key, owner);
      }
    },
  };
}
