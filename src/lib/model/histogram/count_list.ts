/** A decoder's list of bucket counts or bounds, whose memory serves one histogram after another. */
import type { Span } from './fields.ts';
import { FloatHistogram } from './float_histogram.ts';
import type { SpannedBuckets } from './spans.ts';

const none = new Float64Array(0);

export class CountList {
  #values = new Float64Array(64);
  length = 0;

  push(value: number): void {
    if (this.length === this.#values.length) {
      const grown = new Float64Array(this.length * 2);
      grown.set(this.#values);
      this.#values = grown;
    }
    this.#values[this.length++] = value;
  }

  /** Integer histograms are sent as differences between neighbouring buckets. */
  pushDelta(delta: number): void {
    this.push(delta + (this.length === 0 ? 0 : (this.#values[this.length - 1] as number)));
  }

  /** Valid until the list changes. */
  view(): Float64Array {
    return this.length === 0 ? none : this.#values.subarray(0, this.length);
  }
}

/** As `FloatHistogram.compact`, for a valid histogram whose counts may be overwritten. */
export function compactInPlace(histogram: FloatHistogram): FloatHistogram {
  const { schema, zeroThreshold, zeroCount, count, sum, customValues, counterResetHint, isInteger } =
    histogram;
  const positive = compactSide(histogram.positiveSpans, histogram.positiveBuckets);
  const negative = compactSide(histogram.negativeSpans, histogram.negativeBuckets);
  return new FloatHistogram({
    schema,
    zeroThreshold,
    zeroCount,
    count,
    sum,
    customValues,
    counterResetHint,
    isInteger,
    positiveSpans: positive.spans,
    positiveBuckets: positive.buckets,
    negativeSpans: negative.spans,
    negativeBuckets: negative.buckets,
  });
}

function compactSide(given: readonly Span[], counts: Float64Array): SpannedBuckets {
  const spans: { offset: number; length: number }[] = [];
  let gap = 0;
  let at = 0;
  let kept = 0;
  for (const { offset, length } of given) {
    gap += offset;
    for (const end = at + length; at < end; at++) {
      if (counts[at] === 0) {
        gap++;
        continue;
      }
      const last = spans.at(-1);
      if (last !== undefined && gap === 0) last.length++;
      else spans.push({ offset: gap, length: 1 });
      counts[kept++] = counts[at] as number;
      gap = 0;
    }
  }
  return { spans, buckets: kept === counts.length ? counts : counts.subarray(0, kept) };
}
