/** Posts remote write requests and retries them as the specification says. */
import { setMaxListeners } from 'node:events';
import type { RemoteWriteConfig } from '../../formats/remote/index.ts';
import {
  backoffMs,
  type Clock,
  delay,
  errorText,
  type Logger,
  snappyCompress,
} from '../../lib/base/index.ts';
import { BodyBeginning, type Reply, retryAfterMs, statusText } from '../../lib/http/index.ts';
import { Endpoint, type EndpointDeps } from '../endpoint.ts';
import type { Counts } from './chunk.ts';
import type { Protocol } from './request_encoder.ts';

/** A response that ends the retries. */
export interface FinalResponse {
  readonly status: number;
  readonly text: string;
  /** From the headers of remote write 2.0. */
  readonly written: Counts | undefined;
}

export interface Attempts {
  /** The body for the next attempt, or undefined when nothing is left to send. */
  body(attempt: number): Uint8Array | undefined;
  onDuration?(seconds: number): void;
  /** This many responses of status 2xx without the headers of 2.0 are retried. */
  readonly unconfirmedMax?: number;
}

const protocolHeaders = {
  1: { 'content-type': 'application/x-protobuf', 'x-prometheus-remote-write-version': '0.1.0' },
  2: {
    'content-type': 'application/x-protobuf;proto=io.prometheus.write.v2.Request',
    'x-prometheus-remote-write-version': '2.0.0',
  },
} as const;

const errorBytesMax = 1024;
const retryAfterMsMax = 10 * 60_000;
const logIntervalMs = 60_000;
const unconfirmedReason = 'the response lacks the X-Prometheus-Remote-Write-Samples-Written header';
/** How AWS refuses credentials or a signature that expired on the way. The next attempt is signed again. */
const expiredText = /ExpiredToken|token included in the request is expired|Signature expired/;

export const isSuccess = ({ status }: FinalResponse): boolean => status >= 200 && status < 300;

/** A receiver of 1.0 that ignores the content type reads a 2.0 request as an empty one, and so may a proxy in between. */
export const isUnconfirmed = (response: FinalResponse): boolean =>
  isSuccess(response) && response.written === undefined;

export const responseError = ({ status, text }: FinalResponse): string =>
  `server returned HTTP status ${statusText(status)}: ${text.trim()}`;

export class WriteClient {
  readonly #config: RemoteWriteConfig;
  readonly #endpoint: Endpoint;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #closed = new AbortController();
  #retrying = 0;
  #loggedMs = Number.NEGATIVE_INFINITY;
  /** Set while any request is being retried. */
  failure: { readonly sinceMs: number; readonly reason: string } | undefined;
  /** The latest attempt got no response. */
  isSilent = false;
  /** Called when requests begin to fail, and when none does any more. */
  onFailureChange: () => void = () => undefined;

