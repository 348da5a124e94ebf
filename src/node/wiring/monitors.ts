/** Wires the comparison of this node's clock and retention with those of its peers. */

import { ClockMonitor, type ClockReading } from '../../cluster/index.ts';
import { Problems } from '../../lib/base/index.ts';
import { type ControlCall, controlCall } from '../../lib/calls/index.ts';
import { watchBackups } from '../../services/backups/index.ts';
import { RetentionMonitor } from '../../services/limits/index.ts';
import { retentionCall } from '../../storage/shards/index.ts';
import type { ClusterContext } from './context.ts';

const clockCall: ControlCall<void, ClockReading> = controlCall('clock');
/** Every node measures the same first nodes by name, so all reach the same result. */
const clockPeersMax = 8;

export function wireMonitors(context: ClusterContext): void {
  const { cluster, calls, workers, clock, onStop } = context;
  const peers = (): string[] =>
    cluster.members
      .all()
      .filter(({ state }) => state === 'alive')
      .map(({ meta }) => meta.id)
      .filter((id) => id !== cluster.nodeId)
      .sort();
  const clocks = new ClockMonitor({
    ...context,
    peers: () => peers().slice(0, clockPeersMax),
    read: (nodeId) => calls.node(nodeId, clockCall, undefined),
    onMeasured: (confirmedUpToMs) =>
      workers.tellClock({ type: 'clock', clusterOriginMs: clock.clusterOriginMs, confirmedUpToMs }),
  });
  calls.handle(clockCall, () => clocks.reading());
  const retention = new RetentionMonitor({
    ...context,
    peers,
    read: (nodeId) => calls.node(nodeId, retentionCall, undefined),
  });
  for (const monitor of [clocks, retention]) {
    monitor.start();
    onStop(() => monitor.stop());
  }
  onStop(Problems.of(context.registry).watch(() => retention.problems()));
  onStop(watchBackups(cluster.raft, context));
  const onMembers = (): void => {
    clocks.check();
    retention.followMembers();
  };
  onStop(cluster.events.subscribe({ onMembers, onTable: () => retention.publish() }));
}
