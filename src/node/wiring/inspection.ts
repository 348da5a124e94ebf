/** Wires this node's part of /api/v1/status/queries and /api/v1/status/usage. */

import type { Reports } from '../../actors/index.ts';
import { mergeQueryActivity, type QueryService, type RuleManager } from '../../actors/index.ts';
import type { ClusterContext } from './context.ts';

export function wireInspection(
  { cluster }: ClusterContext,
  reports: Reports,
  queries: QueryService,
  rules: RuleManager,
): void {
  const node = cluster.nodeId;
  reports.provide('callers', async () => ({
    users: queries.usage.report(),
    running: queries.cancelable.list(node),
  }));
  reports.provide('cancelQuery', async ({ queryId = '' }) => ({
    canceled: queries.cancelable.cancel(queryId),
  }));
  reports.provide('queries', async () =>
    mergeQueryActivity([queries.activity.report(node), ...(await rules.queryActivity())]),
  );
}
