/** The parts of OTLP metrics (opentelemetry-proto, metrics/v1) that name series, and the limits of a request. */
import { InputBudget } from '../../../lib/base/index.ts';
import { RemoteRequestError, remoteErrorCodes } from '../errors.ts';

/** Keys and values as text, in the order in which they came. */
export type Attributes = readonly (readonly [key: string, value: string])[];

export const Temporality = { Unspecified: 0, Delta: 1, Cumulative: 2 } as const;

export type MetricKind = 'gauge' | 'sum' | 'histogram' | 'exponentialHistogram' | 'summary';

export interface OtlpMetric {
  readonly name: string;
  readonly description: string;
  readonly unit: string;
  /** Undefined: an unknown data type. */
  readonly kind: MetricKind | undefined;
  /** Cumulative for the kinds that have none. */
  readonly temporality: number;
  /** Only a sum can be. */
  readonly isMonotonic: boolean;
}

export interface OtlpScope {
  readonly name: string;
  readonly version: string;
  readonly schemaUrl: string;
  readonly attributes: Attributes;
}

export function malformed(reason: string): RemoteRequestError {
  return new RemoteRequestError(remoteErrorCodes.message, `invalid OTLP request: ${reason}`);
}

/** Limits the nesting of messages; enough for attribute values that nest 64 deep. */
export const messageDepthMax = 202;
/** Data points, exemplars, buckets and attributes of one request together; each is an object or a number in memory. */
const partsMax = 5_000_000;
/** A part's place in a list of offsets or counts. */
const partBytes = 24;
const partsPerLot = 5_000;

/** Counts what a request is made of, since few bytes may be many objects. */
export class PartCounter {
  readonly #budget = new InputBudget('the request');
  #count = 0;
  #granted = 0;

  /** Throws InputLimitError, and RemoteRequestError: `request_too_large`. */
  add(): void {
    if (++this.#count > this.#granted) this.#grant();
  }

  #grant(): void {
    this.#budget.take(partsPerLot * partBytes);
    this.#granted += partsPerLot;
    if (this.#count <= partsMax) return;
    const message = `the request has more than ${partsMax} data points, attributes and buckets`;
    throw new RemoteRequestError(remoteErrorCodes.tooLarge, message);
  }
}
