/** What the control thread asks of a worker for other programs: remote write, OTLP, remote read, federation. */

import type {
  FederateFormat,
  OtlpBody,
  OtlpRules,
  Relabeled,
  WriteRules,
} from '../../formats/remote/index.ts';
import type { PartialResponse, SeriesScope } from '../../lib/model/index.ts';
import type { BlockedQuery } from '../policy/index.ts';

export interface RemoteWriteRequest extends WriteRules {
  /** As it came: a snappy block. */
  readonly body: Uint8Array;
  /** 1: `prometheus.WriteRequest`, 2: `io.prometheus.write.v2.Request`. */
  readonly protocol: 1 | 2;
  /** Whether a sample of value 0 is stored where a series says that it began to count. */
  readonly zeroSamples: boolean;
  readonly typeAndUnitLabels?: boolean;
}

export interface RemoteWriteOutcome {
  readonly status: 204 | 400 | 503;
  readonly message?: string;
  /** Those that were there already count. */
  readonly samplesWritten: number;
  readonly histogramsWritten: number;
  readonly exemplarsWritten: number;
  /** Samples and histograms that were refused for good. */
  readonly refused: number;
  /** OTLP data points that were dropped without failing the request. */
  readonly dropped?: { readonly points: number; readonly reason: string };
  readonly relabeled?: Relabeled;
}

export interface OtlpRequest extends WriteRules {
  readonly body: OtlpBody;
  readonly rules: OtlpRules;
}

export type ExternalLabels = Readonly<Record<string, string>>;

export interface RemoteReadSpec {
  readonly blocked?: readonly BlockedQuery[] | undefined;
  readonly scope?: SeriesScope | undefined;
  /** As it came: a snappy block. */
  readonly body: Uint8Array;
  readonly externalLabels: ExternalLabels;
  /** Samples of one query of an answer in one piece; 0: no limit. */
  readonly samplesMax: number;
  /** About so many bytes of a series in one frame of a streamed answer. */
  readonly frameBytesMax: number;
}

/** A streamed answer is fetched part by part, by the number that its request had. */
export type RemoteReadStart =
  | { readonly type: 'samples'; readonly body: Uint8Array; readonly warning?: string }
  | { readonly type: 'chunks'; readonly warning?: string }
  | {
      readonly type: 'refused';
      readonly status: 400 | 500 | 503;
      readonly message: string;
      readonly isBlocked?: true;
    };

export interface RemoteReadPart {
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

export interface FederateSpec {
  /** Default true. */
  readonly partialResponse?: PartialResponse;
  readonly isTableOld?: boolean;
  readonly otherQuorum?: readonly string[] | undefined;
  readonly scope?: SeriesScope | undefined;
  readonly selectors: readonly string[];
  readonly format: FederateFormat;
  readonly externalLabels: ExternalLabels;
  readonly nowMs: number;
  readonly lookbackMs: number;
}

export type FederateOutcome =
  | { readonly status: 200; readonly body: Uint8Array; readonly warnings: number }
  | { readonly status: 400 | 500 | 503; readonly message: string };
