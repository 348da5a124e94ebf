/** Rebuilds native histograms from the query API, which gives the bounds of their populated buckets but not their schema. */
import {
  customBucketsSchema,
  exponentialBound,
  exponentialSchemaMax,
  exponentialSchemaMin,
  FloatHistogram,
  type HistogramFields,
  parseFloatText,
  type Span,
} from '../../../../lib/model/index.ts';

export interface JsonHistogram {
  readonly count: string;
  readonly sum: string;
  /** Ascending. The rule is 3 if both bounds belong to the bucket. */
  readonly buckets?: readonly (readonly [rule: number, lower: string, upper: string, count: string])[];
}

interface Bucket {
  readonly lower: number;
  readonly upper: number;
  readonly count: number;
  readonly isZero: boolean;
}

type Layout = Partial<HistogramFields>;

/** The histograms of one series, in order. One without buckets takes the schema of its neighbour. */
export function histogramsOfJson(given: readonly JsonHistogram[]): FloatHistogram[] {
  const lists = given.map(({ buckets = [] }) =>
    buckets.map(([rule, ...texts]): Bucket => {
      const [lower, upper, count] = texts.map(numberOf) as [number, number, number];
      return { lower, upper, count, isZero: rule === 3 && lower === -upper && upper < Infinity };
    }),
  );
  const layouts = exponentialLayouts(lists) ?? customLayouts(lists);
  return given.map(({ count, sum }, i) => {
    const histogram = new FloatHistogram({ ...layouts[i], count: numberOf(count), sum: numberOf(sum) });
    histogram.validate();
    return histogram;
  });
}

function numberOf(text: string): number {
  const value = parseFloatText(text);
  if (value === undefined) throw new Error(`the value ${text} is not a number`);
  return value;
}

/** Undefined if some bounds fit no exponential schema. */
function exponentialLayouts(lists: readonly (readonly Bucket[])[]): Layout[] | undefined {
  const all = lists.flat();
  // An empty zero bucket is not shown, so its threshold is that of the last one that was.
  let threshold = all.find(({ isZero }) => isZero)?.upper ?? 0;
  const first = all.find(({ isZero }) => !isZero);
  let schema = (first && schemaOf([first], threshold, 0)) ?? 0;
  const layouts: Layout[] = [];
  for (const buckets of lists) {
    const zero = buckets.find(({ isZero }) => isZero);
    const others = buckets.filter(({ isZero }) => !isZero);
    threshold = zero?.upper ?? Math.min(threshold, ...others.map(innerBound));
    const found = schemaOf(others, threshold, schema);
    if (found === undefined) return undefined;
    schema = found;
    const side = (some: readonly Bucket[]) => spanned(some, (bucket) => indexOf(outerBound(bucket), found));
    const positive = side(others.filter(({ upper }) => upper > 0));
    const negative = side(others.filter(({ upper }) => upper <= 0).reverse());
    layouts.push({
      schema,
      zeroThreshold: threshold,
      zeroCount: zero?.count ?? 0,
      positiveSpans: positive.spans,
      positiveBuckets: positive.counts,
      negativeSpans: negative.spans,
      negativeBuckets: negative.counts,
    });
  }
  return layouts;
}

const innerBound = ({ lower, upper }: Bucket): number => Math.min(Math.abs(lower), Math.abs(upper));
const outerBound = ({ lower, upper }: Bucket): number => Math.max(Math.abs(lower), Math.abs(upper));

function indexOf(bound: number, schema: number): number {
  // The bucket of the infinities follows the one that ends at the largest double.
  return bound === Infinity ? 1024 * 2 ** schema + 1 : Math.round(Math.log2(bound) * 2 ** schema);
}

/** Tries `likely` first. A bucket that reaches into the zero bucket is shown as starting at the threshold. */
function schemaOf(buckets: readonly Bucket[], threshold: number, likely: number): number | undefined {
  const fits = (schema: number): boolean =>
    buckets.every((bucket) => {
      const index = indexOf(outerBound(bucket), schema);
      return (
        bucket.lower * bucket.upper >= 0 &&
        Number.isFinite(index) &&
        exponentialBound(index, schema) === outerBound(bucket) &&
        Math.max(exponentialBound(index - 1, schema), threshold) === innerBound(bucket)
      );
    });
  if (fits(likely)) return likely;
  for (let schema = exponentialSchemaMax; schema >= exponentialSchemaMin; schema--)
    if (fits(schema)) return schema;
  return undefined;
}

/** All histograms get the bounds that any of them shows, so that `rate` sees one layout. */
function customLayouts(lists: readonly (readonly Bucket[])[]): Layout[] {
  const bounds = new Set(lists.flat().flatMap(({ lower, upper }) => [lower, upper]));
  const customValues = Float64Array.from(bounds).filter(Number.isFinite).sort();
  const indexOfBucket = ({ upper }: Bucket): number =>
    upper === Infinity ? customValues.length : customValues.indexOf(upper);
  return lists.map((buckets) => {
    const { spans, counts } = spanned(buckets, indexOfBucket);
    return { schema: customBucketsSchema, customValues, positiveSpans: spans, positiveBuckets: counts };
  });
}

function spanned(
  buckets: readonly Bucket[],
  indexOfBucket: (bucket: Bucket) => number,
): { spans: Span[]; counts: Float64Array } {
  const spans: { offset: number; length: number }[] = [];
  let next = 0;
  for (const index of buckets.map(indexOfBucket)) {
    const last = spans.at(-1);
    if (last !== undefined && index === next) last.length++;
    else spans.push({ offset: index - next, length: 1 });
    next = index + 1;
  }
  return { spans, counts: Float64Array.from(buckets, ({ count }) => count) };
}
