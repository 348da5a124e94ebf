/**
 * Handles remote write requests in a worker: decodes them, routes the samples to their owners and reports the
 * outcome. One decoder per protocol caches the series of all senders.
 */

import {
  admission,
  type DecodedRemoteWrite,
  RemoteWrite2Decoder,
  RemoteWriteDecoder,
  type RemoteWriteMetrics,
} from '../../formats/remote/index.ts';
import { errorText, FairPool, systemRandom } from '../../lib/base/index.ts';
import { type WriteBatch, withOwnedMetadata } from '../../lib/model/index.ts';
import type { RemoteWriteOutcome, RemoteWriteRequest } from '../shards/index.ts';
import { SampleVerdict } from '../tsdb/index.ts';
import type { IngestOutcome } from './ingest_outcome.ts';
import type { Router } from './router.ts';

/** Bytes of a request, uncompressed. */
const requestBytesMax = 64 * 1024 * 1024;

/** After this many samples are refused by a limit, the sender with the most of them loses its series cache. */
const limitedMax = 20_000;

/** Senders with other tenants or selectors need their own series cache. */
const decodersMax = 128;
/**
 * The share of the worker's memory for all series caches. A sample whose series is not cached costs several
 * times the CPU.
 */
const cacheShare = 0.15;
const cacheBytesMin = 200 * 1024 * 1024;

type Decoder = Pick<RemoteWriteDecoder, 'decode' | 'settled'>;

export class RemoteWrites {
  readonly #router: Pick<Router, 'ingest'>;
  readonly #metrics: RemoteWriteMetrics;
  readonly #hashSeed = systemRandom().below(2 ** 32);
  /** By protocol, tenant and scope. */
  readonly #decoders = new Map<string, Decoder>();
  readonly #consumers = new FairPool<string>();
  readonly #limited = new FairPool<string>();
  readonly #cacheBytes: () => number;

  /** `memoryBytes` is this worker's part of the node's memory limit. */
  constructor(router: Pick<Router, 'ingest'>, metrics: RemoteWriteMetrics, memoryBytes = 0) {
    this.#cacheBytes = () => Math.max(cacheBytesMin, (memoryBytes * cacheShare) / this.#decoders.size);
    this.#router = router;
    this.#metrics = metrics;
  }

  /** Never rejects because of the request's content. */
  async write({ body, ...sender }: RemoteWriteRequest): Promise<RemoteWriteOutcome> {
    const { protocol } = sender;
    const key = JSON.stringify(sender);
    const decoder = this.#decoder(key, sender);
    let decoded: DecodedRemoteWrite;
    try {
      decoded = decoder.decode(body);
    } catch (error) {
      return { status: 400, message: errorText(error), ...nothingWritten };
    }
    const outcome = await this.#router.ingest(withOwnedMetadata(decoded.batch, sender.metadataOwner), {
      isPromised: true,
      hasSenders: sender.replicaLabel !== undefined,
    });
    decoder.settled(decoded.batch, outcome.isHeld === true);
    if (outcome.limited > 0) this.#limited.set(key, key, this.#limited.sizeOf(key) + outcome.limited);
    this.#forget(this.#limited.evictTo(limitedMax));
    let response = remoteWriteOutcome(decoded, outcome);
    const { exemplarsOutOfOrder } = outcome;
    // Only protocol 2 reports exemplars to the sender.
    if (protocol === 2 && response.status === 204 && exemplarsOutOfOrder > 0) {
      response = {
        ...response,
        status: 400,
        message: `out of order exemplar (${exemplarsOutOfOrder} were refused)`,
      };
    }
    const labels = { protocol: String(protocol) };
    this.#metrics.samples.inc(labels, response.samplesWritten + response.histogramsWritten);
    this.#metrics.refused.inc(labels, response.refused);
    this.#metrics.invalidLabels.inc(decoded.rejected);
    return response;
  }

  #forget(keys: readonly string[]): void {
    for (const key of keys)
      for (const index of [this.#decoders, this.#consumers, this.#limited]) index.delete(key);
  }

  #decoder(key: string, sender: Omit<RemoteWriteRequest, 'body'>): Decoder {
    const { protocol, zeroSamples } = sender;
    let decoder = this.#decoders.get(key);
    if (decoder === undefined) {
      const options = {
        sizeMax: requestBytesMax,
        hashSeed: this.#hashSeed,
        admit: admission(sender),
        cacheBytes: this.#cacheBytes,
      };
      decoder =
        protocol === 1
          ? new RemoteWriteDecoder(options)
          : new RemoteWrite2Decoder({ ...options, zeroSamples });
    }
    this.#decoders.set(key, decoder);
    this.#consumers.set(key, sender.consumer ?? '');
    this.#forget(this.#consumers.evictTo(decodersMax));
    return decoder;
  }
}

export const nothingWritten: Omit<RemoteWriteOutcome, 'status' | 'message'> = {
  samplesWritten: 0,
  histogramsWritten: 0,
  exemplarsWritten: 0,
  refused: 0,
};

/** The response to the sender: retry samples that were unavailable, and drop those that were refused permanently. */
export function remoteWriteOutcome(
  { batch, rejected, firstError, zeroSamplesAt = [] }: DecodedRemoteWrite,
  outcome: IngestOutcome,
): RemoteWriteOutcome {
  const written = writtenOf(batch, outcome, zeroSamplesAt);
  const { unavailable } = outcome;
  if (unavailable > 0) {
    const message = outcome.unavailableReason ?? 'some shards have no reachable owner';
    return { status: 503, message, ...written, exemplarsWritten: 0, refused: 0 };
  }
  const asked = batch.refs.length - zeroSamplesAt.length;
  const refused = rejected + asked - written.samplesWritten - written.histogramsWritten;
  const exemplarsWritten = (batch.exemplars?.length ?? 0) - outcome.exemplarsRefused;
  const counts = { ...written, exemplarsWritten, refused };
  const first = firstError ?? (refused > 0 ? outcome.firstError : undefined);
  if (first === undefined) return { status: 204, ...counts };
  const total = asked + rejected;
  const message = refused > 1 ? `${first} (${refused} of ${total} samples were refused)` : first;
  return { status: 400, message, ...counts };
}

/** The number of the batch's samples that are stored, excluding synthetic ones. */
function writtenOf(
  { refs, histograms }: WriteBatch,
  { verdicts, firstError }: IngestOutcome,
  zeroSamplesAt: readonly number[],
): Pick<RemoteWriteOutcome, 'samplesWritten' | 'histogramsWritten'> {
  if (verdicts === undefined && histograms === undefined && firstError === undefined) {
    return { samplesWritten: refs.length - zeroSamplesAt.length, histogramsWritten: 0 };
  }
  const isThere = (at: number): boolean => {
    const verdict = verdicts?.[at] ?? SampleVerdict.ok;
    return verdict === SampleVerdict.ok || verdict === SampleVerdict.duplicate;
  };
  let samplesWritten = 0;
  let histogramsWritten = 0;
  const count = (at: number, step: number): void => {
    if (!isThere(at)) return;
    if (histograms?.has(at) !== true) samplesWritten += step;
    else histogramsWritten += step;
  };
  for (let at = 0; at < refs.length; at++) count(at, 1);
  for (const at of zeroSamplesAt) count(at, -1);
  return { samplesWritten, histogramsWritten };
}
