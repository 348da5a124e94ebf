/** OTLP metrics (opentelemetry-proto, metrics/v1) as far as they become series, whether they came as protobuf or JSON. */
import { RemoteRequestError, remoteErrorCodes } from '../errors.ts';

/** Keys and values as text, in the order in which they came. */
export type Attributes = readonly (readonly [key: string, value: string])[];

export const Temporality = { Unspecified: 0, Delta: 1, Cumulative: 2 } as const;

export interface OtlpExemplar {
  readonly timestampMs: number;
  readonly value: number;
  /** Hexadecimal; empty when there is none. */
  readonly traceId: string;
  readonly spanId: string;
  readonly attributes: Attributes;
}

interface PointBase {
  readonly attributes: Attributes;
  readonly timestampMs: number;
  /** Says that the series has ended. */
  readonly isStale: boolean;
}

export interface NumberPoint extends PointBase {
  readonly value: number;
  readonly exemplars: readonly OtlpExemplar[];
}

export interface HistogramPoint extends PointBase {
  readonly count: number;
  /** Undefined: not measured. */
  readonly sum: number | undefined;
  readonly bucketCounts: readonly number[];
  readonly explicitBounds: readonly number[];
  readonly exemplars: readonly OtlpExemplar[];
}

export interface Buckets {
  readonly offset: number;
  readonly counts: readonly number[];
}

export interface ExponentialPoint extends PointBase {
  readonly count: number;
  readonly sum: number | undefined;
  readonly scale: number;
  readonly zeroCount: number;
  readonly positive: Buckets;
  readonly negative: Buckets;
  readonly exemplars: readonly OtlpExemplar[];
}

export interface SummaryPoint extends PointBase {
  readonly count: number;
  readonly sum: number;
  readonly quantiles: readonly { readonly quantile: number; readonly value: number }[];
}

export type OtlpData =
  | { readonly kind: 'gauge'; readonly points: readonly NumberPoint[] }
  | {
      readonly kind: 'sum';
      readonly points: readonly NumberPoint[];
      readonly temporality: number;
      readonly isMonotonic: boolean;
    }
  | { readonly kind: 'histogram'; readonly points: readonly HistogramPoint[]; readonly temporality: number }
  | {
      readonly kind: 'exponential';
      readonly points: readonly ExponentialPoint[];
      readonly temporality: number;
    }
  | { readonly kind: 'summary'; readonly points: readonly SummaryPoint[] };

export interface OtlpMetric {
  readonly name: string;
  readonly description: string;
  readonly unit: string;
  /** Undefined: an unknown data type. */
  readonly data: OtlpData | undefined;
}

export interface OtlpScope {
  readonly name: string;
  readonly version: string;
  readonly schemaUrl: string;
  readonly attributes: Attributes;
  readonly metrics: readonly OtlpMetric[];
}

export interface OtlpResource {
  readonly attributes: Attributes;
  readonly scopes: readonly OtlpScope[];
}

export function malformed(reason: string): RemoteRequestError {
  return new RemoteRequestError(remoteErrorCodes.message, `invalid OTLP request: ${reason}`);
}

/** Limits the nesting of messages; enough for attribute values that nest 64 deep. */
export const messageDepthMax = 202;
/** Data points, exemplars, buckets and attributes of one request together; each is an object or a number in memory. */
const partsMax = 5_000_000;

/** Counts what a request is made of, since few bytes may be many objects. */
export class PartCounter {
  #count = 0;

  /** Throws RemoteRequestError: `request_too_large`. */
  add(): void {
    if (++this.#count <= partsMax) return;
    const message = `the request has more than ${partsMax} data points, attributes and buckets`;
    throw new RemoteRequestError(remoteErrorCodes.tooLarge, message);
  }
}
