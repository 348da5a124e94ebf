/** Wires the comparison of this node's clock and retention with those of its peers. */

import type { Reports } from '../../actors/index.ts';
import { ClockMonitor, type ClockReading } from '../../cluster/index.ts';
import { RetentionMonitor } from '../../services/limits/index.ts';
import type { RetentionReport } from '../../storage/shards/index.ts';
import type { ClusterContext } from './context.ts';

/** Every node measures the same first nodes by name, so all reach the same result. */
const clockPeersMax = 8;

export function wireMonitors(context: ClusterContext, reports: Reports): void {
  const { cluster, workers, clock, onStop } = context;
  const peers = (): string[] =>
    cluster
      .members()
      .filter(({ state }) => state === 'alive')
      .map(({ meta }) => meta.id)
      .filter((id) => id !== cluster.nodeId)
      .sort();
  const clocks = new ClockMonitor({
    ...context,
    peers: () => peers().slice(0, clockPeersMax),
    read: async (nodeId) => (await reports.ofNode(nodeId, 'clock'))[0] as ClockReading,
    onMeasured: (confirmedUpToMs) => {
      const { clusterOriginMs } = clock;
      for (const worker of workers.running) worker.tell({ type: 'clock', clusterOriginMs, confirmedUpToMs });
    },
  });
  reports.clockReading = () => clocks.reading();
  const retention = new RetentionMonitor({
    ...context,
    peers,
    read: (nodeId) => reports.ofNode(nodeId, 'retention') as Promise<RetentionReport[]>,
  });
  for (const monitor of [clocks, retention]) {
    monitor.start();
    onStop(() => monitor.stop());
  }
  const onMembers = (): void => {
    clocks.check();
    retention.followMembers();
  };
  onStop(cluster.subscribe({ onMembers, onTable: () => retention.publish() }));
}
