/** Wires the query service. */
import { CallerUsage, GroupQueryTime, QueryService } from '../../actors/index.ts';
import { overloadReporter, refusalReporter } from '../../lib/base/index.ts';
import { policyInForce } from '../../services/limits/index.ts';
import type { PresentTable } from '../../storage/shards/index.ts';
import type { ClusterContext } from './context.ts';

export function wireQueries(context: ClusterContext, table: PresentTable): QueryService {
  const { cluster, clock, workers, flags } = context;
  const usage = new CallerUsage(clock, context.registry);
  cluster.problems.watch(() => usage.problems());
  return new QueryService({
    usage,
    blocked: () => policyInForce(cluster.raft)?.policy.blockedQueries,
    async ready(withinMs) {
      // Without a shard table the query fails anyway.
      const isTableOld = cluster.shards.readyForService && !(await table.ready(withinMs));
      return { isTableOld, otherQuorum: cluster.minority.otherQuorum };
    },
    workers,
    onRefusal: refusalReporter(context),
    observer: overloadReporter('queries', context),
    concurrencyMax: flags.queryMaxConcurrency,
    clock,
    metrics: context.queryMetrics,
    onDone: (record) => context.queryLog.write(record),
    tracer: context.tracing,
    groupTime: new GroupQueryTime(() => policyInForce(cluster.raft)?.policy.seriesLimits, context),
  });
}
