/**
 * Gets one batch to the receiver and counts the outcome. Prometheus rolls back a whole 1.0 request at its first
 * out-of-order sample, so a batch that it refuses is sent again in a form that saves the other samples.
 */

import type { RemoteWriteConfig } from '../../formats/remote/index.ts';
import type { Clock, Logger } from '../../lib/base/index.ts';
import { type Counts, noCounts, type Segment } from './chunk.ts';
import type { QueueMetrics } from './metrics.ts';
import { type ListHeartbeats, RefusedBatch } from './refused_batch.ts';
import {
  type Describe,
  type EncodedRequest,
  type Keep,
  type Protocol,
  RequestEncoder,
} from './request_encoder.ts';
import {
  type FinalResponse,
  isSuccess,
  isUnconfirmed,
  responseError,
  type WriteClient,
} from './write_client.ts';

interface Deps {
  readonly client: WriteClient;
  readonly metrics: QueueMetrics;
  readonly describe: Describe;
  readonly heartbeats: ListHeartbeats;
  readonly clock: Clock;
  readonly log: Logger;
}

interface ExchangeOptions {
  readonly keep?: Keep;
  readonly describe?: Describe;
  readonly unconfirmedMax?: number;
}

interface Exchange {
  readonly protocol: Protocol;
  readonly request: EncodedRequest;
  readonly response: FinalResponse;
}

/** Prometheus' exact words. Receivers that keep the valid samples of a request use others. */
const rollbackText =
  /^((out of order sample|out of bounds(: timestamp is too far in the future)?|too old sample)\s*$|duplicate sample for timestamp(?!:))/;
const logIntervalMs = 10_000;
/** After a fallback to 1.0, 2.0 is tried again this often: the receiver may have been upgraded, or only been faulty. */
const version2RetryMs = 10 * 60_000;
/** With the default backoff these take about 20 s. */
const unconfirmedMax = 10;
/** Halving down to single samples takes two requests for each repeat. For a whole head, it would hold up new samples for hours. */
const singlyMsMax = 5 * 60_000;
/** A refusal after this long without one belongs to another run of repeats. */
const repeatsEndMs = 60_000;
const unsortedText =
  '; there are too many repeats to send them singly, so new samples among them may be lost. Enable remote write 2.0 or an out-of-order window on the receiver';

const total = ({ samples, histograms, exemplars }: Counts): number => samples + histograms + exemplars;

const minus = (a: Counts, b: Counts): Counts => ({
  samples: Math.max(0, a.samples - b.samples),
  histograms: Math.max(0, a.histograms - b.histograms),
  exemplars: Math.max(0, a.exemplars - b.exemplars),
});

const isRollback = ({ status, text }: FinalResponse): boolean => status === 400 && rollbackText.test(text);

/** A receiver should refuse a version that it does not know with 415, but some use 400. */
const mayRefuseVersion = (response: FinalResponse): boolean =>
  response.status === 415 || (response.status === 400 && !isRollback(response));

export class Delivery {
  readonly #config: RemoteWriteConfig;
  readonly #deps: Deps;
  readonly encoder: RequestEncoder = new RequestEncoder();
  /** The version that the receiver last accepted, or else the configured one. */
  protocol: Protocol;
  #version2RetryAtMs = Number.NEGATIVE_INFINITY;
  #mayTakeVersion2 = true;
  #hasTakenVersion2 = false;
  /** The receiver refuses 1.0 and does not confirm 2.0, so its status is all there is to go by. */
  #neverConfirms = false;
  /** The last time that the receiver refused data for good. */
  refusal: { readonly atMs: number; readonly reason: string } | undefined;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #halvedMs = Number.NEGATIVE_INFINITY;
  #repeatsSinceMs = 0;

  constructor(config: RemoteWriteConfig, deps: Deps) {
    this.#config = config;
    this.#deps = deps;
    this.protocol = config.protobufMessage === 'prometheus.WriteRequest' ? 1 : 2;
  }

  /** Resolves when every entry is accepted, refused for good, or too old. Rejects only when the client is closed. */
  async deliver(segments: readonly Segment[]): Promise<void> {
    const { metrics } = this.#deps;
    const exchange =
      this.#config.protobufMessage === 'prometheus.WriteRequest'
        ? await this.#exchange(1, segments)
        : await this.#negotiate(segments);
    if (this.#config.queueConfig.sampleAgeLimitMs > 0) {
      const all = noCounts();
      for (const { chunk, from, to } of segments) if (!chunk.isAbandoned) chunk.tally(all, from, to);
      metrics.dropped('too_old', minus(all, exchange?.request.counts ?? noCounts()));
    }
    if (exchange === undefined) return;
    if (exchange.protocol === 1 && isRollback(exchange.response)) await this.#salvage(segments, exchange);
    else this.#settle(exchange);
  }

