/** Wires the verdict about the cluster to the API, the metrics and the alert about full disks. */
import { problemsCall } from '../../actors/index.ts';
import {
  ClusterStatus,
  prometheusFileSize,
  prometheusFilesCall,
  registerStatusMetrics,
  watchFullDisks,
} from '../../services/status/index.ts';
import type { Takeover } from '../../services/takeover/index.ts';
import type { AlertingServices } from './alerting.ts';
import type { ClusterContext } from './context.ts';

export function wireStatus(
  context: ClusterContext,
  { alerts, rules, sendAlerts }: AlertingServices,
  takeover: Takeover | undefined,
): ClusterStatus {
  const { cluster, calls, workers, flags, clock, registry } = context;
  const message = 'A shard worker is restarting, so its shards are unavailable on this node';
  cluster.problems.watch(() =>
    workers.isComplete ? [] : [{ code: 'worker_unavailable', severity: 'warning', message }],
  );
  // A worker that is busy or restarting must not hide the problems of the other threads.
  const silent = 'A shard worker did not report in time, so its problems are unknown';
  calls.handleBeforeWorkers(problemsCall, () => cluster.problems.list(), [
    { code: 'worker_unavailable', severity: 'warning', message: silent },
  ]);
  const prometheusBytes = prometheusFileSize(context.files, clock);
  calls.handle(prometheusFilesCall, async () => ({ node: cluster.nodeId, bytes: await prometheusBytes() }));
  const status = new ClusterStatus({
    name: flags.clusterName,
    cluster,
    calls,
    notifier: () => alerts.notifier,
    takeover: () => takeover?.view(),
    layout: workers.layout,
    clock,
  });
  registerStatusMetrics(registry, () => status.ownVerdict());
  const outgoing = (): ReturnType<typeof rules.outgoing> =>
    takeover?.isWaiting ? undefined : rules.outgoing();
  const watch = watchFullDisks({ ...context, status, outgoing, send: sendAlerts });
  context.onStop(() => watch.cancel());
  return status;
}
