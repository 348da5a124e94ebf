/** Wires the control thread's part in a split of the shards. */

import { isLiving } from '../../cluster/index.ts';
import type { Timer } from '../../lib/base/index.ts';
import { type ControlCall, controlCall } from '../../lib/calls/index.ts';
import type { Split } from '../../lib/model/index.ts';
import type { ClusterContext } from './context.ts';

const splitsCall: ControlCall<void, readonly Split[]> = controlCall('committedSplits');
const pollMs = 2_000;

/** Must subscribe first, because the other subscribers look up the workers of the table's shards. */
export function followSplits({ cluster, workers, onStop }: ClusterContext): void {
  onStop(cluster.events.subscribe({ onTable: (table) => workers.noteTable(table) }));
}

/** Nodes without a quorum can only work together under the same splits, so they fetch them from each other. */
export function exchangeSplits({ cluster, calls, clock, onStop }: ClusterContext): void {
  let timer: Timer | undefined;
  const poll = (): void => {
    timer?.cancel();
    if (!cluster.raft.lacksQuorum) return;
    timer = clock.after(pollMs, poll);
    for (const { state, meta } of cluster.members.all()) {
      if (!isLiving(state) || meta.id === cluster.nodeId) continue;
      calls.node(meta.id, splitsCall, undefined).then(
        (splits) => cluster.shards.splits.learn(splits),
        () => undefined,
      );
    }
  };
  calls.handle(splitsCall, () => cluster.shards.table()?.splits ?? []);
  onStop(() => timer?.cancel());
  onStop(cluster.events.subscribe({ onFrozen: poll }));
}
