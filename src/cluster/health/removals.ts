/**
 * Decides, on the leader, whether an owner may remove a late follower from its in-sync sets. To a sick owner all
 * followers look late, and without them it would be the only replica that could own its shards. Pure.
 */
import { starvedCount, starvedTimeoutFactor } from './cpu_shortage.ts';
import { type Dated, waitOf } from './diagnosis.ts';
import { type HealthReport, roundMs, slowMs } from './evidence.ts';

/** A sick owner has been demoted by then, and the writes that wait have not failed yet. */
const refusedMsMax = 10_000;
/** A longer pause between two requests means that the follower had caught up. */
const repeatedWithinMs = 3_000;
/** For so long, a follower that was removed cannot remove its owner in turn. */
const grantedMs = 30_000;
/** A flood reaches all nodes at once, but shows in their reports up to this far apart. */
const loadShowsWithinMs = 3 * roundMs;

export interface Removal {
  readonly owner: HealthReport;
  readonly follower: string;
  /** The latest of each node. */
  readonly reports: ReadonlyMap<string, Dated<HealthReport>>;
  /** A third node has just responded to the owner in time. */
  readonly reachesOthers: boolean;
  readonly demoted: readonly string[];
}

/** Whether the node has just reported that its own work holds up a worker. A sync would only add to that work. */
function isBusy(report: Dated<HealthReport> | undefined, nowMs: number): boolean {
  if (report === undefined || nowMs - report.atMs > repeatedWithinMs) return false;
  const workerMs = waitOf(report, 'worker') ?? 0;
  return workerMs >= slowMs.worker && report.loadMs >= workerMs;
}

export class Removals {
  /** By owner and follower. */
  readonly #requests = new Map<string, { firstMs: number; lastMs: number; isGranted: boolean }>();

  allows({ owner, follower, reports, reachesOthers, demoted }: Removal, nowMs: number): boolean {
    if (demoted.includes(follower)) return true;
    if (demoted.includes(owner.node)) return false;
    for (const [key, { lastMs, isGranted }] of this.#requests)
      if (nowMs - lastMs > (isGranted ? grantedMs : repeatedWithinMs)) this.#requests.delete(key);
    const earlier = this.#requests.get(`${owner.node} ${follower}`);
    const firstMs = earlier?.isGranted === false ? earlier.firstMs : nowMs;
    const followerReport = reports.get(follower);
    const mayBeBusy =
      isBusy(followerReport, nowMs) ||
      (nowMs - firstMs < loadShowsWithinMs && [...reports.values()].some((report) => isBusy(report, nowMs)));
    const isSlower = (['wal', 'worker', 'link'] as const).some(
      (kind) =>
        (waitOf(owner, kind) ?? 0) >
        Math.max(slowMs[kind], (followerReport && waitOf(followerReport, kind)) ?? 0),
    );
    // Over a broken link both ends find the other late. One of them must stay free to be demoted.
    const isMutual = this.#requests.get(`${follower} ${owner.node}`)?.isGranted === true;
    const isGranted =
      starvedCount(reports.values()) > 0
        ? nowMs - firstMs >= starvedTimeoutFactor * refusedMsMax
        : (reachesOthers && !isSlower && !isMutual && !mayBeBusy) || nowMs - firstMs >= refusedMsMax;
    this.#requests.set(`${owner.node} ${follower}`, { firstMs, lastMs: nowMs, isGranted });
    return isGranted;
  }
}
