/**
 * Serves range queries from cached steps, which dashboards request repeatedly, and computes the rest. Only steps old
 * enough to get no more ordinary writes are cached. The replicas track writes to that past, and are asked about them
 * before each use.
 */
import type { Clock } from '../../../lib/base/index.ts';
import { changedSince, type PastChangeList, xxHash64 } from '../../../lib/model/index.ts';
import { isDownsamplingInfo, type QueryResult } from '../../promql/index.ts';
import { type Extent, Extents, joined, type Marks, within } from './extents.ts';

/** Twice what the stores call the present (`presentMs`), for clocks that differ. */
const settledMs = 10 * 60_000;
/** Computing fewer steps than this is faster than asking the replicas for changes. */
const stepsMin = 8;
/** Asking one more worker for changes costs about as much as computing this. */
const requestWorth = { seriesSteps: 5_000, samples: 100_000 };
/** The coordinator and one other worker are always worth asking. */
const freePlaces = 2;
const recentMs = 7 * 3_600_000;
const cheapMax = 10_000;

export interface CachedRange {
  /** Queries with the same text mean the same, but for their range. */
  readonly key: string;
  readonly consumer?: string | undefined;
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
}

export interface ResultCacheDeps {
  readonly clock: Clock;
  /** Called with the number of cached steps and the total. */
  readonly onAnswered: (rememberedSteps: number, steps: number) => void;
}

export class ResultCache {
  readonly #extents: Extents;
  readonly #deps: ResultCacheDeps;
  /** The queries that cost less than asking for changes, with the number of workers that were asked. */
  readonly #cheap = new Map<bigint, number>();

  constructor(bytesMax: number, deps: ResultCacheDeps) {
    this.#extents = new Extents(bytesMax);
    this.#deps = deps;
  }

  get isOn(): boolean {
    return this.#extents.bytesMax > 0;
  }

  get bytes(): number {
    return this.#extents.bytes;
  }

  clear(): void {
    this.#extents.clear();
  }

  /**
   * `changes` asks every replica that holds any of the data, and is undefined if one does not respond. `evaluate`
   * computes the steps from a time to the end of the range. The last step is always computed, to get the result's
   * warnings.
   */
  async run<R extends QueryResult>(
    range: CachedRange,
    changes: () => Promise<readonly PastChangeList[] | undefined>,
    evaluate: (startMs: number) => Promise<R>,
  ): Promise<R> {
    const { startMs, endMs, stepMs } = range;
    const settled = Math.min(endMs, this.#deps.clock.nowMs() - settledMs);
    if ((settled - startMs) / stepMs < stepsMin) return evaluate(startMs);
    const id = xxHash64([range.key, `${stepMs} ${Math.round(Math.log2(endMs - startMs))}`]);
    const asked = this.#cheap.get(id);
    if (asked !== undefined) return this.#weigh(id, asked, range, await evaluate(startMs));
    const places = await changes();
    if (places === undefined) return evaluate(startMs);
    const marks = new Map(places.map(({ life, sequence }) => [life, sequence]));
    const key = `${stepMs} ${startMs % stepMs} ${range.key}`;
    const known = this.#lasting(key, places, range);
    const lastMs = lastStep(startMs, endMs, stepMs);
    const fromMs = known === undefined ? startMs : Math.min(known.endMs + stepMs, lastMs);
    const rest = await evaluate(fromMs);
    if (fromMs === startMs && places.length > freePlaces) this.#weigh(id, places.length, range, rest);
    this.#deps.onAnswered((fromMs - startMs) / stepMs, (lastMs - startMs) / stepMs + 1);
    if (rest.value.type !== 'matrix') return rest;
    const before = known?.series ?? [];
    const series = joined(within(before, startMs, fromMs - 1), rest.value.series);
    const infos = [...new Set([...(known?.infos ?? []), ...rest.infos])];
    // Other annotations would have to be cached with the steps that caused them.
    if (rest.warnings.length === 0 && infos.every(isDownsamplingInfo) && this.#extents.mayFit(series))
      this.#keep(key, marks, range, settled, { series, infos }, known);
    return { ...rest, infos, value: { type: 'matrix', series } };
  }

  /** Notes whether the next run does without the cache. `result` has been computed for the whole range. */
  #weigh<R extends QueryResult>(
    id: bigint,
    asked: number,
    { startMs, endMs, stepMs }: CachedRange,
    result: R,
  ): R {
    const { series, totalSamples } = result.stats.samples;
    const seriesSteps = (series * (endMs - startMs)) / stepMs;
    const requests = Math.max(seriesSteps / requestWorth.seriesSteps, totalSamples / requestWorth.samples);
    if (this.#cheap.size >= cheapMax) this.#cheap.clear();
    // Older blocks may have to be fetched from a bucket, which the statistics do not show.
    const isRecent = startMs >= this.#deps.clock.nowMs() - recentMs;
    if (isRecent && requests <= asked - freePlaces) this.#cheap.set(id, asked);
    else this.#cheap.delete(id);
    return result;
  }

  /** The cached steps from `startMs` on that are still valid. */
  #lasting(
    key: string,
    places: readonly PastChangeList[],
    { startMs, stepMs }: CachedRange,
  ): Extent | undefined {
    const known = this.#extents.get(key);
    if (known === undefined || known.startMs > startMs || known.endMs < startMs) return undefined;
    let changedMs = Number.POSITIVE_INFINITY;
    for (const place of places) {
      const mark = known.marks.get(place.life);
      if (mark === undefined) return undefined;
      changedMs = Math.min(changedMs, changedSince(place, mark));
    }
    if (changedMs > known.endMs) return known;
    // No step looks ahead: those before the change are what they were.
    return changedMs <= startMs
      ? undefined
      : { ...known, endMs: lastStep(known.startMs, changedMs - 1, stepMs) };
  }

  /** Also keeps adjacent cached steps outside the range, which another dashboard may need. */
  #keep(
    key: string,
    marks: Marks,
    range: CachedRange,
    settled: number,
    { series: now, infos }: Pick<Extent, 'series' | 'infos'>,
    known?: Extent,
  ): void {
    const { startMs, endMs, stepMs } = range;
    const lastMs = lastStep(startMs, settled, stepMs);
    let series = within(now, startMs, lastMs);
    let extent: Extent = { marks, startMs, endMs: lastMs, series, infos };
    if (known !== undefined) {
      // Steps more than one range length before the start are dropped.
      const olderMs = startMs - known.startMs <= endMs - startMs ? known.startMs : startMs;
      const youngerMs = Math.max(lastMs, known.endMs);
      series = joined(within(known.series, olderMs, startMs - 1), series);
      series = joined(series, within(known.series, lastMs + 1, youngerMs));
      extent = { marks, startMs: olderMs, endMs: youngerMs, series, infos };
    }
    this.#extents.set(key, extent, range.consumer);
  }
}

function lastStep(startMs: number, endMs: number, stepMs: number): number {
  return startMs + Math.floor((endMs - startMs) / stepMs) * stepMs;
}
