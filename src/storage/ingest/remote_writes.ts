/**
 * Handles remote write and OTLP requests in a worker: decodes them, routes the samples to their owners and reports the
 * outcome. One decoder per protocol caches the series of all senders.
 */

import {
  admission,
  type DecodedOtlp,
  type DecodedRemoteWrite,
  loadOtlp,
  mayMergeSeries,
  RemoteWrite2Decoder,
  RemoteWriteDecoder,
  type RemoteWriteMetrics,
  type WriteRules,
} from '../../formats/remote/index.ts';
import {
  type Clock,
  errorText,
  FairPool,
  type Logger,
  systemClock,
  systemRandom,
} from '../../lib/base/index.ts';
import { type WriteBatch, withOwnedMetadata } from '../../lib/model/index.ts';
import type { OtlpRequest, RemoteWriteOutcome, RemoteWriteRequest } from '../shards/index.ts';
import type { IngestOutcome } from './ingest_outcome.ts';
import { JoinedWrites } from './joined_writes.ts';
import { otlpOutcome } from './otlp_outcome.ts';
import type { Router } from './router.ts';
import { joinedOutcomes, nothingWritten, remoteWriteOutcome } from './write_outcome.ts';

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
/** One cache may take this much however many there are, as far as the share allows. */
const cacheBytesMin = 200 * 1024 * 1024;

type Decoder = Pick<RemoteWriteDecoder, 'decode' | 'settled'>;

export class RemoteWrites {
  readonly #router: Pick<Router, 'ingest'>;
  readonly #metrics: RemoteWriteMetrics;
  readonly #hashSeed = systemRandom().below(2 ** 32);
  /** By all of a request but its body: the protocol, the rules of translation, the tenant and the scope. */
  readonly #decoders = new Map<string, Decoder>();
  readonly #consumers = new FairPool<string>();
  readonly #limited = new FairPool<string>();
  readonly #joined: JoinedWrites;
  readonly #cacheBytes: () => number;
  /** The relabeling of the newest decoder, as JSON. */
  #relabeling = '[]';

  /** `memoryBytes` is this worker's part of the node's memory limit. */
  constructor(
    router: Pick<Router, 'ingest'>,
    metrics: RemoteWriteMetrics,
    memoryBytes = 0,
    clock: Clock = systemClock,
  ) {
    const sharedBytes = memoryBytes * cacheShare || cacheBytesMin;
    this.#cacheBytes = () =>
      Math.max(Math.min(cacheBytesMin, sharedBytes), sharedBytes / this.#decoders.size);
    this.#joined = new JoinedWrites(clock);
    this.#router = router;
    this.#metrics = metrics;
  }

  /** Never rejects because of the request's content. */
  async write({ body, hasWaited = false, ...sender }: RemoteWriteRequest): Promise<RemoteWriteOutcome> {
    const { protocol } = sender;
    const key = JSON.stringify(sender);
    const decoder = this.#decoder(key, sender, () => this.#newWriteDecoder(sender));
    // The choice between redundant senders is made for each request.
    if (hasWaited && decoder instanceof RemoteWriteDecoder && sender.replicaLabel === undefined) {
      const joined = await this.#joined.write(key, body, (bodies) => this.#writeAll(bodies, decoder, sender));
      if (joined !== undefined) return this.#counted(String(protocol), joined);
    }
    let decoded: DecodedRemoteWrite;
    try {
      decoded = decoder.decode(body);
    } catch (error) {
      return { status: 400, message: errorText(error), ...nothingWritten };
    }
    const outcome = await this.#ingest(decoded.batch, sender);
    this.#settle(key, decoder, decoded.batch, outcome);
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
    this.#metrics.invalidLabels.inc(decoded.rejected);
    return this.#counted(String(protocol), response);
  }

  async #writeAll(
    bodies: readonly Uint8Array[],
    decoder: RemoteWriteDecoder,
    sender: WriteRules,
  ): Promise<RemoteWriteOutcome[]> {
    let decoded: ReturnType<RemoteWriteDecoder['decodeAll']>;
    try {
      decoded = decoder.decodeAll(bodies);
    } catch {
      return [];
    }
    const isPlain = decoded.firstError === undefined && decoded.relabeled === undefined;
    const outcome = isPlain ? await this.#ingest(decoded.batch, sender) : undefined;
    decoder.settled(decoded.batch, outcome?.isHeld === true);
    return outcome === undefined ? [] : joinedOutcomes(decoded, outcome);
  }

