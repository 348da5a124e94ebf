/** A way to read raw samples from a server over HTTP. */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import type { Labels, Matcher, SeriesColumns } from '../../../../lib/model/index.ts';
import type { EncodedChunk } from '../series_sorter.ts';

/** Takes samples in any order. It may be given the same samples again, and samples outside the requested range. */
export interface SeriesSink {
  /** The response to this request of the read begins. It replaces an earlier one, which had failed. */
  begin?(request: number): void;
  chunks(labels: Labels, chunks: readonly EncodedChunk[]): void;
  columns(series: SeriesColumns): void;
}

export interface Selection {
  readonly matchers: readonly Matcher[];
  readonly range: TimeRange;
  /** As in `SourceRequest`. */
  readonly isDivisible: boolean;
}

export interface Protocol {
  /** For example "remote read". */
  readonly name: string;
  /** How many samples one request should ask for. It is far less where the server builds its response in memory. */
  readonly requestSamples: number;
  /** Whether the server can store series without a metric name. */
  readonly hasNamelessSeries?: boolean;
  /** Rejects with SourceError unless the sink has been given every selected sample. */
  read(selection: Selection, sink: SeriesSink, signal: AbortSignal): Promise<void>;
}

export const formHeaders = { 'content-type': 'application/x-www-form-urlencoded' } as const;

/** Thanos and VictoriaMetrics then fail a request rather than leave out a store that is down. Other servers ignore them. */
export const wholeResultParameters = { partial_response: 'false', deny_partial_response: '1' } as const;

export const selectorOf = (matchers: readonly Matcher[]): string => `{${matchers.join(',')}}`;

export const lengthOf = ({ minMs, maxMs }: TimeRange): number => maxMs + 1 - minMs;

export const secondsOf = (timeMs: number): string => (timeMs / 1000).toFixed(3);
