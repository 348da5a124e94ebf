import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../../lib/base/index.ts';
import { customBucketsSchema, FloatHistogram, formatFloat } from '../../../../lib/model/index.ts';
import { histogramsOfJson, type JsonHistogram } from './json_histograms.ts';

/** As the query API shows it. */
function shown(histogram: FloatHistogram): JsonHistogram {
  const buckets = histogram
    .allBuckets()
    .filter(({ count }) => count !== 0)
    .map(({ lower, upper, count, lowerInclusive, upperInclusive }) => {
      const rule = lowerInclusive ? (upperInclusive ? 3 : 1) : 0;
      return [rule, formatFloat(lower), formatFloat(upper), formatFloat(count)] as const;
    });
  return { count: formatFloat(histogram.count), sum: formatFloat(histogram.sum), buckets };
}

test('a rebuilt histogram has the buckets that the API showed, and its schema', () => {
  const random = seededRandom(1);
  const side = (offset: number) => [
    { offset, length: 2 },
    { offset: random.below(3), length: 2 },
  ];
  const counts = () => Float64Array.from({ length: 4 }, (_, i) => (i === 3 ? 1 : random.below(3)));
  for (let round = 0; round < 500; round++) {
    const isCustom = round % 5 === 0;
    const layout = isCustom
      ? {
          schema: customBucketsSchema,
          customValues: Float64Array.of(-1.5, 0.1, 0.3, 1.1, 7, 30),
          positiveSpans: side(random.below(2)),
        }
      : {
          schema: random.below(13) - 4,
          zeroThreshold: 2 ** -128,
          zeroCount: random.below(2),
          positiveSpans: side(random.below(20) - 5),
          negativeSpans: side(random.below(20) - 5),
          negativeBuckets: counts(),
        };
    const histogram = new FloatHistogram({ ...layout, positiveBuckets: counts(), count: 20, sum: 1.5 });
    const [rebuilt] = histogramsOfJson([shown(histogram)]) as [FloatHistogram];
    assert.deepEqual(shown(rebuilt), shown(histogram));
    assert.equal(rebuilt.schema, histogram.schema);
  }
});
