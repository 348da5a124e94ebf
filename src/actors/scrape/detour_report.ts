/** Tells the operator about targets that peers fetch for this node. */
import type { Problem } from '../../lib/base/index.ts';
import { type WorkerCall, workerCall } from '../../lib/calls/index.ts';
import { shownUrl } from '../../lib/http/index.ts';
import type { Detour } from './target_route.ts';

const textLengthMax = 300;

export type TargetDetour = Detour & { readonly job: string; readonly url: string };

export interface DetourReport {
  /** The worker fetches targets for other nodes. */
  readonly isServing: boolean;
  readonly groups: readonly { readonly example: TargetDetour; readonly count: number }[];
}

export const detoursCall: WorkerCall<void, DetourReport> = workerCall('detours');

export function detourReport(detours: readonly TargetDetour[], isServing: boolean): DetourReport {
  const confirmed = detours.filter(({ isConfirmed }) => isConfirmed);
  const groups = Map.groupBy(confirmed, ({ peer, isLost }) => `${peer} ${isLost}`).values();
  return {
    isServing,
    groups: Array.from(groups, (all) => ({ example: all[0] as TargetDetour, count: all.length })),
  };
}

/** A node that also fetches for its peers is in a network of its own. There, only a route that it has lost is a fault. */
export function detourProblems(nodeId: string, reports: readonly DetourReport[]): Problem[] {
  const isSeparate = reports.some(({ isServing }) => isServing);
  const groups = reports
    .flatMap((report) => report.groups)
    .filter(({ example }) => example.isLost || !isSeparate);
  if (groups[0] === undefined) return [];
  const { url, job, reason } = groups[0].example;
  const more = groups.reduce((sum, { count }) => sum + count, -1);
  const peers = [...new Set(groups.map(({ example }) => example.peer))].sort().join(', ');
  // Parameters may be secrets.
  const shown = shownUrl(url).replace(/\?.*/, '').slice(0, textLengthMax);
  const cause = reason.replace(/^Get "[^"]*": /, '').slice(0, textLengthMax);
  const message = `${nodeId} cannot reach the target ${shown} of the job ${job}${more > 0 ? ` and ${more} more` : ''}, and scrapes through ${peers}: ${cause}`;
  return [{ code: 'destination_unreachable', severity: 'warning', message }];
}
