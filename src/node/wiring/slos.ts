/** Reports SLOs that are longer than the retention, or that cannot be told apart. */
import type { RuleCatalog } from '../../actors/index.ts';
import { ambiguousSlos, runningSlos, selectorsOfRule, shortRetention } from '../../alerts/rules/index.ts';
import type { Problem } from '../../lib/base/index.ts';
import type { StorageConfig } from '../config/config_types.ts';
import { retentionInForce } from '../storage/storage_settings.ts';
import type { ClusterContext } from './context.ts';

export function wireSlos(
  { cluster, flags }: ClusterContext,
  catalog: RuleCatalog,
  storage: () => StorageConfig | undefined,
): void {
  const ambiguities = new WeakMap<object, Problem[]>();
  const ambiguity = ({ groups }: RuleCatalog): Problem[] => {
    const problems =
      ambiguities.get(groups) ??
      [...ambiguousSlos(runningSlos(groups.values())).values()]
        .slice(0, 1)
        .map((message): Problem => ({ code: 'slo_ambiguous', severity: 'warning', message }));
    ambiguities.set(groups, problems);
    return problems;
  };
  cluster.problems.watch(() => {
    const config = storage();
    // One node reports for all, and it must not be a witness.
    if (config === undefined || cluster.shards.table()?.shards[0]?.owner !== cluster.nodeId) return [];
    const retention = retentionInForce(config, flags, cluster.raft);
    for (const group of catalog.groups.values()) {
      const message = shortRetention(group, retention, selectorsOfRule);
      if (message !== undefined)
        return [{ code: 'slo_retention_short', severity: 'warning', message }, ...ambiguity(catalog)];
    }
    return ambiguity(catalog);
  });
}
