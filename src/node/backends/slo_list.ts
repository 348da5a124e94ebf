/** The SLOs that a reader sees, whether they come from files, Kubernetes objects or the API. */
import {
  ambiguousSlos,
  metricsReadBy,
  missingMetricWarning,
  type RunningSlo,
  ruleGroupKey,
  runningSlos,
  selectorsOfRule,
  shortRetention,
  sloGroupNames,
  sloSelector,
} from '../../alerts/rules/index.ts';
import { errorText } from '../../lib/base/index.ts';
import { isSubscope, scopeTest } from '../../lib/model/index.ts';
import type { Permit } from '../../server/api/index.ts';
import { type NodeApi, withRules } from '../routes/node_api.ts';
import { retentionInForce } from '../storage/storage_settings.ts';

const metricAgeMsMax = 30 * 86_400_000;

export interface ListedSlo {
  readonly id: string;
  readonly service: string;
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Selects the SLO's series, after a name such as `slo:objective:ratio`. */
  readonly selector: string;
  readonly source: 'file' | 'operator' | 'api';
  /** Or the file or object. */
  readonly namespace: string;
  readonly tenant: string | undefined;
  readonly team: string | undefined;
  readonly warnings: readonly string[];
}

function listed(
  { id, group, labels: all }: RunningSlo,
  warnings: readonly (string | undefined)[],
): ListedSlo {
  const { __name__, sloth_id, sloth_window, ...identity } = all.toRecord();
  const { sloth_service: service = '', sloth_slo: name = '', ...labels } = identity;
  const { namespace, file, isObject, tenant, team } = group;
  const configured = isObject ? 'operator' : 'file';
  return {
    id,
    service,
    name,
    labels,
    selector: sloSelector(identity),
    source: namespace === undefined ? configured : 'api',
    namespace: namespace ?? file,
    tenant,
    team,
    warnings: warnings.filter((one) => one !== undefined),
  };
}

/** The metrics that exist among those that the SLOs read. They all have the same scope. */
async function existingMetrics(
  node: NodeApi,
  slos: readonly RunningSlo[],
  permit: Permit,
  signal: AbortSignal,
): Promise<Set<string>> {
  const names = new Set(slos.flatMap(({ rule }) => metricsReadBy(rule)));
  const found = new Set<string>();
  const toMs = Math.floor(node.clock.nowMs());
  // Blocks are searched only for a metric without recent samples.
  for (const fromMs of [toMs - 300_000, toMs - metricAgeMsMax]) {
    const selectors = [...names]
      .filter((name) => !found.has(name))
      .map((name) => sloSelector({ __name__: name }));
    if (selectors.length === 0) break;
    const scope = slos[0]?.group.confinement?.reads;
    const spec = {
      what: 'labelValues',
      label: '__name__',
      selectors,
      fromMs,
      toMs,
      limit: 0,
      partialResponse: false,
      scope,
    } as const;
    const { data } = await withRules(node).queries.lookup(spec, signal, {
      caller: permit.caller,
      consumer: permit.consumer,
    });
    for (const name of JSON.parse(new TextDecoder().decode(data)) as string[]) found.add(name);
  }
  return found;
}

export async function listSlos(node: NodeApi, permit: Permit, signal: AbortSignal): Promise<ListedSlo[]> {
  const { ruleCatalog, cluster } = withRules(node);
  const { scope = [[]] } = permit;
  const isInScope = scopeTest(scope);
  // The catalog delays changes, but a client lists what it has just saved.
  ruleCatalog.publish();
  const visible = runningSlos(ruleCatalog.groups.values()).filter(
    ({ group, labels }) => isInScope(labels) || isSubscope(group.confinement?.writes ?? [[]], scope),
  );
  const ambiguous = ambiguousSlos(visible);
  const retention = retentionInForce(node.config().prometheus.storage, node.flags, cluster.raft);
  const all: ListedSlo[] = [];
  for (const slos of Map.groupBy(visible, ({ group }) => JSON.stringify(group.confinement?.reads)).values()) {
    const existing = await existingMetrics(node, slos, permit, signal).catch(errorText);
    signal.throwIfAborted();
    for (const slo of slos) {
      const budget =
        ruleCatalog.groups.get(ruleGroupKey(slo.group.file, sloGroupNames(slo.id)[1])) ?? slo.group;
      const missing =
        typeof existing === 'string'
          ? [`Failed to check that the metrics of SLO "${slo.id}" exist: ${existing}`]
          : metricsReadBy(slo.rule)
              .filter((name) => !existing.has(name))
              .map((name) => missingMetricWarning(slo.id, name));
      all.push(
        listed(slo, [...missing, ambiguous.get(slo), shortRetention(budget, retention, selectorsOfRule)]),
      );
    }
  }
  return all.sort((a, b) => a.id.localeCompare(b.id) || a.namespace.localeCompare(b.namespace));
}
