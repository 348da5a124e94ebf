/**
 * Keeps one decoder for each sender on this worker. A decoder caches the series that it has decoded, and the result
 * depends on the sender's protocol, tenant and selectors, so senders cannot share a cache. All caches share one memory
 * budget.
 */
import { randomBytes } from 'node:crypto';
import {
  admission,
  type DecodedOtlp,
  type DecodedRemoteWrite,
  Fingerprinter,
  loadOtlp,
  mayMergeSeries,
  RemoteRequestError,
  RemoteWrite2Decoder,
  RemoteWriteDecoder,
} from '../../../formats/remote/index.ts';
import { assert, FairPool, InputLimitError, systemRandom } from '../../../lib/base/index.ts';
import { TextCache } from '../../../lib/model/index.ts';
import type { ClusterView, OtlpRequest, RemoteWriteRequest } from '../../shards/index.ts';
import { isPlacementOf, Placer } from '../batch_split.ts';
import type { IngestOutcome } from '../ingest_outcome.ts';

/** The maximum size of a request after decompression. */
export const requestBytesMax: number = 64 * 1024 * 1024;
/**
 * Series that a limit refuses would fill the caches. So once limits have refused this many samples of all senders
 * together, the sender with the most refused samples loses its cache.
 */
const limitedMax = 20_000;
/** A refused request that has made its decoder this many times as large costs the sender its cache, so that nothing of it stays. */
const refusedGrowthMax = 1.5;
const decodersMax = 1_024;
/** The estimated memory of a decoder whose cache is empty. */
const decoderBytes = 20_000;
/**
 * A cache can exceed its share of the budget by the series of one request. So a decoder is evicted only when all caches
 * together take 25% more than the budget.
 */
const excessMax = 1.25;
/**
 * An entry worker can send a short fingerprint in place of a series' labels. If this worker does not know a
 * fingerprint, the part is sent again, which costs about twice what fingerprints save. So they are used only while less
 * than half of the parts need labels.
 */
const labelledShareMax = 1 / 2;
/** The share of parts that need labels is a moving average, in which the latest part has this weight. */
const shareWeight = 1 / 16;

/** The settings of a request, such as its protocol, tenant and relabeling. */
export type SenderRules = Omit<RemoteWriteRequest, 'body'> | Omit<OtlpRequest, 'body'>;

export interface Sender {
  readonly rules: SenderRules;
  /** `rules` as JSON, which identifies the sender. */
  readonly key: string;
}

export const isOtlp = (rules: SenderRules): rules is Omit<OtlpRequest, 'body'> => 'rules' in rules;

type Otlp = Awaited<ReturnType<typeof loadOtlp>>;
type Decoder = RemoteWriteDecoder | RemoteWrite2Decoder | InstanceType<Otlp['OtlpDecoder']>;

export interface Decoding {
  readonly decoded: DecodedRemoteWrite | DecodedOtlp;
  /**
   * Call it once the batch is stored or abandoned. It lets the decoder reuse the batch's buffers, and counts refused
   * samples.
   */
  settle(outcome: IngestOutcome): void;
}

/**
 * The response to a part with fingerprints that this worker does not know. None of the part's samples were stored. The
 * entry worker sends it again, with the labels of the series at the positions in `missing`.
 */
export interface MissingLabels {
  readonly missing: readonly number[];
}

export class Decoders {
  readonly #hashSeed = systemRandom().below(2 ** 32);
  readonly #texts = new TextCache(this.#hashSeed);
  readonly #budgetBytes: () => number;
  // The next four collections are indexed by `Sender.key`.
  readonly #decoders = new Map<string, Decoder>();
  readonly #consumers = new FairPool<string>();
  readonly #bytes = new FairPool<string>();
  readonly #limited = new FairPool<string>();
  /** The relabeling rules of the most recently created decoder, as JSON. */
  #relabeling = '[]';
  #otlp: Otlp | undefined;

  readonly #view: Pick<ClusterView, 'table'>;
  #placer: Placer;
  readonly #key = randomBytes(16).toString('hex');
  readonly #fingerprinter = new Fingerprinter(Buffer.from(this.#key, 'hex'));
  #labelledShare = 0;

  constructor(budgetBytes: () => number, view: Pick<ClusterView, 'table'>) {
    this.#view = view;
    this.#placer = new Placer(view.table);
    this.#budgetBytes = budgetBytes;
  }

  get heldBytes(): number {
    return this.#bytes.used;
  }

  /**
   * The key with which entry workers compute fingerprints for this worker. Undefined while most parts contain series
   * that are not cached, for example because the cache is cold or full, or because the series are dropped.
   */
  get offeredKey(): string | undefined {
    return this.#labelledShare < labelledShareMax ? this.#key : undefined;
  }

  /** Loads the OTLP code on first use. Await it before decoding an OTLP request. */
  async loadOtlp(): Promise<Otlp> {
    this.#otlp ??= await loadOtlp();
    return this.#otlp;
  }

