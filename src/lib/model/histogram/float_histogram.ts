/**
 * A native histogram sample (Prometheus native histogram specification): exponential or custom buckets, counts
 * held as floats whether they came as integers or not. Immutable. Decoders and API results use it; storage and arithmetic
 * use `HistogramRow`.
 */
import { HistogramError } from '../errors.ts';
import { exponentialSchemaMax, isCustomSchema, isExponentialSchema } from './bounds.ts';
import { allBuckets, negativeBuckets, positiveBuckets, zeroBucket } from './buckets.ts';
import { type Bucket, CounterResetHint, type HistogramFields, type Span } from './fields.ts';
import { BucketLayout, fillCells, HistogramCell } from './layout.ts';
import { histogramNotation, histogramText } from './print.ts';
import { rescaled } from './reconcile.ts';
import { compactSide, type SpannedBuckets, sideOf, spanned } from './spans.ts';
import { validateHistogram } from './validate.ts';

const noSpans: readonly Span[] = [];
const noBuckets = new Float64Array(0);

export class FloatHistogram implements HistogramFields {
  readonly schema: number;
  readonly zeroThreshold: number;
  readonly zeroCount: number;
  readonly count: number;
  readonly sum: number;
  readonly positiveSpans: readonly Span[];
  readonly positiveBuckets: Float64Array;
  readonly negativeSpans: readonly Span[];
  readonly negativeBuckets: Float64Array;
  readonly customValues: Float64Array;
  readonly counterResetHint: CounterResetHint;
  readonly isInteger: boolean;
  readonly isStale: boolean;

  /** Takes the fields as they are, unchecked (see validate); what is left out is zero or empty. Arrays are kept, not copied. */
  constructor(fields: Partial<HistogramFields>) {
    this.schema = fields.schema ?? 0;
    this.zeroThreshold = fields.zeroThreshold ?? 0;
    this.zeroCount = fields.zeroCount ?? 0;
    this.count = fields.count ?? 0;
    this.sum = fields.sum ?? 0;
    this.positiveSpans = fields.positiveSpans ?? noSpans;
    this.positiveBuckets = fields.positiveBuckets ?? noBuckets;
    this.negativeSpans = fields.negativeSpans ?? noSpans;
    this.negativeBuckets = fields.negativeBuckets ?? noBuckets;
    this.customValues = fields.customValues ?? noBuckets;
    this.counterResetHint = fields.counterResetHint ?? CounterResetHint.Unknown;
    this.isInteger = fields.isInteger ?? false;
    this.isStale = fields.isStale ?? false;
  }

  /** The staleness marker among histogram samples: a histogram without content whose sum is the marker NaN. */
  static readonly stale: FloatHistogram = new FloatHistogram({ sum: Number.NaN, isStale: true });

  get usesCustomBuckets(): boolean {
    return isCustomSchema(this.schema);
  }

  /** Without empty buckets, except up to emptyMax of them in a row between two populated ones. */
  compact(emptyMax = 0): FloatHistogram {
    const positive = compactSpanned(this.positiveSpans, this.positiveBuckets, emptyMax);
    const negative = compactSpanned(this.negativeSpans, this.negativeBuckets, emptyMax);
    return new FloatHistogram({
      ...this,
      positiveSpans: positive.spans,
      positiveBuckets: positive.buckets,
      negativeSpans: negative.spans,
      negativeBuckets: negative.buckets,
    });
  }

  /** At a lower exponential schema. Throws HistogramError for custom buckets and for a schema that is not lower. */
  reduceResolution(schema: number): FloatHistogram {
    if (this.usesCustomBuckets || isCustomSchema(schema) || !(schema < this.schema))
      throw new HistogramError(
        'histogram_resolution',
        `cannot reduce resolution from schema ${this.schema} to ${schema}`,
      );
    const own = BucketLayout.of(this);
    const counts = { layout: own, cells: fillCells(new Float64Array(own.width), this), offset: 0 };
    const { layout, cells } = rescaled(counts, { ...this, schema }, () => true);
    const negativeAt = HistogramCell.Buckets + layout.positiveCount;
    return new FloatHistogram({
      ...this,
      schema,
      positiveSpans: layout.positiveSpans,
      positiveBuckets: cells.subarray(HistogramCell.Buckets, negativeAt),
      negativeSpans: layout.negativeSpans,
      negativeBuckets: cells.subarray(negativeAt),
    });
  }

  withHint(counterResetHint: CounterResetHint): FloatHistogram {
    return counterResetHint === this.counterResetHint
      ? this
      : new FloatHistogram({ ...this, counterResetHint });
  }

  /** Throws HistogramError naming what contradicts what. */
  validate(): void {
    validateHistogram(this);
  }

  /** Ascending; see buckets.ts for what happens at the zero bucket. */
  allBuckets(): Bucket[] {
    return allBuckets(this);
  }

  /** From the one next to zero upwards. */
  positiveBucketList(): Bucket[] {
    return positiveBuckets(this);
  }

  /** From the one next to zero downwards. */
  negativeBucketList(): Bucket[] {
    return negativeBuckets(this);
  }

  zeroBucket(): Bucket {
    return zeroBucket(this);
  }

  /** `{count:5, sum:18.4, [-0.001,0.001]:2, (0.5,1]:3}`. */
  toString(): string {
    return histogramText(this);
  }

  /** `{{schema:1 count:4 sum:3 buckets:[1 0 3]}}`, as in unit test files. */
  toNotation(): string {
    return histogramNotation(this);
  }
}

/**
 * What a source sent, at a resolution that is supported: one with a reserved schema, which is finer, is read at the finest
 * there is, as Prometheus does. Throws HistogramError when it contradicts itself.
 */
export function soundHistogram(fields: Partial<HistogramFields>): FloatHistogram {
  const given = new FloatHistogram(fields);
  const schema = supportedSchema(given.schema) ?? given.schema;
  const isReserved = schema !== given.schema;
  const checked = isReserved ? new FloatHistogram({ ...fields, schema }) : given;
  checked.validate();
  return isReserved ? given.reduceResolution(schema) : checked;
}

/**
 * Schemas up to 52 are reserved: a source may send one, and it is read at the finest resolution that is supported.
 * Undefined when the schema is not even reserved.
 */
export function supportedSchema(schema: number): number | undefined {
  if (isCustomSchema(schema) || isExponentialSchema(schema)) return schema;
  return Number.isInteger(schema) && schema > exponentialSchemaMax && schema <= 52
    ? exponentialSchemaMax
    : undefined;
}

function compactSpanned(spans: readonly Span[], buckets: Float64Array, emptyMax: number): SpannedBuckets {
  return buckets.length === 0
    ? { spans: noSpans, buckets }
    : spanned(compactSide(sideOf(spans, buckets), emptyMax));
}
