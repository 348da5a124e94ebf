/**
 * Remembers the series whose samples this worker recently failed to store, because of a limit or an unavailable shard.
 * Rules check them before they resolve an alert.
 *
 * An exact entry has all labels of one series. If there are too many series for that, a partial entry stands for all
 * series that share some labels, for example the metric name and the job.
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

/**
 * How long an exact entry is kept. This is the default lookback: a query would not return an older sample even if it
 * had been stored.
 */
const keptMs = 5 * 60_000;
/**
 * A partial entry expires this long after its last refusal. That is sooner than an exact entry, because rules cannot
 * check whether a retry has stored its series.
 */
const partialKeptMs = 2 * 60_000;
/**
 * `seriesMax` limits the memory of exact entries, and `samplesMax` the CPU time for creating them. Series beyond either
 * limit get a partial entry.
 */
const seriesMax = 5_000;
const samplesMax = { perBatch: 1_000, perSecond: 2_000 };
/**
 * Once there are `seriesMax` partial entries, new ones keep fewer labels, so that each covers more series. Each further
 * list of `partialNames` may add this many entries.
 */
const coarserEntriesMax = 1_000;

export interface RefusedSeries {
  readonly labels: Labels['flat'];
  /** The timestamp of the last refused sample. For a partial entry, the time of the last refusal. */
  readonly timeMs: number;
  /** The entry has only some labels, such as the metric name, the job and the tenant. It stands for every series that has them. */
  readonly isPartial?: true;
  /** The labels that the series of a partial entry are known not to have. */
  readonly absentNames?: readonly string[];
}

type Owners = Pick<Policy, 'tenants' | 'seriesLimits'>;

/**
 * The lists of label names that a partial entry can keep. The first list for which there is room is used:
 *
 * 1. The metric name, `job`, the tenant label, and the labels by which series limits tell teams apart.
 * 2. The tenant label and the labels of the series limits.
 * 3. Only the tenant label, so that one tenant's refusals still do not delay the alerts of another.
 * 4. No labels. This entry matches every series.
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
  /**
   * The exact entries, oldest refusal first. Maps a series' labels, as JSON, to the timestamp of its last refused
   * sample.
   */
  readonly #times = new Map<string, number>();
  /** The partial entries. Maps the kept pairs of label name and value, as JSON, to the time of the last refusal. */
  readonly #partial = new Map<string, number>();
  #second = 0;
  #samplesLeft = samplesMax.perSecond;

  constructor(clock: Clock, owners: () => Owners) {
    this.#owners = owners;
    this.#clock = clock;
  }

  note({ series, refs, timestamps, values }: WriteBatch, verdicts: Uint8Array): void {
    const second = Math.floor(this.#clock.monotonicMs() / 1000);
    if (second !== this.#second) {
      [this.#second, this.#samplesLeft] = [second, samplesMax.perSecond];
      this.#expire();
    }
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

  #expire(): void {
    const nowMs = this.#clock.nowMs();
    for (const [key, timeMs] of this.#times) if (timeMs < nowMs - keptMs) this.#times.delete(key);
    for (const [key, timeMs] of this.#partial) if (timeMs < nowMs - partialKeptMs) this.#partial.delete(key);
  }

  /** Returns at least the series with these metric names, and perhaps others. Default: all series. */
  list(metrics?: readonly string[]): RefusedSeries[] {
    this.#expire();
    const texts = metrics?.map((name) => JSON.stringify(name));
    const found: RefusedSeries[] = [];
    for (const [key, timeMs] of this.#times) {
      if (texts?.some((text) => key.includes(text)) !== false)
        found.push({ labels: JSON.parse(key), timeMs });
    }
    for (const [key, timeMs] of this.#partial) {
      if (!key.startsWith(`[["${metricNameLabel}"`) || texts?.some((text) => key.includes(text)) !== false)
        found.push(partialEntry(key, timeMs));
    }
    return found;
  }
}
