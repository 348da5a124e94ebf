/** Serves the dashboard catalog, and finds dashboards by the metrics that they use. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { DashboardCatalog } from '../../server/web/index.ts';
import { dashboardMetrics, type MetricKey, namedMetrics } from '../../services/usage/index.ts';

const metricsByJson = new WeakMap<Buffer, ReadonlySet<MetricKey>>();

/** By UID. Each dashboard is parsed once per reload. */
export async function metricsOfCatalog(
  catalog: DashboardCatalog,
): Promise<Map<string, ReadonlySet<MetricKey>>> {
  const metrics = new Map<string, ReadonlySet<MetricKey>>();
  for (const { uid } of (await catalog.list()).dashboards) {
    const json = await catalog.json(uid);
    if (json === undefined) continue;
    if (!metricsByJson.has(json)) {
      metricsByJson.set(json, dashboardMetrics(String(json)));
      await nextTurn();
    }
    metrics.set(uid, metricsByJson.get(json) as ReadonlySet<MetricKey>);
  }
  return metrics;
}

export function dashboardBackend(catalog: DashboardCatalog): Pick<DashboardCatalog, 'list' | 'json'> {
  return {
    json: (uid) => catalog.json(uid),
    async list(query?: string) {
      const all = await catalog.list();
      if (query === undefined) return all;
      const [wanted, metrics] = [[...namedMetrics(query)], await metricsOfCatalog(catalog)];
      return {
        ...all,
        dashboards: all.dashboards.filter(({ uid }) => wanted.some((key) => metrics.get(uid)?.has(key))),
      };
    },
  };
}
