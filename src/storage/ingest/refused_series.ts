/**
 * The series whose samples this worker recently failed to store, because of a limit or an unavailable shard.
 * Rules check them before they resolve an alert.
 */
import type { Clock } from '../../lib/base/index.ts';
import { fromFlat, isStaleNaN, Labels, metricNameLabel, type WriteBatch } from '../../lib/model/index.ts';
import { SampleVerdict } from '../tsdb/index.ts';
import { noVerdict } from './batch_split.ts';

/** The default lookback: an older sample would no longer be in results. */
const keptMs = 5 * 60_000;
/** A partial entry cannot tell whether a retry succeeded, so it expires soon unless the refusals continue. */
const partialKeptMs = 2 * 60_000;
/** These bound the memory, and the CPU that an explosion of series can take. Further series get a partial entry. */
const seriesMax = 5_000;
const samplesMax = { perBatch: 1_000, perSecond: 2_000 };

export interface RefusedSeries {
  readonly labels: Labels['flat'];
  /** The timestamp of its last refused sample. */
  readonly timeMs: number;
  /**
   * The entry has only the metric name and the job, or no label at all, and stands for every series that
   * matches.
   */
  readonly isPartial?: true;
}

export class RecentRefusals {
  readonly #clock: Clock;
  /** By the labels as JSON, oldest refusal first. */
  readonly #times = new Map<string, number>();
  /** By metric name and job as JSON: when a series without an entry of its own was last refused. */
  readonly #partial = new Map<string, number>();
  #second = 0;
  #samplesLeft = samplesMax.perSecond;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note({ series, refs, timestamps, values }: WriteBatch, verdicts: Uint8Array): void {
    const second = Math.floor(this.#clock.monotonicMs() / 1000);
    if (second !== this.#second) [this.#second, this.#samplesLeft] = [second, samplesMax.perSecond];
    const leftMin = Math.max(0, this.#samplesLeft - samplesMax.perBatch);
    let last: Labels | undefined;
    for (let i = 0; i < refs.length; i++) {
      if ((verdicts[i] !== SampleVerdict.limited && verdicts[i] !== noVerdict) || isStaleNaN(values, i))
        continue;
      const labels = series.at(refs[i] as number) as Labels;
      if (this.#samplesLeft <= leftMin) {
        if (labels.metricName !== last?.metricName || labels.get('job') !== last.get('job'))
          this.#notePartial(labels);
        last = labels;
        continue;
      }
      this.#samplesLeft--;
      const key = JSON.stringify(labels.flat);
      this.#times.delete(key);
      this.#times.set(key, timestamps[i] as number);
    }
    for (const oldest of this.#times.keys()) {
      if (this.#times.size <= seriesMax) break;
      this.#times.delete(oldest);
      this.#notePartial(fromFlat(JSON.parse(oldest)));
    }
  }

  #notePartial(labels: Labels): void {
    const key = JSON.stringify(
      Labels.fromRecord({ [metricNameLabel]: labels.metricName, job: labels.get('job') }).flat,
    );
    const hasRoom = this.#partial.size < seriesMax || this.#partial.has(key);
    this.#partial.set(hasRoom ? key : '[]', this.#clock.nowMs());
  }

  /** Returns at least the series with these metric names, and perhaps others. Default: all series. */
  list(metrics?: readonly string[]): RefusedSeries[] {
    const oldestMs = this.#clock.nowMs() - keptMs;
    const texts = metrics?.map((name) => JSON.stringify(name));
    const found: RefusedSeries[] = [];
    for (const [key, timeMs] of this.#times) {
      if (timeMs < oldestMs) this.#times.delete(key);
      else if (texts?.some((text) => key.includes(text)) !== false)
        found.push({ labels: JSON.parse(key), timeMs });
    }
    for (const [key, timeMs] of this.#partial) {
      if (timeMs < this.#clock.nowMs() - partialKeptMs) this.#partial.delete(key);
      else if (key === '[]' || texts?.some((text) => key.includes(text)) !== false)
        found.push({ labels: JSON.parse(key), timeMs, isPartial: true });
    }
    return found;
  }
}
