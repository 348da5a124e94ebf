/** Reports SLOs that are longer than the retention. */
import type { RuleCatalog } from '../../actors/index.ts';
import { type RuleConfig, shortRetention } from '../../alerts/rules/index.ts';
import type { Matcher } from '../../lib/model/index.ts';
import { anySyntax, parseExpr, selectorsOf } from '../../lib/promql/index.ts';
import type { StorageConfig } from '../config/config_types.ts';
import { retentionInForce } from '../storage/storage_settings.ts';
import type { ClusterContext } from './context.ts';

export function wireSlos(
  { cluster, flags }: ClusterContext,
  catalog: RuleCatalog,
  storage: () => StorageConfig | undefined,
): void {
  const parsed = new WeakMap<RuleConfig, (readonly Matcher[])[]>();
  const selectorsOfRule = (rule: RuleConfig): (readonly Matcher[])[] => {
    const selectors =
      parsed.get(rule) ?? selectorsOf(parseExpr(rule.expr, anySyntax)).map(({ matchers }) => matchers);
    parsed.set(rule, selectors);
    return selectors;
  };
  cluster.problems.watch(() => {
    const config = storage();
    // One node reports for all, and it must not be a witness.
    if (config === undefined || cluster.shards.table()?.shards[0]?.owner !== cluster.nodeId) return [];
    const retention = retentionInForce(config, flags, cluster.raft);
    for (const group of catalog.groups.values()) {
      const message = shortRetention(group, retention, selectorsOfRule);
      if (message !== undefined) return [{ code: 'slo_retention_short', severity: 'warning', message }];
    }
    return [];
  });
}
