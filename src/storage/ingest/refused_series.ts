/** The series whose samples this worker could not store lately, because of a limit or an unavailable shard. Rules ask for them. */
import type { Clock } from '../../lib/base/index.ts';
import { isStaleNaN, type Labels, type WriteBatch } from '../../lib/model/index.ts';
import { SampleVerdict } from '../tsdb/index.ts';
import { noVerdict } from './batch_split.ts';

/** The default lookback: an older sample would no longer be in results. */
const keptMs = 5 * 60_000;
/** These bound the memory, and the CPU that an explosion of series can take. */
const seriesMax = 5_000;
const samplesMax = { perBatch: 1_000, perSecond: 2_000 };

export interface RefusedSeries {
  readonly labels: Labels['flat'];
  /** The timestamp of its last refused sample. */
  readonly timeMs: number;
}

export class RecentRefusals {
  readonly #clock: Clock;
  /** By the labels as JSON, oldest refusal first. */
  readonly #times = new Map<string, number>();
  #second = 0;
  #samplesLeft = samplesMax.perSecond;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note({ series, refs, timestamps, values }: WriteBatch, verdicts: Uint8Array): void {
    const second = Math.floor(this.#clock.monotonicMs() / 1000);
    if (second !== this.#second) [this.#second, this.#samplesLeft] = [second, samplesMax.perSecond];
    const leftMin = Math.max(0, this.#samplesLeft - samplesMax.perBatch);
    for (let i = 0; i < refs.length && this.#samplesLeft > leftMin; i++) {
      if ((verdicts[i] !== SampleVerdict.limited && verdicts[i] !== noVerdict) || isStaleNaN(values, i))
        continue;
      this.#samplesLeft--;
      const key = JSON.stringify((series.at(refs[i] as number) as Labels).flat);
      this.#times.delete(key);
      this.#times.set(key, timestamps[i] as number);
    }
    for (const oldest of this.#times.keys()) {
      if (this.#times.size <= seriesMax) break;
      this.#times.delete(oldest);
    }
  }

  /** Those with any of these metric names, and perhaps others. Default: all. */
  list(metrics?: readonly string[]): RefusedSeries[] {
    const oldestMs = this.#clock.nowMs() - keptMs;
    const texts = metrics?.map((name) => JSON.stringify(name));
    const found: RefusedSeries[] = [];
    for (const [key, timeMs] of this.#times) {
      if (timeMs < oldestMs) this.#times.delete(key);
      else if (texts?.some((text) => key.includes(text)) !== false)
        found.push({ labels: JSON.parse(key), timeMs });
    }
    return found;
  }
}