  constructor(config: RemoteWriteConfig, deps: EndpointDeps & { readonly log: Logger }) {
    this.#config = config;
    this.#endpoint = new Endpoint(config, deps);
    this.#clock = deps.clock;
    this.#log = deps.log;
    setMaxListeners(0, this.#closed.signal);
  }

  /** Retries without limit. Rejects only when the client is closed. */
  async post(protocol: Protocol, attempts: Attempts): Promise<FinalResponse | undefined> {
    const { minBackoffMs, maxBackoffMs } = this.#config.queueConfig;
    const backoff = { firstMs: Math.max(1, minBackoffMs), maxMs: Math.max(1, maxBackoffMs) };
    let attempt = 0;
    let unconfirmedLeft = attempts.unconfirmedMax ?? 0;
    try {
      for (;;) {
        const body = attempts.body(attempt);
        if (body === undefined) return undefined;
        const startMs = this.#clock.monotonicMs();
        let outcome = await this.#attempt(protocol, body, attempt);
        attempts.onDuration?.((this.#clock.monotonicMs() - startMs) / 1000);
        if (protocol === 2 && this.#config.failedRequestLogging) await this.#logIfFailed(body, outcome);
        if ('status' in outcome) {
          if (!isUnconfirmed(outcome) || unconfirmedLeft-- <= 0) return outcome;
          outcome = { reason: unconfirmedReason };
        }
        if (attempt++ === 0) this.#retrying++;
        this.#noteFailure(outcome.reason);
        const waitMs =
          outcome.retryAfterMs === undefined
            ? backoffMs(backoff, attempt)
            : Math.min(outcome.retryAfterMs, retryAfterMsMax);
        await delay(this.#clock, waitMs, this.#closed.signal);
      }
    } finally {
      if (attempt > 0 && --this.#retrying === 0) {
        this.failure = undefined;
        this.onFailureChange();
      }
    }
  }

  /** One attempt, whose failure holds up no other request. Resolves with undefined if it may be retried. */
  async postOnce(protocol: Protocol, body: Uint8Array, attempt: number): Promise<FinalResponse | undefined> {
    const outcome = await this.#attempt(protocol, body, attempt);
    return 'status' in outcome ? outcome : undefined;
  }

  /** As `OutsideWork.reaches`, with a request without samples. Some receivers take that for malformed. */
  async reaches(signal: AbortSignal): Promise<boolean> {
    const body = snappyCompress(new Uint8Array());
    const { status } = await this.#endpoint.post(body, protocolHeaders[1], () => undefined, signal);
    this.isSilent = false;
    return status < 300 || status === 400 || status === 415;
  }

  close(): void {
    this.#closed.abort();
    this.#endpoint.close();
  }

  async #attempt(
    protocol: Protocol,
    body: Uint8Array,
    attempt: number,
  ): Promise<FinalResponse | { readonly reason: string; readonly retryAfterMs?: number | undefined }> {
    const headers = {
      ...protocolHeaders[protocol],
      ...(attempt > 0 && { 'retry-attempt': String(attempt) }),
    };
    const beginning = new BodyBeginning(errorBytesMax);
    let result: Reply;
    try {
      result = await this.#endpoint.post(body, headers, () => beginning.take, this.#closed.signal);
    } catch (error) {
      this.#closed.signal.throwIfAborted();
      this.isSilent = true;
      return { reason: errorText(error) };
    }
    this.isSilent = false;
    const { status } = result;
    const response = { status, text: beginning.bytes.toString(), written: writtenOf(result) };
    const { queueConfig, sigv4 } = this.#config;
    const isExpired = sigv4 !== undefined && status >= 400 && expiredText.test(response.text);
    const isRetried = status >= 500 || (status === 429 && queueConfig.retryOnHttp429) || isExpired;
    if (!isRetried) return response;
    return { reason: responseError(response), retryAfterMs: retryAfterMs(result, this.#clock.nowMs()) };
  }

  async #logIfFailed(body: Uint8Array, outcome: FinalResponse | { readonly reason: string }): Promise<void> {
    let err = unconfirmedReason;
    if ('reason' in outcome) err = outcome.reason;
    else if (!isSuccess(outcome)) err = responseError(outcome);
    else if (!isUnconfirmed(outcome)) return;
    const { requestJson } = await import('./request_json.ts');
    // The body is decoded only if the log level lets the line through.
    this.#log.debug(
      { req: { toJSON: () => requestJson(body) }, err },
      'Failed to send remote write v2 request',
    );
  }

  #noteFailure(reason: string): void {
    const nowMs = this.#clock.monotonicMs();
    const isNew = this.failure === undefined;
    this.failure = { sinceMs: this.failure?.sinceMs ?? nowMs, reason };
    if (isNew) this.onFailureChange();
    if (nowMs - this.#loggedMs < logIntervalMs) return;
    this.#loggedMs = nowMs;
    this.#log.warn({ err: reason }, 'Failed to send batch, retrying');
  }
}

function writtenOf({ headers }: Reply): Counts | undefined {
  const [samples, histograms, exemplars] = ['samples', 'histograms', 'exemplars'].map(
    (kind) => headers[`x-prometheus-remote-write-${kind}-written`],
  );
  if ((samples ?? histograms ?? exemplars) === undefined) return undefined;
  return {
    samples: Number(samples) || 0,
    histograms: Number(histograms) || 0,
    exemplars: Number(exemplars) || 0,
  };
}
