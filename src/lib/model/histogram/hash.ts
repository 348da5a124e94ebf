/** Hashes a histogram's contents. Replicas compare the hash and blocks store it, so it is part of their formats. */
import { isCustomSchema } from './bounds.ts';
import type { HistogramFields, Span } from './fields.ts';

const number = new Float64Array(1);
const words = new Int32Array(number.buffer);

/** A signed 32-bit word. Empty buckets, the counter reset hint and the integer flag make no difference. */
export function hashHistogram(histogram: HistogramFields): number {
  const { schema, count, sum, zeroCount, isStale } = histogram;
  let state = add(add(add(add(isStale ? 2 : 1, schema), count), sum), zeroCount);
  state = addSide(state, histogram.positiveSpans, histogram.positiveBuckets);
  if (!isCustomSchema(schema))
    return addSide(add(state, histogram.zeroThreshold), histogram.negativeSpans, histogram.negativeBuckets);
  for (const bound of histogram.customValues) state = add(state, bound);
  return state;
}

function addSide(start: number, spans: readonly Span[], buckets: Float64Array): number {
  let state = start;
  let index = 0;
  let position = 0;
  for (const { offset, length } of spans) {
    index += offset;
    for (const end = index + length; index < end; index++) {
      const count = buckets[position++] ?? 0;
      if (count !== 0) state = add(add(state, index), count);
    }
  }
  return state;
}

/** All NaNs count as one value, and so do both zeros. */
function add(state: number, value: number): number {
  if (Number.isNaN(value)) return mix(state, -1);
  number[0] = value + 0;
  return mix(mix(state, words[0] as number), words[1] as number);
}

function mix(state: number, word: number): number {
  const product = Math.imul(state ^ word, 0x9e3779b1);
  const next = Math.imul(product ^ (product >>> 15), 0x85ebca6b);
  return next ^ (next >>> 13);
}
