/** Every node shows the stored dashboards, whether or not it accepts changes. */
import { callThread } from '../../lib/calls/index.ts';
import { dashboardKind, packCall, StoredDashboards } from '../../services/dashboards/index.ts';
import { DocumentStore, type Inventory, type Owners } from '../../storage/documents/index.ts';
import type { ClusterContext } from './context.ts';

export function wireDashboards(
  { cluster, workers }: ClusterContext,
  owners: Owners,
  inventory: Inventory,
): StoredDashboards {
  const store = inventory.add(new DocumentStore(dashboardKind, cluster));
  const dashboards = new StoredDashboards(store, owners, (text) =>
    callThread(workers.next(), packCall, text),
  );
  // As for rule groups: the leader may be a witness without the access file.
  cluster.problems.watch(() =>
    owners.isConfigured && cluster.shards.table()?.shards[0]?.owner === cluster.nodeId
      ? dashboards.problems()
      : [],
  );
  return dashboards;
}
