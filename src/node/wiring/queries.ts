/** Wires the query service. */
import { QueryService } from '../../actors/index.ts';
import { PresentTable } from '../../shards/index.ts';
import type { ClusterContext } from './context.ts';

export function wireQueries(context: ClusterContext): QueryService {
  const { cluster, clock, workers, flags } = context;
  const table = new PresentTable(cluster, clock);
  return new QueryService({
    // Without a shard table the query fails anyway.
    ready: (withinMs) => (cluster.readyForService ? table.ready(withinMs) : Promise.resolve(true)),
    workers,
    concurrencyMax: flags.queryMaxConcurrency,
    clock,
    metrics: context.queryMetrics,
    onDone: (record) => context.queryLog.write(record),
    tracer: context.tracing,
  });
}
