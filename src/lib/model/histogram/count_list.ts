/** A decoder's list of bucket counts or bounds, whose memory serves one histogram after another. */

import type { ProtobufCursor } from '../../base/index.ts';
import type { Span } from './fields.ts';
import { FloatHistogram } from './float_histogram.ts';
import type { SpannedBuckets } from './spans.ts';

const none = new Float64Array(0);

export class CountList {
  #values = none;
  length = 0;

  /**
   * Reads zigzag varints while the cursor is before `listEnd`: the differences between neighbouring buckets. None may
   * reach beyond `end`. Stops after the first that exceeds `lengthMax`.
   */
  readDeltas(cursor: ProtobufCursor, listEnd: number, end: number, lengthMax: number): void {
    const { bytes } = cursor;
    let { at } = cursor;
    let { length } = this;
    const values = this.#reserve(Math.min(lengthMax + 1, length + listEnd - at));
    let count = length === 0 ? 0 : (values[length - 1] as number);
    while (at < listEnd && length <= lengthMax) {
      const pair = at + 1 < end ? (bytes[at] as number) | ((bytes[at + 1] as number) << 8) : 0x8080;
      if ((pair & 0x8080) === 0x8080) {
        cursor.at = at;
        count += cursor.signed(end);
        at = cursor.at;
      } else {
        // One or two bytes, without a branch that would be unpredictable.
        const more = (pair >> 7) & 1;
        const coded = (pair & 0x7f) | ((pair >> 1) & 0x3f80 & -more);
        count += (coded >> 1) ^ -(coded & 1);
        at += 1 + more;
      }
      values[length++] = count;
    }
    cursor.at = at;
    this.length = length;
  }

  /** As `readDeltas`, for doubles. */
  readFloats(cursor: ProtobufCursor, listEnd: number, end: number, lengthMax: number): void {
    while (cursor.at < listEnd && this.length <= lengthMax) this.push(cursor.float(end));
  }

  push(value: number): void {
    this.#reserve(this.length + 1)[this.length++] = value;
  }

  at(index: number): number {
    return this.#values[index] as number;
  }

  #reserve(length: number): Float64Array {
    if (length > this.#values.length) {
      const grown = new Float64Array(Math.max(length, this.#values.length * 2));
      grown.set(this.#values);
      this.#values = grown;
    }
    return this.#values;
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
