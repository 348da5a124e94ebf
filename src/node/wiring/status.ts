/** Wires the verdict about the cluster to the API and the metrics. */
import type { AlertService } from '../../actors/index.ts';
import type { Reports } from '../backends/reports.ts';
import { ClusterStatus } from '../status/cluster_status.ts';
import { registerStatusMetrics } from '../status/status_metrics.ts';
import type { ClusterContext } from './context.ts';

export function wireStatus(context: ClusterContext, reports: Reports, alerts: AlertService): ClusterStatus {
  const { cluster, workers, flags, clock, registry } = context;
  const message = 'A shard worker is restarting, so its shards are unavailable on this node';
  cluster.problems.watch(() =>
    workers.isComplete ? [] : [{ code: 'worker_unavailable', severity: 'warning', message }],
  );
  const status = new ClusterStatus({
    name: flags.clusterName,
    cluster,
    reports,
    notifier: () => alerts.notifier,
    layout: workers.layout,
    clock,
  });
  registerStatusMetrics(registry, () => status.ownVerdict());
  return status;
}
