/**
 * The interface between an exposition parser and its caller. It is designed for the steady state, in which a target
 * exposes the same series in the same order at every scrape: the sink recognises series by their bytes, so a known
 * series costs a comparison and no string.
 */
import type { FloatHistogram } from '../../../lib/model/index.ts';

export type MetadataKind = 'help' | 'type' | 'unit';

/** A HELP, TYPE or UNIT line by offsets into the body. */
export interface MetadataLine {
  readonly start: number;
  readonly nameStart: number;
  readonly nameEnd: number;
  /** Still escaped. */
  readonly textStart: number;
  /** The offset of the line feed, which also ends the text. */
  readonly end: number;
}

/** The positions of a sample's numbers in their array. */
export const SampleNumber = {
  value: 0,
  /** Milliseconds; NaN when the exposition gives no time. */
  timestampMs: 1,
  /** The start time of a cumulative value, in milliseconds; 0 if unknown. */
  startTimeMs: 2,
  count: 3,
} as const;

/** Optional parser features. */
export interface ExpositionOptions {
  /** `__type__` and `__unit__` become labels of each series (feature type-and-unit-labels). */
  readonly typeAndUnitLabels: boolean;
  /** Read `_created` lines as start times instead of as separate series. */
  readonly startTimes: boolean;
  /** Also emit the classic series of a native histogram. */
  readonly classicHistograms: boolean;
  /** If false, every histogram is read as a classic one. */
  readonly nativeHistograms: boolean;
}

export const plainExposition: ExpositionOptions = {
  typeAndUnitLabels: false,
  startTimes: false,
  classicHistograms: false,
  nativeHistograms: true,
};

/** A histogram that is built on demand. */
export interface HistogramSource {
  /** Call it once. The counts are valid until the parser continues. Throws HistogramError if the histogram is inconsistent. */
  build(): FloatHistogram;
}

/** ExpositionSink.text alone. */
export type TextSource = Pick<ExpositionSink, 'text'>;

export interface ExpositionSink {
  /**
   * Guesses the series at `at`: when the bytes there are those of the series that is most likely next, returns
   * the offset after them and sets `expectedId`; otherwise -1.
   */
  expectedEnd(body: Uint8Array, at: number): number;
  readonly expectedId: number;
  /** The id of the series written as `body[start, end)`, or -1 when these bytes are new. */
  find(body: Uint8Array, start: number, end: number): number;
  /**
   * Introduces the series written as `body[start, end)`. `pairs` is name, value, name, value...; the metric
   * name comes first as `__name__`; empty values are kept. May throw to fail the whole exposition.
   */
  define(body: Uint8Array, start: number, end: number, pairs: readonly string[]): number;
  /** Decodes a label name or value; undefined when it is not UTF-8. Lets the sink share strings. */
  text(body: Uint8Array, start: number, end: number): string | undefined;
  /**
   * One sample of the series `id`. `numbers` is indexed by SampleNumber. It is a reused array, because V8 would
   * allocate floats that are passed as arguments.
   */
  sample(id: number, numbers: Float64Array): void;
  /** One native histogram of the series `id`; the value in `numbers` is unused. */
  histogram(id: number, source: HistogramSource, numbers: Float64Array): void;
  /** One exemplar of the previous sample: its labels as name, value, name, value...; the time is NaN when none is given. */
  exemplar(pairs: readonly string[], value: number, timestampMs: number): void;
  /**
   * Predicts the metadata line at `at`. If the bytes there equal the most likely next line, records it, sets
   * `toldType` and returns the offset of its line feed; otherwise -1.
   */
  toldEnd(body: Uint8Array, at: number): number;
  /** The type that the line declared; empty if it was not a TYPE line. */
  readonly toldType: string;
  metadata(kind: MetadataKind, body: Uint8Array, line: MetadataLine): void;
}

/** An exposition that is read piece by piece. */
export interface ExpositionReader {
  /**
   * Passes the entries that start in the next `bytes` bytes to the sink, and returns false at the end of the body. Throws
   * ExpositionError, or the error of `sink.define`; the caller must then discard everything that the sink received.
   */
  read(bytes: number): boolean;
}
