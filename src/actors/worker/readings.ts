/** What a thread tells the built-in alerts: its problems, and the trends of a few of its metrics. */
import { type Clock, type Problem, Problems, type Registry } from '../../lib/base/index.ts';
import { type CallHandlers, type WorkerCall, workerCall } from '../../lib/calls/index.ts';

const hourMs = 3_600_000;
const pointIntervalMs = 10 * 60_000;
const historyMs = 6 * hourMs + 2 * pointIntervalMs;
/** After a longer time without a reading, as while a takeover waits, it is unknown when a counter grew. */
const gapMsMax = 5 * 60_000;

/** The series of a metric are added up, separately for each value of the label `by`. */
export interface WatchedMetric {
  readonly name: string;
  readonly by?: string;
  /** Leaves out the series with this label and value. */
  readonly except?: readonly [name: string, value: string];
}

export interface Trend {
  readonly name: string;
  /** The value of the label `by`. */
  readonly of: string;
  readonly value: number;
  /** The time since a reading last found a higher value than one shortly before. */
  readonly grewAgoMs?: number | undefined;
  readonly hourAgo?: number | undefined;
  readonly sixHoursAgo?: number | undefined;
}

export interface Reading {
  readonly problems: readonly Problem[];
  readonly trends: readonly Trend[];
}

export const readingsCall: WorkerCall<readonly WatchedMetric[], Reading> = workerCall('readings', {
  deadlineMs: 4_000,
});

interface History {
  value: number;
  grewAtMs?: number;
  points: { readonly atMs: number; readonly value: number }[];
}

/** Each thread remembers its own trends, so they outlast a change of the node that asks. */
export class ThreadReadings {
  readonly #registry: Registry;
  readonly #clock: Clock;
  readonly #histories = new Map<string, History>();
  /** The time of the last reading, or else of the thread's start, when all counters were 0. */
  #readAtMs: number;

  constructor({ registry, clock }: { readonly registry: Registry; readonly clock: Clock }) {
    this.#registry = registry;
    this.#clock = clock;
    this.#readAtMs = clock.monotonicMs();
  }

  async read(metrics: readonly WatchedMetric[]): Promise<Reading> {
    const trends: Trend[] = [];
    const isAfterGap = this.#clock.monotonicMs() - this.#readAtMs > gapMsMax;
    this.#readAtMs = this.#clock.monotonicMs();
    for (const { name, by, except } of metrics) {
      const sums = new Map<string, number>();
      for (const { labels, value } of (await this.#registry.getSingleMetric(name)?.get())?.values ?? []) {
        if (!Number.isFinite(value) || (except && labels[except[0]] === except[1])) continue;
        const of = by === undefined ? '' : String(labels[by]);
        sums.set(of, (sums.get(of) ?? 0) + value);
      }
      for (const [of, value] of sums) trends.push(this.#trendOf(name, of, value, isAfterGap));
    }
    return { problems: Problems.of(this.#registry).list(), trends };
  }

  #trendOf(name: string, of: string, value: number, isAfterGap: boolean): Trend {
    const nowMs = this.#clock.monotonicMs();
    const history = this.#histories.getOrInsert(`${name} ${of}`, { value: 0, points: [] });
    if (value > history.value && !isAfterGap) history.grewAtMs = nowMs;
    history.value = value;
    if (nowMs - (history.points.at(-1)?.atMs ?? -Infinity) >= pointIntervalMs)
      history.points = [
        ...history.points.filter(({ atMs }) => nowMs - atMs <= historyMs),
        { atMs: nowMs, value },
      ];
    const before = (ageMs: number) => history.points.findLast(({ atMs }) => nowMs - atMs >= ageMs)?.value;
    const grewAgoMs = history.grewAtMs === undefined ? undefined : nowMs - history.grewAtMs;
    return { name, of, value, grewAgoMs, hourAgo: before(hourMs), sixHoursAgo: before(6 * hourMs) };
  }
}

export function handleReadingsCall(parts: { calls: CallHandlers; registry: Registry; clock: Clock }): void {
  const readings = new ThreadReadings(parts);
  parts.calls.handle(readingsCall, async (metrics) => [await readings.read(metrics)]);
}
