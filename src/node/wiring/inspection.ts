/** Wires this node's part of /api/v1/status/queries and /api/v1/status/nodes. */
import {
  type LocalWorkers,
  mergeQueryActivity,
  type QueryService,
  type RuleManager,
} from '../../actors/index.ts';
import type { Reports } from '../backends/reports.ts';
import type { ClusterContext } from './context.ts';

const workerDeadlineMs = 4_000;

interface WorkerMetric {
  readonly name: string;
  readonly values: readonly { readonly value: number }[];
}

async function headSeries(workers: LocalWorkers): Promise<number> {
  const metrics = await Promise.all(
    workers.running.map((worker) =>
      worker.ask<readonly object[]>((replyTo) => ({ type: 'metrics', replyTo }), workerDeadlineMs),
    ),
  );
  return (metrics.flat() as WorkerMetric[])
    .filter(({ name }) => name === 'prometheus_tsdb_head_series')
    .flatMap(({ values }) => values)
    .reduce((sum, { value }) => sum + value, 0);
}

export function wireInspection(
  { cluster, workers }: ClusterContext,
  reports: Reports,
  queries: QueryService,
  rules: RuleManager,
): void {
  const node = cluster.nodeId;
  reports.provide('queries', async () =>
    mergeQueryActivity([queries.activity.report(node), ...(await rules.queryActivity())]),
  );
  reports.provide('usage', async () => ({
    node,
    series: await headSeries(workers),
    memoryBytes: process.memoryUsage.rss(),
  }));
}
