/**
 * The table always lists the nodes that have a shard's writes, however often its owner changes. Nothing is replicated
 * here.
 */
import type { ShardTable } from '../../../src/cluster/ring/shard_table.ts';
import { type Checker, Violation } from './checker.ts';

export function nobodyForgotten(): Checker {
  let newest: ShardTable | undefined;
  return {
    promise: 'the table names somebody who has all that was acknowledged',
    applied({ group }) {
      const table = group?.state.table;
      if (table === undefined || table.version <= (newest?.version ?? 0)) return;
      for (const [shard, { inSync }] of newest?.shards.entries() ?? []) {
        const now = table.shards[shard];
        const named = [...(now?.inSync ?? []), ...(now?.holders ?? [])];
        if (!inSync.some((id) => named.includes(id))) {
          throw new Violation(
            `of shard ${shard} table ${table.version} names ${named}, and the data is with ${inSync}`,
          );
        }
      }
      newest = table;
    },
  };
}
