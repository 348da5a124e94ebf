/** Every node shows the stored dashboards, whether or not it accepts changes. */
import { callThread } from '../../lib/calls/index.ts';
import { dashboardKind, packCall, StoredDashboards } from '../../services/dashboards/index.ts';
import { DocumentStore, type Owners } from '../../storage/documents/index.ts';
import type { ClusterContext } from './context.ts';

export function wireDashboards({ cluster, workers }: ClusterContext, owners: Owners): StoredDashboards {
  return new StoredDashboards(new DocumentStore(dashboardKind, cluster), owners, (text) =>
    callThread(workers.next(), packCall, text),
  );
}
