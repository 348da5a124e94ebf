/** Wires this node's part of /api/v1/status/queries. */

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
  reports.provide('queries', async () =>
    mergeQueryActivity([queries.activity.report(node), ...(await rules.queryActivity())]),
  );
}
