/**
 * The series whose samples this worker recently failed to store, because of a limit or an unavailable shard.
 * Rules check them before they resolve an alert.
 */
import type { Clock } from '../../lib/base/index.ts';
import {
  fromFlat,
  isStaleNaN,
  Labels,
  MatchType,
  metricNameLabel,
  type WriteBatch,
} from '../../lib/model/index.ts';
import type { Policy } from '../policy/index.ts';
import { SampleVerdict } from '../tsdb/index.ts';
import { noVerdict } from './batch_split.ts';

/** This is the default lookback. An older sample would not be in a query's result even if it had been stored. */
const keptMs = 5 * 60_000;
/** Rules cannot check whether the series of a partial entry were stored by a retry. It therefore expires sooner, unless the refusals continue. */
const partialKeptMs = 2 * 60_000;
/** These bound the memory, and the CPU that an explosion of series can take. Further series get a partial entry. */
const seriesMax = 5_000;
const samplesMax = { perBatch: 1_000, perSecond: 2_000 };
/** When the partial entries are full, each less exact choice of labels may add this many more. */
const coarserEntriesMax = 1_000;

export interface RefusedSeries {
  readonly labels: Labels['flat'];
  /** The timestamp of its last refused sample. */
  readonly timeMs: number;
  /** The entry has only some labels, such as the metric name, the job and the tenant. It stands for every series that has them. */
  readonly isPartial?: true;
  /** The labels that the series of a partial entry are known not to have. */
  readonly absentNames?: readonly string[];
}

type Owners = Pick<Policy, 'tenants' | 'seriesLimits'>;

/**
 * The choices of label names that a partial entry keeps, from the most exact to the least. The labels by which series limits
 * tell teams apart are kept longer than the metric name and the job. The tenant label is kept longest, so that one tenant's
 * refusals do not delay the alerts of another.
 */
function partialNames({ tenants, seriesLimits = [] }: Owners): string[][] {
  const ofTenant = tenants === undefined ? [] : [tenants.label];
  const ofLimits = seriesLimits.flatMap(({ per, match }) => [
    ...per,
    ...match.flatMap(({ type, name }) => (type === MatchType.Equal && name !== metricNameLabel ? name : [])),
  ]);
  const ofOwner = [...ofTenant, ...ofLimits];
  return [[metricNameLabel, 'job', ...ofOwner], ofOwner, ofTenant, []].map((names) => [...new Set(names)]);
}

function agreeOn(names: readonly string[], labels: Labels, other: Labels | undefined): boolean {
  for (const name of names) if (labels.get(name) !== other?.get(name)) return false;
  return true;
}

function partialEntry(key: string, timeMs: number): RefusedSeries {
  const pairs: [string, string][] = JSON.parse(key);
  const labels = Labels.fromRecord(Object.fromEntries(pairs)).flat;
  return {
    labels,
    timeMs,
    isPartial: true,
    absentNames: pairs.flatMap(([name, value]) => (value === '' ? name : [])),
  };
}

export class RecentRefusals {
  readonly #clock: Clock;
  readonly #owners: () => Owners;
  /** By the labels as JSON, oldest refusal first. */
  readonly #times = new Map<string, number>();
  /** When a series without an entry of its own was last refused. The key is the JSON of some pairs of label name and value. */
  readonly #partial = new Map<string, number>();
  #second = 0;
  #samplesLeft = samplesMax.perSecond;

  constructor(clock: Clock, owners: () => Owners) {
    this.#owners = owners;
    this.#clock = clock;
  }

  note({ series, refs, timestamps, values }: WriteBatch, verdicts: Uint8Array): void {
    const second = Math.floor(this.#clock.monotonicMs() / 1000);
    if (second !== this.#second) [this.#second, this.#samplesLeft] = [second, samplesMax.perSecond];
    const leftMin = Math.max(0, this.#samplesLeft - samplesMax.perBatch);
    const choices = partialNames(this.#owners());
    let last: Labels | undefined;
    for (let i = 0; i < refs.length; i++) {
      if ((verdicts[i] !== SampleVerdict.limited && verdicts[i] !== noVerdict) || isStaleNaN(values, i))
        continue;
      const labels = series.at(refs[i] as number) as Labels;
      if (this.#samplesLeft <= leftMin) {
        if (!agreeOn(choices[0] as string[], labels, last)) this.#notePartial(labels, choices);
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
      this.#notePartial(fromFlat(JSON.parse(oldest)), choices);
    }
  }

  #notePartial(labels: Labels, choices: readonly (readonly string[])[]): void {
    for (const [i, names] of choices.entries()) {
      const key = JSON.stringify(names.map((name) => [name, labels.get(name)]));
      const hasRoom = names.length === 0 || this.#partial.size < seriesMax + i * coarserEntriesMax;
      if (!hasRoom && !this.#partial.has(key)) continue;
      this.#partial.set(key, this.#clock.nowMs());
      return;
    }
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
      else if (
        !key.startsWith(`[["${metricNameLabel}"`) ||
        texts?.some((text) => key.includes(text)) !== false
      )
        found.push(partialEntry(key, timeMs));
    }
    return found;
  }
}
