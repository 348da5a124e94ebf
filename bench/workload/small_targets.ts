/**
 * Many small targets in ten jobs. Each metric has five series per target; the metrics are, in turn, a counter of events, a
 * gauge that wanders, a counter of seconds with two decimals, and a gauge of a few values. Each scrape is up to 6 ms late,
 * and a target restarts about once a day.
 */
import { type Random, seededRandom } from '../../src/lib/base/index.ts';
import { Labels } from '../../src/lib/model/index.ts';
import type { Scrape, ScrapedTarget, ScrapeSource } from './data_set.ts';
import { Process, SpecList } from './series_spec.ts';
import { TargetValues } from './target_values.ts';

export interface SmallTargetsOptions {
  readonly targets: number;
  /** A multiple of five. */
  readonly seriesPerTarget: number;
  readonly startMs: number;
  readonly intervalMs: number;
}

const jobs = 10;
const seriesPerMetric = 5;
const jitterMs = 6;
const dayMs = 86_400_000;
const kinds = [
  { name: 'requests_total', process: Process.events, numbers: { rate: 40 } },
  { name: 'memory_bytes', process: Process.walk, numbers: { level: 300_000_000, rate: 200_000 } },
  { name: 'cpu_seconds_total', process: Process.amount, numbers: { rate: 900, per: 100 } },
  { name: 'queue_length', process: Process.smallSet, numbers: { rate: 8 } },
] as const;

interface SmallTarget extends ScrapedTarget {
  readonly offsetMs: number;
  readonly values: TargetValues;
}

export class SmallTargets implements ScrapeSource {
  nowMs: number;
  readonly #intervalMs: number;
  readonly #targets: readonly SmallTarget[];
  readonly #random: Random = seededRandom(29);

  constructor({ targets, seriesPerTarget, startMs, intervalMs }: SmallTargetsOptions) {
    this.nowMs = startMs;
    this.#intervalMs = intervalMs;
    this.#targets = Array.from({ length: targets }, (_, index) => {
      const list = new SpecList({ job: `job-${index % jobs}`, instance: `host-${index}:8080` });
      for (let metric = 0; metric < seriesPerTarget / seriesPerMetric; metric++) {
        const { name, process, numbers } = kinds[metric % kinds.length] as (typeof kinds)[number];
        const prefix = metric < kinds.length ? '' : `part${Math.floor(metric / kinds.length)}_`;
        for (let k = 0; k < seriesPerMetric; k++)
          list.add(prefix + name, process, numbers, { handler: `/v1/handler/${k}` });
      }
      return {
        index,
        series: list.specs.map(({ labels }) => Labels.fromRecord(labels)),
        offsetMs: this.#random.below(intervalMs - jitterMs),
        values: new TargetValues(list.specs, index + 1),
      };
    });
  }

  *round(): Generator<Scrape> {
    const startMs = this.nowMs;
    this.nowMs += this.#intervalMs;
    for (const target of this.#targets) {
      if (this.#random.next() < this.#intervalMs / dayMs) target.values.reset();
      const timeMs = startMs + target.offsetMs + this.#random.below(jitterMs + 1);
      yield { target, timeMs, values: target.values.step(timeMs) };
    }
  }
}