  /**
   * Data that cannot be translated is logged and reported to the sender, and the rest is stored. Senders would otherwise
   * retry for ever.
   */
  async writeOtlp({ body, rules, ...sender }: OtlpRequest, log: Logger): Promise<RemoteWriteOutcome> {
    const { OtlpDecoder, readOtlpBody } = await loadOtlp();
    const key = JSON.stringify([rules, sender]);
    const options = { rules, sender, hashSeed: this.#hashSeed, cacheBytes: this.#cacheBytes };
    const decoder = this.#decoder(key, sender, () => new OtlpDecoder(options));
    let decoded: DecodedOtlp;
    try {
      decoded = decoder.decode(await readOtlpBody(body));
    } catch (error) {
      return { status: 400, message: errorText(error), ...nothingWritten };
    }
    const { batch, dropped } = decoded;
    if (dropped !== undefined)
      log.warn(
        { refused: dropped.points, err: dropped.reason },
        'Dropped OTLP metrics that cannot be translated',
      );
    const outcome = await this.#ingest(batch, sender);
    const response = otlpOutcome(decoded, outcome);
    this.#settle(key, decoder, batch, outcome);
    return this.#counted('otlp', response);
  }

  #ingest(batch: WriteBatch, { metadataOwner, replicaLabel }: WriteRules): Promise<IngestOutcome> {
    const kind = replicaLabel === undefined ? 'client' : 'redundantClient';
    return this.#router.ingest(withOwnedMetadata(batch, metadataOwner), { kind });
  }

  #settle(key: string, decoder: Decoder, batch: WriteBatch, { isHeld, limited }: IngestOutcome): void {
    decoder.settled(batch, isHeld === true);
    if (limited > 0) this.#limited.set(key, key, this.#limited.sizeOf(key) + limited);
    this.#forget(this.#limited.evictTo(limitedMax));
  }

  #counted(protocol: string, response: RemoteWriteOutcome): RemoteWriteOutcome {
    this.#metrics.samples.inc({ protocol }, response.samplesWritten + response.histogramsWritten);
    this.#metrics.refused.inc({ protocol }, response.refused);
    return response;
  }

  #forget(keys: readonly string[]): void {
    for (const key of keys)
      for (const index of [this.#decoders, this.#consumers, this.#limited]) index.delete(key);
  }

  #newWriteDecoder(sender: Omit<RemoteWriteRequest, 'body'>): Decoder {
    const { protocol, zeroSamples, typeAndUnitLabels = false } = sender;
    const options = {
      sizeMax: requestBytesMax,
      hashSeed: this.#hashSeed,
      admit: admission(sender),
      findsCollisions: mayMergeSeries(sender),
      cacheBytes: this.#cacheBytes,
    };
    return protocol === 1
      ? new RemoteWriteDecoder(options)
      : new RemoteWrite2Decoder({ ...options, zeroSamples, typeAndUnitLabels });
  }

  /** The caches of an earlier policy would keep their share of the memory. */
  #followRelabeling({ relabeling = [] }: WriteRules): void {
    const json = JSON.stringify(relabeling);
    if (json !== this.#relabeling) this.#forget([...this.#decoders.keys()]);
    this.#relabeling = json;
  }

  /** The key determines the kind of decoder. */
  #decoder<Kind extends Decoder>(key: string, sender: WriteRules, create: () => Kind): Kind {
    if (!this.#decoders.has(key)) this.#followRelabeling(sender);
    const decoder = (this.#decoders.get(key) as Kind | undefined) ?? create();
    this.#decoders.set(key, decoder);
    this.#consumers.set(key, sender.consumer ?? '');
    this.#forget(this.#consumers.evictTo(decodersMax));
    return decoder;
  }
}
