/** Wires the query service. */
import { QueryService } from '../../actors/index.ts';
import { refusalReporter } from '../../lib/base/index.ts';
import type { PresentTable } from '../../storage/shards/index.ts';
import type { ClusterContext } from './context.ts';

export function wireQueries(context: ClusterContext, table: PresentTable): QueryService {
  const { cluster, clock, workers, flags } = context;
  return new QueryService({
    // Without a shard table the query fails anyway.
    ready: (withinMs) => (cluster.shards.readyForService ? table.ready(withinMs) : Promise.resolve(true)),
    workers,
    onRefusal: refusalReporter(context),
    concurrencyMax: flags.queryMaxConcurrency,
    clock,
    metrics: context.queryMetrics,
    onDone: (record) => context.queryLog.write(record),
    tracer: context.tracing,
  });
}
