/** Decides which shards move to another store at a start. Pure. See docs/design/storage.md. */
import { type StoreLayout, storeOfShard } from '../../storage/shards/index.ts';

/** Unless it puts an idle worker to use, a plan must relieve the busiest worker by both of these. */
const gainMin = { share: 0.2, series: 50_000 } as const;
/** A shard with more than this multiple of the median shard's series holds a large target. */
const usualMediansMax = 3;
/** Scraping this many series needs a whole worker. */
const workerSeries = 1_000_000;

export interface StoreMove {
  readonly shard: number;
  readonly from: number;
  readonly to: number;
}

export interface StorePlan {
  /** By shard, before the moves. */
  readonly storeOf: readonly number[];
  /** The most useful first. Each shard moves at most once. */
  readonly moves: readonly StoreMove[];
  /** The workers that have shards, before and after the moves. */
  readonly workersUsed: readonly [number, number];
  /** The series of the busiest worker, before and after the moves. */
  readonly busiest: readonly [number, number];
}

/** `series` has an entry for each shard of the cluster. Undefined if moving is not worth the longer start. */
export function planStores(
  layout: StoreLayout,
  workers: number,
  series: readonly number[],
): StorePlan | undefined {
  if (workers < 2) return undefined;
  const storeOf = series.map((_, shard) => storeOfShard(shard, layout));
  const draft: Draft = { storeOf: [...storeOf], stores: Math.max(layout.stores, workers), workers };
  const shards = [...series.keys()];
  const { usual, excess } = weightsOf(series);
  const moves = [
    ...balance(draft, excess, new Set(shards.filter((shard) => excess[shard] !== 0))),
    ...balance(draft, usual, new Set(shards.filter((shard) => series[shard] !== 0 && excess[shard] === 0))),
    // These have no load yet, but the ring may bring them to this node at any time.
    ...balance(
      draft,
      series.map(() => 1),
      new Set(shards.filter((shard) => series[shard] === 0)),
    ),
  ];
  const used = (map: readonly number[]): number => new Set(map.map((store) => store % workers)).size;
  const peaks = (weights: readonly number[]): [number, number] => [
    Math.max(...totals(storeOf, weights, workers)),
    Math.max(...totals(draft.storeOf, weights, workers)),
  ];
  const workersUsed = [used(storeOf), used(draft.storeOf)] as const;
  const relieves = [usual, excess]
    .map(peaks)
    .some(([before, after]) => before - after >= Math.max(gainMin.series, gainMin.share * before));
  return relieves || workersUsed[1] > workersUsed[0]
    ? { storeOf, moves, workersUsed, busiest: peaks(series) }
    : undefined;
}

/**
 * Divides each shard's series into a usual amount and the excess of a large target, which are balanced separately. A query
 * mostly reads either one large target or all shards, so a worker with only a large target would be idle during most queries.
 */
function weightsOf(series: readonly number[]): { usual: number[]; excess: number[] } {
  const sorted = series.filter((count) => count > 0).sort((a, b) => a - b);
  const usualMax = usualMediansMax * (sorted[sorted.length >> 1] ?? 0);
  const excessOf = (count: number): number => (count >= workerSeries ? 0 : Math.max(0, count - usualMax));
  return { usual: series.map((count) => count - excessOf(count)), excess: series.map(excessOf) };
}

interface Draft {
  readonly storeOf: number[];
  readonly stores: number;
  readonly workers: number;
}

/** Repeatedly gives the lightest worker the shard that lowers the variance of the workers' weights the most. */
function balance(draft: Draft, weights: readonly number[], movable: Set<number>): StoreMove[] {
  const { storeOf, stores, workers } = draft;
  const moves: StoreMove[] = [];
  for (;;) {
    const ofWorker = totals(storeOf, weights, workers);
    const least = Math.min(...ofWorker);
    const candidates = totals(storeOf, weights, stores).map((weight, store) =>
      ofWorker[store % workers] === least ? weight : Number.POSITIVE_INFINITY,
    );
    const to = candidates.indexOf(Math.min(...candidates));
    let best: StoreMove | undefined;
    let bestGain = 0;
    for (const shard of movable) {
      const [from, weight] = [storeOf[shard] ?? 0, weights[shard] ?? 0];
      const gain = weight * ((ofWorker[from % workers] ?? 0) - least - weight);
      if (gain > bestGain) [best, bestGain] = [{ shard, from, to }, gain];
    }
    if (best === undefined) return moves;
    moves.push(best);
    movable.delete(best.shard);
    storeOf[best.shard] = to;
  }
}

/** The weight of each store, or of each worker, for `count` of them. */
function totals(storeOf: readonly number[], weights: readonly number[], count: number): number[] {
  const sums = Array.from({ length: count }, () => 0);
  storeOf.forEach((store, shard) => {
    sums[store % count] = (sums[store % count] ?? 0) + (weights[shard] ?? 0);
  });
  return sums;
}
