/** The warnings, problems and moves of a cluster that its day does not explain. */
import { secondMs } from './day.ts';
import type { Fleet } from './fleet.ts';

/** How often an operator looks at the status and a dashboard. */
export const watchIntervalMs: number = 15 * secondMs;
/**
 * Owners follow the work, which copies nothing. They may change when the leader first learns the sizes of the shards,
 * which are empty before the day, and on a day with targets so large that one of them unbalances the nodes.
 */
const firstSizesMs = 120 * secondMs;
const largeSeriesMin = 500;

const ofFailingReceiver = [
  'notifications_failing',
  'notify attempt failed, will retry later',
  'notification failed',
];
const ofSeriesLimit = ['series_refused', 'rules_lack_data', 'Samples were refused by a limit'];

export class Complaints {
  readonly #fleet: Fleet;
  /** The first of each kind. */
  readonly #texts = new Map<string, string>();
  #table: { readonly replicas: string; readonly owners: string } | undefined;

  constructor(fleet: Fleet) {
    this.#fleet = fleet;
  }

  get all(): string[] {
    return [...this.#texts.values()];
  }

  /** `kind` is a problem's code, or the message of a warning. */
  add(kind: string, details: string): void {
    const { startMs, nowMs } = this.#fleet;
    if (startMs === 0 || this.#isExplained(kind) || this.#texts.has(kind)) return;
    this.#texts.set(kind, `at ${(nowMs / secondMs).toFixed(3)} s, ${kind}: ${details}`);
  }

  noteTable(shards: readonly { readonly owner: string; readonly replicas: readonly string[] }[]): void {
    const { day, nowMs } = this.#fleet;
    const replicas = shards.map((shard) => shard.replicas.toSorted()).join(' ');
    const owners = shards.map(({ owner }) => owner).join(' ');
    if (replicas !== (this.#table?.replicas ?? replicas)) this.add('a move', `the replicas are ${replicas}`);
    const isLarge = day.jobs.some(({ sources }) => sources.some(({ series }) => series >= largeSeriesMin));
    if (owners !== this.#table?.owners && nowMs > firstSizesMs && !isLarge)
      this.add('a new owner', `the owners are ${owners}`);
    this.#table = { replicas, owners };
  }

  #isExplained(kind: string): boolean {
    const { day, nowMs } = this.#fleet;
    // The nodes of a test have no secret.
    if (kind === 'cluster_unauthenticated' || day.events.some(({ atMs }) => atMs <= nowMs)) return true;
    if (ofFailingReceiver.includes(kind)) return day.receiverOutages.some(({ fromMs }) => fromMs <= nowMs);
    return ofSeriesLimit.includes(kind) && day.jobs.some(({ seriesMax }) => seriesMax !== undefined);
  }
}
