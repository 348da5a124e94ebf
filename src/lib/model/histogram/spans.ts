/**
 * One side of a histogram (its positive or its negative buckets) in two forms: spans with counts, as it is
 * stored and sent, and sorted bucket indices with counts.
 */

import type { Span } from './fields.ts';

/** Ascending bucket indices, and a count for each. */
export interface Side {
  readonly indices: Int32Array;
  readonly counts: Float64Array;
}

export interface SpannedBuckets {
  readonly spans: readonly Span[];
  readonly buckets: Float64Array;
}

/** The most empty buckets that compact() may write out; wider gaps stay gaps whatever the caller allows. */
const filledMax = 65_536;

/** Bucket indices of the spans. Never more than there are buckets, however long a span claims to be. */
export function indicesOf(spans: readonly Span[], bucketCount: number): Int32Array {
  const indices = new Int32Array(bucketCount);
  let filled = 0;
  let index = 0;
  for (const span of spans) {
    index += span.offset;
    const take = Math.min(span.length, bucketCount - filled);
    for (let i = 0; i < take; i++) indices[filled++] = index + i;
    index += span.length;
  }
  return filled === bucketCount ? indices : indices.slice(0, filled);
}

export function sideOf(spans: readonly Span[], buckets: Float64Array): Side {
  const indices = indicesOf(spans, buckets.length);
  return { indices, counts: buckets.subarray(0, indices.length) };
}

/** The spans for ascending indices: neighbours share one. */
export function spansOf(indices: Int32Array | readonly number[]): Span[] {
  const spans: { offset: number; length: number }[] = [];
  let last: (typeof spans)[number] | undefined;
  for (let i = 0, next = 0; i < indices.length; i++) {
    const index = indices[i] as number;
    if (last !== undefined && index === next) last.length++;
    else {
      last = { offset: index - next, length: 1 };
      spans.push(last);
    }
    next = index + 1;
  }
  return spans;
}

export function spanned(side: Side): SpannedBuckets {
  return { spans: spansOf(side.indices), buckets: side.counts };
}

/** Only the buckets for which `keep` says so, by position. */
function filterSide(side: Side, keep: (position: number) => boolean): Side {
  const kept: number[] = [];
  for (let i = 0; i < side.indices.length; i++) if (keep(i)) kept.push(i);
  if (kept.length === side.indices.length) return side;
  const indices = new Int32Array(kept.length);
  const counts = new Float64Array(kept.length);
  for (let i = 0; i < kept.length; i++) {
    indices[i] = side.indices[kept[i] as number] as number;
    counts[i] = side.counts[kept[i] as number] as number;
  }
  return { indices, counts };
}

/** Drops empty buckets, except that up to emptyMax of them are written out where they join two others. */
export function compactSide(side: Side, emptyMax: number): Side {
  const populated = filterSide(side, (i) => side.counts[i] !== 0);
  if (emptyMax === 0 || populated.indices.length === 0) return populated;
  const indices: number[] = [];
  const counts: number[] = [];
  for (let i = 0; i < populated.indices.length; i++) {
    const index = populated.indices[i] as number;
    const next = i === 0 ? index : (populated.indices[i - 1] as number) + 1;
    const gap = index - next;
    if (gap <= emptyMax && indices.length + gap <= filledMax) {
      for (let empty = next; empty < index; empty++) {
        indices.push(empty);
        counts.push(0);
      }
    }
    indices.push(index);
    counts.push(populated.counts[i] as number);
  }
  return { indices: Int32Array.from(indices), counts: Float64Array.from(counts) };
}

/** Running sums: integer histograms are stored as differences between neighbouring buckets. */
export function countsFromDeltas(deltas: ArrayLike<number>): Float64Array {
  const counts = new Float64Array(deltas.length);
  let count = 0;
  for (let i = 0; i < deltas.length; i++) {
    count += deltas[i] as number;
    counts[i] = count;
  }
  return counts;
}
