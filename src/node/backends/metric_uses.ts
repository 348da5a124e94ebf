/** The rules and dashboards that name a metric, of those that the caller may see. */
import type { RuleGroupConfig } from '../../alerts/rules/index.ts';
import type { Pace } from '../../lib/base/index.ts';
import { isSubscope, Labels, type SeriesScope, scopeTest } from '../../lib/model/index.ts';
import { type MetricKey, namedMetrics, nameTest } from '../../services/usage/index.ts';
import { type NodeApi, withRules } from '../routes/node_api.ts';
import { listDashboards } from './dashboard_list.ts';

type Uses = Record<'rules' | 'recordedBy' | 'dashboards', object[]>;

function visibleRules(
  { rules, labels, confinement }: RuleGroupConfig,
  scope: SeriesScope | undefined,
): RuleGroupConfig['rules'] {
  if (scope === undefined || (confinement?.writes && isSubscope(confinement.writes, scope))) return rules;
  const isInScope = scopeTest(scope);
  return rules.filter((rule) => isInScope(Labels.fromRecord({ ...labels, ...rule.labels })));
}

export async function usesOfMetric(
  node: NodeApi,
  metric: string,
  scope: SeriesScope | undefined,
  pace: Pace,
): Promise<Uses> {
  const isAmong = async (keys: Iterable<MetricKey>): Promise<boolean> => {
    for (const key of keys) {
      if (pace.due) await pace.pause();
      if (nameTest(key)(metric)) return true;
    }
    return false;
  };
  const uses: Uses = { rules: [], recordedBy: [], dashboards: [] };
  for (const group of withRules(node).ruleCatalog.groups.values()) {
    await pace.pauseIfDue();
    for (const { alert, record, expr } of visibleRules(group, scope)) {
      const rule = {
        name: alert || record,
        type: alert ? 'alerting' : 'recording',
        group: group.name,
        file: group.namespace ?? group.file,
      };
      if (record === metric) uses.recordedBy.push(rule);
      if (await isAmong(namedMetrics(expr))) uses.rules.push(rule);
    }
  }
  for (const { entry, metrics } of (await listDashboards(node, scope)).dashboards)
    if (await isAmong(await metrics())) uses.dashboards.push(entry);
  return uses;
}
