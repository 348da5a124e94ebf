/**
 * `convert_nhcb_to_classic`: replaces each native histogram with custom buckets by its `_bucket`, `_count` and `_sum` series.
 * As in Prometheus, this happens after `write_relabel_configs`, and a classic series gets a staleness marker when it ends.
 */
import { formatOpenMetricsFloat } from '../../collect/scrape/index.ts';
import { endsStep, type Steps } from '../../lib/base/index.ts';
import {
  HistogramCell,
  HistogramColumn,
  type HistogramRow,
  histogramAt,
  LabelsBuilder,
  metricNameLabel,
  RowBuilder,
  sameBounds,
  staleNaNWords,
} from '../../lib/model/index.ts';
import { Chunk, type Exemplar, wordsOf } from './chunk.ts';
import type { SeriesTable } from './series_table.ts';

/** The classic series of one histogram, in one table. */
interface Classic {
  readonly key: string;
  readonly bounds: Float64Array;
  /** The last one is `+Inf`. */
  readonly buckets: readonly number[];
  readonly count: number;
  readonly sum: number;
}

const rowBuilder = new RowBuilder();

/** An entry has a value of its own, is a staleness marker, is the source's sample unchanged, or has only exemplars. */
type Kind = 'value' | 'stale' | 'same' | 'none';

/** The entries of a converted chunk, whose number is not known in advance. */
class Entries {
  readonly source: Chunk;
  readonly #from: number[] = [];
  readonly #series: number[] = [];
  readonly #kinds: Kind[] = [];
  readonly #values: number[] = [];
  readonly #exemplars: (readonly [at: number, exemplar: Exemplar])[] = [];

  constructor(source: Chunk) {
    this.source = source;
  }

  get count(): number {
    return this.#from.length;
  }

  /** `from` is the source's entry. */
  add(from: number, series: number, kind: Kind, value = 0): void {
    this.#from.push(from);
    this.#series.push(series);
    this.#kinds.push(kind);
    this.#values.push(value);
  }

  addExemplar(at: number, exemplar: Exemplar): void {
    this.#exemplars.push([at, exemplar]);
  }

