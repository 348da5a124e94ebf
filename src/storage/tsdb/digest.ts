/**
 * Digests of samples, by which replicas are compared. A digest is a sum of sample hashes, so it does not depend on the
 * order of the samples or on how they are stored, and the digests of disjoint sets add up.
 */
import type { ByteReader, ByteWriter } from '../../lib/base/index.ts';
import {
  type HistogramColumn,
  HistogramRow,
  hashHistogram,
  type Labels,
  lowerBound,
  Summary,
  summaryAt,
} from '../../lib/model/index.ts';

export interface Digest {
  readonly samples: number;
  /** Sums of two hashes of each sample, modulo 2^32. */
  readonly low: number;
  readonly high: number;
  /** The sum of a hash of each native histogram. It is undefined if any part of the digest was stored without it. */
  readonly histograms: number | undefined;
}

/** By slice of time or by group of series. There is no entry without samples. */
export type Digests = Map<number, Digest>;

/** The first `count` samples of a series. Of summaries only the counts and spans are hashed. */
interface Samples {
  readonly labels: Labels;
  readonly times: Float64Array;
  readonly values: Float64Array;
  readonly histograms?: HistogramColumn | undefined;
  readonly summaries?: Float64Array | undefined;
  readonly count: number;
}

/** Blocks store a digest for each slice of this length, so it is part of their format. */
export const digestSliceMs: number = 15 * 60_000;

export const emptyDigest: Digest = { samples: 0, low: 0, high: 0, histograms: 0 };

const row = new HistogramRow();

export const sliceAt = (timeMs: number): number => Math.floor(timeMs / digestSliceMs);

export function addDigests(a: Digest, b: Digest): Digest {
  return {
    samples: a.samples + b.samples,
    low: (a.low + b.low) >>> 0,
    high: (a.high + b.high) >>> 0,
    histograms:
      a.histograms === undefined || b.histograms === undefined
        ? undefined
        : (a.histograms + b.histograms) >>> 0,
  };
}

export function isSameDigest(a: Digest = emptyDigest, b: Digest = emptyDigest): boolean {
  return a.samples === b.samples && a.low === b.low && a.high === b.high && histogramDifference(a, b) === 0;
}

/** 0 unless both digests cover the contents of histograms. */
export function histogramDifference(a: Digest, b: Digest): number {
  return a.histograms === undefined || b.histograms === undefined ? 0 : (a.histograms - b.histograms) | 0;
}

export const coverHistograms = (digests: Digests): boolean =>
  [...digests.values()].every(({ histograms }) => histograms !== undefined);

/** Adds the samples to the digests of their slices, or of longer ranges, each under the number of its first slice. */
export function addBySlice(digests: Digests, series: Samples, unitMs: number = digestSliceMs): void {
  const { times, count } = series;
  for (let from = 0; from < count;) {
    const startMs = Math.floor((times[from] as number) / unitMs) * unitMs;
    const to = lowerBound(times, from, count, startMs + unitMs);
    addSamples(digests, sliceAt(startMs), series, from, to);
    from = to;
  }
}

/** Adds the samples `[from, to)` to the digest under `key`. */
export function addSamples(digests: Digests, key: number, series: Samples, from: number, to: number): void {
  const { labels, times, values, summaries } = series;
  const { low: labelsLow, high: labelsHigh } = labels.hashWords();
  // Signed words: V8 would box each unsigned one.
  const words = new Int32Array(values.buffer, values.byteOffset, to * 2);
  let low = 0;
  let high = 0;
  let histograms = 0;
  for (let i = from; i < to; i++) {
    const timeMs = times[i] as number;
    const summarized =
      summaries === undefined
        ? 0
        : Math.imul(summaryAt(summaries, i, Summary.Count), 0x9e3779b1) ^
          summaryAt(summaries, i, Summary.SpanMs);
    const time = (timeMs | 0) ^ Math.floor(timeMs / 2 ** 32) ^ summarized;
    const first = words[i * 2] as number;
    const second = words[i * 2 + 1] as number;
    low = (low + hash(labelsLow, time, first, second)) | 0;
    high = (high + hash(labelsHigh, second, time, first)) | 0;
    const histogram = series.histograms?.has(i) && series.histograms.row(i, row).view();
    if (histogram)
      histograms = (histograms + hash(labelsLow, labelsHigh, time, hashHistogram(histogram))) | 0;
  }
  digests.set(
    key,
    addDigests(digests.get(key) ?? emptyDigest, { samples: to - from, low, high, histograms }),
  );
}

/** MurmurHash3's mixing and finalization. */
function hash(seed: number, a: number, b: number, c: number): number {
  let state = mix(mix(mix(seed, a), b), c);
  state = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
  state = Math.imul(state ^ (state >>> 13), 0xc2b2ae35);
  return state ^ (state >>> 16);
}

function mix(state: number, word: number): number {
  let k = Math.imul(word, 0xcc9e2d51);
  k = Math.imul((k << 15) | (k >>> 17), 0x1b873593);
  const next = state ^ k;
  return (Math.imul((next << 13) | (next >>> 19), 5) + 0xe6546b64) | 0;
}

/** The digests must come last in their message, because stored ones may end before the sums of histograms. */
export function writeDigests(writer: ByteWriter, digests: Digests): void {
  const entries = [...digests].sort(([a], [b]) => a - b);
  writer.varint(digests.size);
  let previous = 0;
  for (const [key, { samples, low, high }] of entries) {
    writer.varint(key - previous);
    writer.varint(samples);
    writer.u32(low);
    writer.u32(high);
    previous = key;
  }
  for (const [, { histograms }] of entries) writer.varint(histograms === undefined ? 0 : histograms + 1);
}

/** Throws ByteFormatError. */
export function readDigests(reader: ByteReader): Digests {
  const digests: Digests = new Map();
  for (let left = reader.varint(), key = 0; left > 0; left--) {
    key += reader.varint();
    digests.set(key, {
      samples: reader.varint(),
      low: reader.u32(),
      high: reader.u32(),
      histograms: undefined,
    });
  }
  if (reader.remaining === 0) return digests;
  for (const [key, digest] of digests) {
    const sum = reader.varint();
    if (sum > 0) digests.set(key, { ...digest, histograms: sum - 1 });
  }
  return digests;
}
