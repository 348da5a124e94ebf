/** The rules and dashboards that name a metric, of those that the caller may see. */
import type { RuleGroupConfig } from '../../alerts/rules/index.ts';
import type { Pace } from '../../lib/base/index.ts';
import { isSubscope, Labels, type SeriesScope, scopeTest } from '../../lib/model/index.ts';
import {
  dashboardQueries,
  type MetricKey,
  metricsOfQueries,
  namedMetrics,
  nameTest,
} from '../../services/usage/index.ts';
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

/** With `label`, each use says whether the rule, or one of the dashboard's queries of the metric, has that word. */
export async function usesOfMetric(
  node: NodeApi,
  { metric, label }: { readonly metric: string; readonly label: string | undefined },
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
  const word = label ? new RegExp(`(?<!\\w)${RegExp.escape(label)}(?!\\w)`) : undefined;
  const uses: Uses = { rules: [], recordedBy: [], dashboards: [] };
  for (const group of withRules(node).ruleCatalog.groups.values()) {
    await pace.pauseIfDue();
    for (const { alert, record, expr, labels, annotations } of visibleRules(group, scope)) {
      const rule = {
        name: alert || record,
        type: alert ? 'alerting' : 'recording',
        group: group.name,
        file: group.namespace ?? group.file,
      };
      if (record === metric) uses.recordedBy.push(rule);
      if (!(await isAmong(namedMetrics(expr)))) continue;
      const texts = [expr, ...Object.values(labels), ...Object.values(annotations)];
      uses.rules.push({ ...rule, ...(word && { namesLabel: texts.some((text) => word.test(text)) }) });
    }
  }
  for (const { entry, metrics, json } of (await listDashboards(node, scope)).dashboards) {
    if (!(await isAmong(await metrics()))) continue;
    const queries = word ? dashboardQueries(JSON.parse(String((await json()) ?? null))) : [];
    const naming = queries.filter((query) => word?.test(query));
    uses.dashboards.push({ ...entry, ...(word && { namesLabel: await isAmong(metricsOfQueries(naming)) }) });
  }
  return uses;
}
