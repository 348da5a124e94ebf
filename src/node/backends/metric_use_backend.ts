/** Serves /api/v1/status/metric_names_stats from the reports of all nodes, and from this node's rules and dashboards. */
import type { Reports, RuleCatalog } from '../../actors/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import type { MetricUseBackend } from '../../server/api/index.ts';
import type { DashboardCatalog } from '../../server/web/index.ts';
import { namedMetrics, type UseCounts, type UseReport, useRecords } from '../../services/usage/index.ts';
import { metricsOfCatalog } from './dashboard_backend.ts';
import { summed, type WorkerCardinality } from './tsdb_status.ts';

/** Each worker reports this many of its largest metrics. */
const metricsMax = 20_000;

export interface UsedNode {
  /** Undefined while the node starts. */
  readonly services: () =>
    | { readonly reports: Pick<Reports, 'everywhere'>; readonly ruleCatalog: Pick<RuleCatalog, 'groups'> }
    | undefined;
  readonly useCounts: UseCounts;
  readonly dashboards: () => DashboardCatalog;
}

export function metricUseBackend(node: UsedNode): MetricUseBackend {
  return {
    note: (texts) => node.useCounts.note(texts),
    async stats(signal) {
      const services = node.services();
      if (services === undefined) throw new CodedError('unavailable', 'this node is starting');
      const { reports, ruleCatalog } = services;
      const [sizes, uses] = await Promise.all([
        reports.everywhere('cardinality', signal, { limit: metricsMax }),
        reports.everywhere('metricUse', signal),
      ]);
      const ofNodes = uses.items as UseReport[];
      const seriesByMetric = summed((sizes.items as WorkerCardinality[]).map((part) => part.seriesByMetric));
      const records = await useRecords(seriesByMetric, {
        counts: ofNodes.flatMap(({ counts }) => counts),
        rules: [...ruleCatalog.groups.values()].flatMap(({ rules }) =>
          rules.flatMap(({ expr }) => [...namedMetrics(expr)]),
        ),
        dashboards: [...(await metricsOfCatalog(node.dashboards())).values()].flatMap((keys) => [...keys]),
      });
      const sinceMs = Math.min(node.useCounts.report().sinceMs, ...ofNodes.map((report) => report.sinceMs));
      return { records, sinceMs, warnings: [...new Set([...sizes.warnings, ...uses.warnings])] };
    },
  };
}
