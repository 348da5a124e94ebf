/** What each user or tenant has written and queried through this node in the last five minutes. */
import { type Clock, Counter, FairPool, type Problem, type Registry } from '../../lib/base/index.ts';
import type { SeriesScope } from '../../lib/model/index.ts';

export interface Caller {
  readonly caller?: string | undefined;
  readonly consumer?: string | undefined;
  readonly scope?: SeriesScope | undefined;
}

export interface CallerUse {
  /** Empty for requests without a user or tenant. */
  readonly name: string;
  readonly scope: SeriesScope | undefined;
  readonly samplesPerSecond: number;
  readonly queries: number;
  readonly querySeconds: number;
  readonly droppedSamples: number;
  readonly collidingSamples: number;
  readonly blockedQueries: number;
  /** The last series of `collidingSamples`. */
  readonly collidingSeries?: string | undefined;
}

const countNames = [
  'samples',
  'queries',
  'querySeconds',
  'droppedSamples',
  'collidingSamples',
  'blockedQueries',
] as const;
type CountName = (typeof countNames)[number];
export type CallerCounts = Partial<Record<CountName, number>> & { collidingSeries?: string | undefined };
type Bucket = CallerCounts & { readonly startMs: number };

const windowMs = 5 * 60_000;
const bucketMs = 15_000;
const callersMax = 5_000;

export class CallerUsage {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #callers = new Map<string, { name: string; scope: Caller['scope']; buckets: Bucket[] }>();
  readonly #consumers = new FairPool<string>();
  readonly #counters: Partial<Record<CountName, Counter>>;

  constructor(clock: Pick<Clock, 'monotonicMs'>, registry: Registry) {
    this.#clock = clock;
    const registers = [registry];
    this.#counters = {
      droppedSamples: new Counter({
        name: 'torchring_write_relabel_dropped_samples_total',
        help: "Received samples that the policy's write_relabel_configs dropped.",
        registers,
      }),
      blockedQueries: new Counter({
        name: 'torchring_blocked_queries_total',
        help: "Queries and remote reads that the policy's blocked_queries refused.",
        registers,
      }),
    };
  }

  add({ caller = '', consumer = '', scope }: Caller, counts: CallerCounts): void {
    const nowMs = this.#clock.monotonicMs();
    const key = JSON.stringify([caller, scope]);
    const buckets = this.#recent(key, nowMs);
    let last = buckets.at(-1);
    if (last === undefined || nowMs - last.startMs >= bucketMs) {
      last = { startMs: nowMs };
      buckets.push(last);
    }
    for (const name of countNames) {
      const count = counts[name];
      if (count === undefined) continue;
      last[name] = (last[name] ?? 0) + count;
      this.#counters[name]?.inc(count);
    }
    last.collidingSeries = counts.collidingSeries ?? last.collidingSeries;
    this.#callers.set(key, { name: caller, scope, buckets });
    this.#consumers.set(key, consumer);
    for (const evicted of this.#consumers.evictTo(callersMax)) this.#callers.delete(evicted);
  }

  report(): CallerUse[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#callers].flatMap(([key, { name, scope }]) => {
      const buckets = this.#recent(key, nowMs);
      if (buckets[0] === undefined) return [];
      const total = (count: CountName): number =>
        buckets.reduce((sum, bucket) => sum + (bucket[count] ?? 0), 0);
      const seconds = Math.max(bucketMs, nowMs - buckets[0].startMs) / 1000;
      return {
        name,
        scope,
        samplesPerSecond: total('samples') / seconds,
        queries: total('queries'),
        querySeconds: total('querySeconds'),
        droppedSamples: total('droppedSamples'),
        collidingSamples: total('collidingSamples'),
        blockedQueries: total('blockedQueries'),
        collidingSeries: buckets.findLast((bucket) => bucket.collidingSeries)?.collidingSeries,
      };
    });
  }

  problems(): Problem[] {
    const series = this.report().find((use) => use.collidingSeries)?.collidingSeries;
    if (series === undefined) return [];
    const message = `In the last five minutes, write_relabel_configs gave several series the labels ${series}, so their samples are mixed or refused`;
    return [{ code: 'relabel_collision', severity: 'warning', message }];
  }

  #recent(key: string, nowMs: number): Bucket[] {
    return this.#callers.get(key)?.buckets.filter(({ startMs }) => nowMs - startMs < windowMs) ?? [];
  }
}
