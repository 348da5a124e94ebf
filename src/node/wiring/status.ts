/** Wires the verdict about the cluster to the API, the metrics and the built-in alerts. */
import { problemsCall, type QueryService, readingsCall, ThreadReadings } from '../../actors/index.ts';
import type { Problem } from '../../lib/base/index.ts';
import { nearGroups, policyInForce } from '../../services/limits/index.ts';
import {
  ClusterStatus,
  prometheusFileSize,
  prometheusFilesCall,
  Reporter,
  registerNodeInfo,
  registerStatusMetrics,
  scrapedNodes,
} from '../../services/status/index.ts';
import type { Takeover } from '../../services/takeover/index.ts';
import type { AlertingServices } from './alerting.ts';
import type { ClusterContext } from './context.ts';

const silentWorker: Problem = {
  code: 'worker_unavailable',
  severity: 'warning',
  message: 'A shard worker did not report in time, so its problems are unknown',
};

export function wireStatus(
  context: ClusterContext,
  { alerts, quorum, rules, ruleCatalog, sendAlerts }: AlertingServices,
  queries: QueryService,
  takeover: Takeover | undefined,
): ClusterStatus {
  const { cluster, calls, workers, flags, clock, registry } = context;
  const message = 'A shard worker is restarting, so its shards are unavailable on this node';
  cluster.problems.watch(() =>
    workers.isComplete ? [] : [{ code: 'worker_unavailable', severity: 'warning', message }],
  );
  // A worker that is busy or restarting must not hide the problems of the other threads.
  calls.handleBeforeWorkers(problemsCall, () => cluster.problems.list(), [silentWorker]);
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
  registerNodeInfo(registry, cluster);
  const readings = new ThreadReadings(context);
  calls.handleBeforeWorkers(readingsCall, async (metrics) => [await readings.read(metrics)], [
    { problems: [silentWorker], trends: [] },
  ]);
  const reporter = new Reporter({
    ...context,
    status,
    quorum,
    disabled: flags.builtinAlertsDisabled,
    ruleGroups: () => ruleCatalog.groups.values(),
    nearGroups: () => nearGroups(cluster.raft, policyInForce(cluster.raft)?.policy.seriesLimits),
    scraped: (signal) => scrapedNodes(queries, cluster, Math.floor(clock.nowMs()), signal),
    // Prometheus pages until the takeover.
    outgoing: () => (takeover?.isWaiting || flags.isAgent ? undefined : rules.outgoing()),
    send: sendAlerts,
  });
  context.onStop(() => reporter.stop());
  return status;
}