  finish(): Chunk {
    const { source } = this;
    const chunk = new Chunk(source.table, this.count, source.range, source.arrivedMs);
    const [own, stale] = [wordsOf(Float64Array.from(this.#values)), Int32Array.from(staleNaNWords)];
    let histograms: HistogramColumn | undefined;
    for (; chunk.count < this.count; chunk.count++) {
      const at = chunk.count;
      const from = this.#from[at] as number;
      const kind = this.#kinds[at];
      const words = kind === 'same' ? source.words : kind === 'stale' ? stale : own;
      const index = kind === 'same' ? from : kind === 'stale' ? 0 : at;
      chunk.put(at, this.#series[at] as number, source.times[from] as number, words, index);
      if (kind !== 'none') chunk.sampleCount++;
      if (kind !== 'stale') chunk.setStartTime(at, source.startTimes?.[from] ?? 0);
      if (kind !== 'same' || source.histograms?.has(from) !== true) continue;
      histograms ??= new HistogramColumn(this.count);
      histograms.set(at, histogramAt(source.histograms, from, rowBuilder));
    }
    chunk.histograms = histograms;
    for (const [at, exemplar] of this.#exemplars) chunk.addExemplar(at, exemplar);
    return chunk;
  }
}

export class ClassicHistograms {
  readonly #sendsNative: boolean;
  readonly #byTable = new WeakMap<SeriesTable, Map<number, Classic>>();
  /**
   * The last bounds by label set, since a staleness marker has none and may be in a chunk with another table. The second
   * map is the one before `forgetEnded`.
   */
  #bounds: [Map<string, Float64Array>, Map<string, Float64Array>] = [new Map(), new Map()];

  /** Without `sendsNative`, histograms with exponential buckets are left out. */
  constructor(sendsNative: boolean) {
    this.#sendsNative = sendsNative;
  }

  /** Forgets the histograms that have had no sample since the last call. */
  forgetEnded(): void {
    this.#bounds = [new Map(), this.#bounds[0]];
  }

  *convert(source: Chunk): Steps<Chunk> {
    const known = this.#byTable.get(source.table) ?? new Map<number, Classic>();
    this.#byTable.set(source.table, known);
    if (!this.#mayChange(source, known)) return source;
    const entries = new Entries(source);
    for (let at = 0; at < source.count; at++) {
      if (at < source.sampleCount) this.#sample(entries, known, at);
      else addLoneExemplars(entries, known.get(source.series[at] as number), at);
      if (endsStep(at)) yield;
    }
    return entries.finish();
  }

  #mayChange(source: Chunk, known: ReadonlyMap<number, Classic>): boolean {
    if (source.histograms !== undefined) return true;
    for (let at = 0; at < source.count; at++)
      if (isStaleFloat(source, at) || known.has(source.series[at] as number)) return true;
    return false;
  }

  #sample(entries: Entries, known: Map<number, Classic>, at: number): void {
    const { source } = entries;
    const series = source.series[at] as number;
    const row = histogramAt(source.histograms, at, rowBuilder);
    const isStale = row?.isStale ?? isStaleFloat(source, at);
    const isCustom = row !== null && !isStale && row.layout.usesCustomBuckets;
    const last = known.get(series) ?? (isStale || isCustom ? this.#recall(source.table, series) : undefined);
    if (isCustom) {
      const { customValues } = row.layout;
      const isSame = last !== undefined && sameBounds(last.bounds, customValues);
      const classic = isSame ? last : classicOf(source.table, series, customValues.slice());
      if (known.get(series) !== classic) this.#bounds[0].set(classic.key, classic.bounds);
      known.set(series, classic);
      addClassic(entries, at, classic, row);
      if (last !== undefined && !isSame) endBuckets(entries, at, last, customValues);
      return;
    }
    if (last !== undefined) {
      for (const ended of [...last.buckets, last.count, last.sum]) entries.add(at, ended, 'stale');
      known.delete(series);
      for (const bounds of this.#bounds) bounds.delete(last.key);
      if (isStale) return;
    }
    if (row === null || (this.#sendsNative && !row.layout.usesCustomBuckets))
      addUnchanged(entries, at, 'same');
  }

  #recall(table: SeriesTable, series: number): Classic | undefined {
    const key = table.labels(series).key();
    const bounds = this.#bounds[0].get(key) ?? this.#bounds[1].get(key);
    return bounds && classicOf(table, series, bounds);
  }
}

const isStaleFloat = ({ words }: Chunk, at: number): boolean =>
  words[2 * at] === staleNaNWords[0] && words[2 * at + 1] === staleNaNWords[1];

function classicOf(table: SeriesTable, series: number, bounds: Float64Array): Classic {
  const labels = table.labels(series);
  const add = (suffix: string, bound?: number): number => {
    const builder = new LabelsBuilder(labels);
    builder.set(metricNameLabel, labels.metricName + suffix);
    if (bound !== undefined) builder.set('le', formatOpenMetricsFloat(bound));
    return table.addRewritten(builder.labels());
  };
  const buckets = [...bounds, Number.POSITIVE_INFINITY].map((bound) => add('_bucket', bound));
  return { key: labels.key(), bounds, buckets, count: add('_count'), sum: add('_sum') };
}

/** The index of the bucket that an exemplar belongs to. */
function bucketOf({ bounds }: Classic, { value }: Exemplar): number {
  const index = bounds.findIndex((bound) => value <= bound);
  return index < 0 ? bounds.length : index;
}

function addClassic(entries: Entries, at: number, classic: Classic, row: HistogramRow): void {
  const { keys } = row.layout;
  const first = entries.count;
  let total = 0;
  for (let bucket = 0, stored = 0; bucket < classic.buckets.length; bucket++) {
    if (keys[stored] === bucket) total += row.cells[row.offset + HistogramCell.Buckets + stored++] as number;
    entries.add(at, classic.buckets[bucket] as number, 'value', total);
  }
  entries.add(at, classic.count, 'value', row.count);
  entries.add(at, classic.sum, 'value', row.sum);
  const exemplars = entries.source.exemplars?.[at];
  if (exemplars !== undefined)
    for (const one of exemplars) entries.addExemplar(first + bucketOf(classic, one), one);
}

function endBuckets(entries: Entries, at: number, last: Classic, kept: Float64Array): void {
  for (const [bucket, bound] of last.bounds.entries())
    if (!kept.includes(bound)) entries.add(at, last.buckets[bucket] as number, 'stale');
}

function addUnchanged(entries: Entries, at: number, kind: Kind): void {
  entries.add(at, entries.source.series[at] as number, kind);
  const exemplars = entries.source.exemplars?.[at];
  if (exemplars !== undefined) for (const one of exemplars) entries.addExemplar(entries.count - 1, one);
}

/** For exemplars that arrived without a sample of their series. */
function addLoneExemplars(entries: Entries, classic: Classic | undefined, at: number): void {
  if (classic === undefined) addUnchanged(entries, at, 'none');
  else
    for (const exemplar of entries.source.exemplars?.[at] ?? []) {
      entries.add(at, classic.buckets[bucketOf(classic, exemplar)] as number, 'none');
      entries.addExemplar(entries.count - 1, exemplar);
    }
}