  /** For a destination that is configured for 2.0. A batch is given up only when both versions have been refused. */
  async #negotiate(segments: readonly Segment[]): Promise<Exchange | undefined> {
    const { clock } = this.#deps;
    let version1: Exchange | undefined;
    if (this.protocol === 1 && clock.monotonicMs() < this.#version2RetryAtMs) {
      version1 = await this.#exchange(1, segments);
      if (version1 === undefined || !mayRefuseVersion(version1.response)) return version1;
    } else {
      const version2 = await this.#sendVersion2(segments, this.#hasTakenVersion2);
      if (version2 === undefined || !this.#mayLackVersion2(version2.response)) return version2;
      version1 = await this.#exchange(1, segments);
      if (version1 === undefined) return undefined;
      if (isSuccess(version1.response) || isRollback(version1.response)) this.#fallBack();
      if (!mayRefuseVersion(version1.response)) return version1;
    }
    const lacksVersion1 = version1.response.status === 415;
    const version2 = await this.#sendVersion2(segments, lacksVersion1);
    if (version2 === undefined || version2.response.written !== undefined) return version2;
    if (!lacksVersion1 || !isUnconfirmed(version2.response)) return version1;
    this.#deps.log.warn('The receiver takes only remote write 2.0, but does not report what it has written');
    [this.protocol, this.#neverConfirms] = [2, true];
    return version2;
  }

  /** `isExpected`: the receiver is known to take 2.0, so a response that confirms nothing is retried for a while. */
  async #sendVersion2(segments: readonly Segment[], isExpected: boolean): Promise<Exchange | undefined> {
    const options = { describe: this.#deps.describe, unconfirmedMax: isExpected ? unconfirmedMax : 0 };
    const exchange = await this.#exchange(2, segments, options);
    if (exchange === undefined) return undefined;
    const { response } = exchange;
    if (response.written !== undefined && response.status !== 415)
      [this.protocol, this.#hasTakenVersion2, this.#neverConfirms] = [2, true, false];
    else if (isUnconfirmed(response)) this.#hasTakenVersion2 = false;
    return exchange;
  }

  #mayLackVersion2(response: FinalResponse): boolean {
    if (isUnconfirmed(response)) return !this.#neverConfirms;
    return response.status === 415 || (response.status === 400 && !this.#hasTakenVersion2);
  }

  #fallBack(): void {
    if (this.protocol === 2)
      this.#deps.log.warn('The receiver does not support remote write 2.0; sending 1.0 instead');
    this.protocol = 1;
    this.#version2RetryAtMs = this.#deps.clock.monotonicMs() + version2RetryMs;
    this.#mayTakeVersion2 = false;
    this.#hasTakenVersion2 = false;
  }

  /** With 2.0, Prometheus keeps every valid sample of a request. */
  async #salvage(segments: readonly Segment[], refused: Exchange): Promise<void> {
    if (this.#mayTakeVersion2) {
      const exchange = await this.#exchange(2, segments);
      if (exchange === undefined) return;
      if (exchange.response.written !== undefined && exchange.response.status !== 415) {
        this.#settle(exchange);
        return;
      }
      this.#mayTakeVersion2 = false;
    }
    const { clock, heartbeats } = this.#deps;
    if (clock.monotonicMs() - this.#halvedMs > repeatsEndMs) this.#repeatsSinceMs = clock.monotonicMs();
    const batch = new RefusedBatch(segments, heartbeats());
    const split = async (from: number, to: number, known?: Exchange): Promise<void> => {
      const exchange = known ?? (await this.#exchange(1, segments, { keep: batch.keep(from, to) }));
      if (exchange === undefined) return;
      this.#halvedMs = clock.monotonicMs();
      if (to - from === 1 || !isRollback(exchange.response)) return this.#settle(exchange);
      const boundary = batch.boundary(from, to);
      if (boundary === undefined) {
        // "out of bounds" depends on the timestamp alone.
        if (batch.isScraped(from) || exchange.response.text.startsWith('out of bounds'))
          return this.#settle(exchange);
        if (this.#halvedMs - this.#repeatsSinceMs > singlyMsMax) return this.#settle(exchange, unsortedText);
      }
      const middle = boundary ?? (from + to) >> 1;
      await split(from, middle);
      await split(middle, to);
    };
    await split(0, batch.count, refused);
  }

  async #exchange(
    protocol: Protocol,
    segments: readonly Segment[],
    { keep, describe, unconfirmedMax = 0 }: ExchangeOptions = {},
  ): Promise<Exchange | undefined> {
    const { client, metrics, clock } = this.#deps;
    const { sampleAgeLimitMs } = this.#config.queueConfig;
    let request: EncodedRequest | undefined;
    const body = (attempt: number): Uint8Array | undefined => {
      const oldestMs = clock.nowMs() - sampleAgeLimitMs;
      const isYoung: Keep = (chunk, at) =>
        (chunk.times[at] as number) >= oldestMs && keep?.(chunk, at) !== false;
      if (request === undefined || sampleAgeLimitMs > 0 || segments.some(({ chunk }) => chunk.isAbandoned))
        request = this.encoder.encode(protocol, segments, sampleAgeLimitMs > 0 ? isYoung : keep, describe);
      if (total(request.counts) === 0) return undefined;
      metrics.count('sent', request.counts);
      if (attempt > 0) metrics.count('retried', request.counts);
      return request.body;
    };
    const response = await client.post(protocol, {
      body,
      unconfirmedMax,
      onDuration: metrics.observeDuration,
    });
    if (response === undefined || request === undefined) return undefined;
    metrics.sentBytes(request.body.length);
    return { protocol, request, response };
  }

  #settle({ protocol, request, response }: Exchange, remark = ''): void {
    const { metrics, clock, log } = this.#deps;
    const fallback = isSuccess(response) ? request.counts : noCounts();
    const failed = minus(request.counts, (protocol === 2 ? response.written : undefined) ?? fallback);
    metrics.highestSentMs = Math.max(metrics.highestSentMs, request.newestMs);
    metrics.count('failed', failed);
    // Receivers without exemplar storage ignore exemplars, which is no reason for alarm.
    if (isSuccess(response) && failed.samples + failed.histograms === 0) return;
    const atMs = clock.monotonicMs();
    const reason = isSuccess(response)
      ? 'the receiver wrote fewer samples than were sent'
      : responseError(response) + remark;
    this.refusal = { atMs, reason };
    if (atMs - this.#loggedMs < logIntervalMs) return;
    this.#loggedMs = atMs;
    log.error({ ...failed, err: reason }, 'The remote write receiver refused samples; they are not retried');
  }
}
