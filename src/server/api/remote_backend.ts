/** What remote write, OTLP, remote read and federation need from a node. */
import type { Permit } from './access.ts';

export interface WriteResponse {
  /** 204: all stored. 400: some samples refused permanently. 503: retry later. */
  readonly status: 204 | 400 | 503;
  readonly message?: string;
  /** The cause of the 503 is the load. */
  readonly isOverloaded?: true;
  /** The sender should connect anew, which gives a load balancer the chance to choose another node. */
  readonly closesConnection?: true;
  readonly samplesWritten: number;
  readonly histogramsWritten: number;
  readonly exemplarsWritten: number;
  /** OTLP data points that were dropped without failing the request. */
  readonly dropped?: { readonly points: number; readonly reason: string };
}

/** 1: `prometheus.WriteRequest`, 2: `io.prometheus.write.v2.Request`. */
export type WriteProtocol = 1 | 2;

export interface OtlpBody {
  readonly bytes: Uint8Array;
  readonly isGzip: boolean;
  readonly isJson: boolean;
}

export type ReadResponse =
  /** A snappy block. */
  | { readonly type: 'samples'; readonly body: Uint8Array; readonly warning?: string }
  /** Frames, several per piece. They are produced on demand, and no more once the consumer is gone. */
  | { readonly type: 'chunks'; readonly pieces: AsyncIterable<Uint8Array>; readonly warning?: string }
  | { readonly type: 'refused'; readonly status: 400 | 500 | 503; readonly message: string };

export type FederateResponse =
  | { readonly status: 200; readonly body: Uint8Array; readonly contentType: string }
  | { readonly status: 400 | 500 | 503; readonly message: string };

/** The client of a request, as the entrances know it. */
export interface Sender {
  /** Sources share an entrance by cost. */
  readonly source: string;
  /** The user, tenant or address, for the status. */
  readonly name: string;
  /** How much longer the request may wait before it is refused. */
  readonly waitMaxMs: number;
}

export interface RemoteBackend {
  /** The snappy-compressed body as received. */
  write(
    body: Uint8Array,
    protocol: WriteProtocol,
    signal: AbortSignal,
    permit: Permit,
    sender?: Sender,
  ): Promise<WriteResponse>;
  otlp(body: OtlpBody, signal: AbortSignal, permit: Permit, sender?: Sender): Promise<WriteResponse>;
  /** The snappy-compressed body as received. */
  read(body: Uint8Array, signal: AbortSignal, permit: Permit, client?: string): Promise<ReadResponse>;
  readonly hasWaitingReads?: boolean;
  /** `accept`: the header. */
  federate(
    selectors: readonly string[],
    accept: string,
    options: Permit & { readonly partialResponse?: boolean },
    signal: AbortSignal,
  ): Promise<FederateResponse>;
}
