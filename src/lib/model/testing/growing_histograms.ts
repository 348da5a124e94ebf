import type { Random } from '../../base/index.ts';
import { CounterResetHint } from '../histogram/fields.ts';
import { FloatHistogram } from '../histogram/float_histogram.ts';
import { plus } from './histogram_objects.ts';

/**
 * The samples of a counter whose buckets appear over time. Now and then it stands still, lowers its schema, widens its zero
 * bucket, claims to be a gauge or is reset, sometimes with a higher count than before. All counts are multiples of `unit`.
 */
export function growingHistograms(
  random: Random,
  { unit = 1, isCustom = false }: { unit?: number; isCustom?: boolean } = {},
): () => FloatHistogram {
  const rarely = (): boolean => random.below(25) === 0;
  const observed = (count: number): FloatHistogram => {
    const spans = [{ offset: isCustom ? random.below(3) : random.below(16) - 4, length: 2 }];
    const buckets = Float64Array.of(count, 0);
    const scale = isCustom
      ? { schema: -53, customValues: Float64Array.of(1, 2, rarely() ? 3 : 5) }
      : { schema: rarely() ? random.below(2) : 2, zeroThreshold: random.below(60) === 0 ? 1 : 0.001 };
    const side =
      isCustom || random.below(4) > 0
        ? { positiveSpans: spans, positiveBuckets: buckets }
        : { negativeSpans: spans, negativeBuckets: buckets };
    const isZero = !isCustom && (scale.zeroThreshold === 1 || random.below(8) === 0);
    return new FloatHistogram({ count, sum: count * 2, ...scale, ...(isZero ? { zeroCount: count } : side) });
  };
  let total = observed(unit);
  return () => {
    if (random.below(15) === 0) total = observed(random.below(2) * total.count + unit);
    else if (random.below(5) > 0) total = plus(total, observed((1 + random.below(9)) * unit));
    return random.below(100) === 0 ? total.withHint(CounterResetHint.Gauge) : total;
  };
}
