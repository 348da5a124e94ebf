/** Limits how long one query goes on reading a slow bucket. A rule would delay its group, and other queries the queue. */
import type { Clock, Pace, Problem } from '../../lib/base/index.ts';
import { type BucketClient, bucketError } from './client.ts';

const slowMs = 500;
const budgetsMs = { rule: 5_000, query: 30_000 } as const;
const shownMs = 300_000;

export class SlowReads {
  readonly #client: BucketClient;
  readonly #clock: Clock;
  /** A query has one pace. */
  readonly #beganMs = new WeakMap<Pace, number>();
  #refusedMs = Number.NEGATIVE_INFINITY;

  constructor(client: BucketClient, clock: Clock) {
    this.#client = client;
    this.#clock = clock;
  }

  /** To be called before each shard is read. What was fetched stays cached, so a repeated query gets further. */
  refusalOf(pace: Pace): Error | undefined {
    const nowMs = this.#clock.monotonicMs();
    const beganMs = this.#beganMs.get(pace) ?? nowMs;
    this.#beganMs.set(pace, beganMs);
    const { meanMs, atMs } = this.#client.latency;
    if (meanMs < slowMs || atMs < beganMs || nowMs - beganMs < budgetsMs[pace.isUrgent ? 'rule' : 'query'])
      return undefined;
    this.#refusedMs = nowMs;
    return bucketError(`requests take ${Math.round(meanMs)} ms`);
  }

  problems(): Problem[] {
    if (this.#clock.monotonicMs() > this.#refusedMs + shownMs) return [];
    return [
      {
        code: 'bucket_unavailable',
        severity: 'warning',
        message: `Queries were incomplete, because requests to the bucket took more than ${slowMs} ms`,
      },
    ];
  }
}
