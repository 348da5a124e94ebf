/** The one list of dashboards that a reader sees: this node's files, and those that the cluster stores. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { SeriesScope } from '../../lib/model/index.ts';
import { type CatalogEntry, catalogOrder, type DashboardCatalog } from '../../server/web/index.ts';
import { jsonOf, type OwnerView } from '../../services/dashboards/index.ts';
import { dashboardQueries, type MetricKey, metricsOfQueries } from '../../services/usage/index.ts';
import type { NodeApi } from '../routes/node_api.ts';

interface ListedDashboard {
  readonly entry: CatalogEntry & { readonly stored?: OwnerView };
  metrics(): Promise<readonly MetricKey[]>;
  /** Undefined if a reload has just removed the file. */
  json(): Promise<string | Buffer | undefined>;
  /** Absent for a file. */
  readonly version?: () => string;
}

/** Each file is parsed once per reload. */
const metricsByJson = new WeakMap<Buffer, readonly MetricKey[]>();

function listedFile(catalog: DashboardCatalog, entry: CatalogEntry): ListedDashboard {
  return {
    entry,
    async metrics() {
      const json = await catalog.json(entry.uid);
      if (json === undefined) return [];
      if (!metricsByJson.has(json)) {
        metricsByJson.set(json, metricsOfQueries(dashboardQueries(JSON.parse(String(json)))));
        await nextTurn();
      }
      return metricsByJson.get(json) ?? [];
    },
    json: () => catalog.json(entry.uid),
  };
}

/** A file hides a stored dashboard with its UID, so that an editor cannot replace what the admin provides. */
export async function listDashboards(
  node: Pick<NodeApi, 'dashboards' | 'services'>,
  scope: SeriesScope | undefined,
): Promise<{ dashboards: ListedDashboard[]; problems: string[]; scrapeIntervalMs: number }> {
  const files = await node.dashboards.list();
  const dashboards = files.dashboards.map((entry) => listedFile(node.dashboards, entry));
  const problems = [...files.problems];
  const fileUids = new Set(files.dashboards.map(({ uid }) => uid));
  for (const { stored, view, version } of node.services()?.storedDashboards.visibleIn(scope) ?? []) {
    const { uid, title, description, tags, folder } = stored;
    const entry = { uid, title, description, tags, folder, builtIn: false, stored: view };
    if (fileUids.has(uid))
      problems.push(`The saved dashboard "${title}" is hidden by a file with its UID ${uid}`);
    else dashboards.push({ entry, version, metrics: async () => stored.metrics, json: () => jsonOf(stored) });
  }
  return { ...files, dashboards: dashboards.sort((a, b) => catalogOrder(a.entry, b.entry)), problems };
}
