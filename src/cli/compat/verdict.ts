/** A node of release 0.2.0 sends no verdict, so the command derives it. */

import type { ClusterState, ClusterView } from '../../server/api/index.ts';
import { verdictOf } from '../../server/status/index.ts';

export const withVerdict = (view: ClusterState & Partial<ClusterView>, nowMs: number): ClusterView => ({
  ...view,
  verdict: view.verdict ?? verdictOf({ view, nowMs }),
});