  /** `request` must be uncompressed. The caller may reuse its buffer once this returns. Throws RemoteRequestError. */
  decode(sender: Sender, request: Uint8Array): Decoding {
    const decoder = this.#decoderOf(sender);
    return this.#decoding(
      sender,
      decoder,
      this.#within(sender, decoder, () => decodeWith(decoder, request)),
    );
  }

  /** Like `decode`, for a part from another worker. With remote write 1.0, it may have fingerprints in place of labels. */
  decodeForwarded(sender: Sender, part: Uint8Array): Decoding | MissingLabels {
    const decoder = this.#decoderOf(sender);
    if (!(decoder instanceof RemoteWriteDecoder)) return this.decode(sender, part);
    const decoded = this.#within(sender, decoder, () => decoder.decodePart(part, this.#fingerprinter));
    if ('missing' in decoded) return decoded;
    this.#labelledShare += (Number(decoded.neededLabels) - this.#labelledShare) * shareWeight;
    return this.#decoding(sender, decoder, decoded);
  }

  /** Returns the positions of the part's series whose fingerprints are not in the cache now. */
  missingIn(sender: Sender, part: Uint8Array): readonly number[] {
    const decoder = this.#decoderOf(sender);
    return decoder instanceof RemoteWriteDecoder ? decoder.missingIn(part) : [];
  }

  /** Calls `decode`, and then evicts decoders if they exceed the memory budget or `decodersMax`. */
  #within<T>({ key, rules }: Sender, decoder: Decoder, decode: () => T): T {
    try {
      return decode();
    } catch (error) {
      // A bug may have left the cache half updated.
      const isBug = !(error instanceof RemoteRequestError || error instanceof InputLimitError);
      if (isBug || decoder.heldBytes > refusedGrowthMax * this.#bytes.sizeOf(key)) this.#forget([key]);
      throw error;
    } finally {
      if (this.#decoders.has(key))
        this.#bytes.set(key, rules.consumer ?? '', decoderBytes + decoder.heldBytes);
      this.#forget(this.#bytes.evictTo(this.#budgetBytes() * excessMax));
      this.#forget(this.#consumers.evictTo(decodersMax));
    }
  }

  #decoding({ key }: Sender, decoder: Decoder, decoded: Decoding['decoded']): Decoding {
    const settle = ({ isHeld, limited }: IngestOutcome): void => {
      decoder.settled(decoded.batch, isHeld === true);
      if (limited > 0) this.#limited.set(key, key, this.#limited.sizeOf(key) + limited);
      this.#forget(this.#limited.evictTo(limitedMax));
    };
    return { decoded, settle };
  }

  /** Decodes with a temporary decoder, so that series which belong to other workers do not fill this worker's caches. */
  decodeUncached({ rules }: Sender, request: Uint8Array): Decoding {
    const decoder = this.#newDecoder(rules, this.#budgetBytes);
    return { decoded: decodeWith(decoder, request), settle: () => undefined };
  }

  readonly #placement = (): Placer => {
    const { table } = this.#view;
    if (!isPlacementOf(this.#placer, table)) this.#placer = new Placer(table);
    return this.#placer;
  };

  #forget(keys: readonly string[]): void {
    for (const key of keys)
      for (const index of [this.#decoders, this.#consumers, this.#bytes, this.#limited]) index.delete(key);
  }

  #decoderOf({ key, rules }: Sender): Decoder {
    let decoder = this.#decoders.get(key);
    if (decoder === undefined) {
      // When the policy's relabeling changes, every sender gets a new key. Drop the old decoders, which would otherwise
      // keep their share of the budget without being used.
      const relabeling = JSON.stringify(rules.relabeling ?? []);
      if (relabeling !== this.#relabeling) this.#forget([...this.#decoders.keys()]);
      this.#relabeling = relabeling;
      decoder = this.#newDecoder(rules, () => this.#budgetOf(key));
      this.#decoders.set(key, decoder);
    }
    this.#consumers.set(key, rules.consumer ?? '');
    return decoder;
  }

  /** A sender's cache may take an equal share of the budget, or all that the other caches leave free if that is more. */
  #budgetOf(key: string): number {
    const othersBytes = this.#bytes.used - this.#bytes.sizeOf(key);
    return Math.max(this.#budgetBytes() / this.#decoders.size, this.#budgetBytes() - othersBytes);
  }

  #newDecoder(sender: SenderRules, cacheBytes: () => number): Decoder {
    const common = { hashSeed: this.#hashSeed, cacheBytes, placement: this.#placement };
    if (isOtlp(sender)) {
      assert(
        this.#otlp !== undefined,
        'ingest invariant violated: the OTLP decoder is loaded before its use',
      );
      return new this.#otlp.OtlpDecoder({ rules: sender.rules, sender, ...common });
    }
    const { protocol, zeroSamples, typeAndUnitLabels = false } = sender;
    const options = {
      sizeMax: requestBytesMax,
      ...common,
      texts: this.#texts,
      admit: admission(sender),
      findsCollisions: mayMergeSeries(sender),
    };
    return protocol === 1
      ? new RemoteWriteDecoder(options)
      : new RemoteWrite2Decoder({ ...options, zeroSamples, typeAndUnitLabels });
  }
}

const decodeWith = (decoder: Decoder, request: Uint8Array): Decoding['decoded'] =>
  'decodeRequest' in decoder ? decoder.decodeRequest(request) : decoder.decode(request);
