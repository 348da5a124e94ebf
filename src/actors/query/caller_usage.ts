/** What each user or tenant has written and queried through this node in the last five minutes. */
import { type Clock, FairPool } from '../../lib/base/index.ts';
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
}

type Counts = Record<'samples' | 'queries' | 'querySeconds', number>;
type Bucket = Counts & { readonly startMs: number };

const windowMs = 5 * 60_000;
const bucketMs = 15_000;
const callersMax = 5_000;

export class CallerUsage {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #callers = new Map<string, { name: string; scope: Caller['scope']; buckets: Bucket[] }>();
  readonly #consumers = new FairPool<string>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  add(
    { caller = '', consumer = '', scope }: Caller,
    { samples = 0, queries = 0, querySeconds = 0 }: Partial<Counts>,
  ): void {
    const nowMs = this.#clock.monotonicMs();
    const key = JSON.stringify([caller, scope]);
    const buckets = this.#recent(key, nowMs);
    const last = buckets.at(-1);
    if (last === undefined || nowMs - last.startMs >= bucketMs)
      buckets.push({ startMs: nowMs, samples, queries, querySeconds });
    else {
      last.samples += samples;
      last.queries += queries;
      last.querySeconds += querySeconds;
    }
    this.#callers.set(key, { name: caller, scope, buckets });
    this.#consumers.set(key, consumer);
    for (const evicted of this.#consumers.evictTo(callersMax)) this.#callers.delete(evicted);
  }

  report(): CallerUse[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#callers].flatMap(([key, { name, scope }]) => {
      const buckets = this.#recent(key, nowMs);
      if (buckets[0] === undefined) return [];
      const total = (count: keyof Counts): number => buckets.reduce((sum, bucket) => sum + bucket[count], 0);
      const seconds = Math.max(bucketMs, nowMs - buckets[0].startMs) / 1000;
      return {
        name,
        scope,
        samplesPerSecond: total('samples') / seconds,
        queries: total('queries'),
        querySeconds: total('querySeconds'),
      };
    });
  }

  #recent(key: string, nowMs: number): Bucket[] {
    return this.#callers.get(key)?.buckets.filter(({ startMs }) => nowMs - startMs < windowMs) ?? [];
  }
}
