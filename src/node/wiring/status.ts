/** Wires the verdict about the cluster to the API, the metrics and the alert about full disks. */
import type { Reports } from '../../actors/index.ts';
import { ClusterStatus, registerStatusMetrics, watchFullDisks } from '../../services/status/index.ts';
import type { AlertingServices } from './alerting.ts';
import type { ClusterContext } from './context.ts';

export function wireStatus(
  context: ClusterContext,
  reports: Reports,
  { alerts, rules, sendAlerts }: AlertingServices,
): ClusterStatus {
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
  const watch = watchFullDisks({ ...context, status, outgoing: () => rules.outgoing(), send: sendAlerts });
  context.onStop(() => watch.cancel());
  return status;
}
