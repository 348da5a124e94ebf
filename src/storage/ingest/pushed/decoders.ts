/** A worker's decoders. Senders with other protocols, tenants or selectors need their own series caches, which share one budget. */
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
import { assert, FairPool, systemRandom } from '../../../lib/base/index.ts';
import { TextCache } from '../../../lib/model/index.ts';
import type { ClusterView, OtlpRequest, RemoteWriteRequest } from '../../shards/index.ts';
import { isPlacementOf, Placer } from '../batch_split.ts';
import type { IngestOutcome } from '../ingest_outcome.ts';

/** Bytes of a request, uncompressed. */
export const requestBytesMax: number = 64 * 1024 * 1024;
/** After this many samples are refused by a limit, the sender with the most of them loses its series cache. */
const limitedMax = 20_000;
const decodersMax = 1_024;
/** Of a decoder with an empty cache. */
const decoderBytes = 20_000;
/** A cache grows by whole requests, so all may exceed the budget by this factor before one is dropped. */
const excessMax = 1.25;
/** A part that is sent twice costs about twice what fingerprints save, so they pay while less than half of the parts need labels. */
const labelledShareMax = 1 / 2;
/** The weight of the latest part in that share. */
const shareWeight = 1 / 16;

/** All of a request but its body. */
export type SenderRules = Omit<RemoteWriteRequest, 'body'> | Omit<OtlpRequest, 'body'>;

export interface Sender {
  readonly rules: SenderRules;
  /** The rules as JSON. */
  readonly key: string;
}

export const isOtlp = (rules: SenderRules): rules is Omit<OtlpRequest, 'body'> => 'rules' in rules;

type Otlp = Awaited<ReturnType<typeof loadOtlp>>;
type Decoder = RemoteWriteDecoder | RemoteWrite2Decoder | InstanceType<Otlp['OtlpDecoder']>;

export interface Decoding {
  readonly decoded: DecodedRemoteWrite | DecodedOtlp;
  /** Call it once the batch is stored or abandoned. */
  settle(outcome: IngestOutcome): void;
}

/** Nothing of the part is stored. The entry sends it again, with the labels of the series at these positions. */
export interface MissingLabels {
  readonly missing: readonly number[];
}

export class Decoders {
  readonly #hashSeed = systemRandom().below(2 ** 32);
  readonly #texts = new TextCache(this.#hashSeed);
  readonly #budgetBytes: () => number;
  // All by the sender's key.
  readonly #decoders = new Map<string, Decoder>();
  readonly #consumers = new FairPool<string>();
  readonly #bytes = new FairPool<string>();
  readonly #limited = new FairPool<string>();
  /** The relabeling of the newest decoder, as JSON. */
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

  /** Undefined while most parts have series that are not cached: a cold or full cache, or series that are dropped. */
  get offeredKey(): string | undefined {
    return this.#labelledShare < labelledShareMax ? this.#key : undefined;
  }

  /** Must have resolved before OTLP is decoded. */
  async loadOtlp(): Promise<Otlp> {
    this.#otlp ??= await loadOtlp();
    return this.#otlp;
  }

  /** The request is uncompressed, and no longer needed once this returns. Throws RemoteRequestError. */
  decode(sender: Sender, request: Uint8Array): Decoding {
    const decoder = this.#decoderOf(sender);
    return this.#decoding(
      sender,
      decoder,
      this.#within(sender, decoder, () => decodeWith(decoder, request)),
    );
  }

  /** The same for a part from another worker, which may have fingerprints. */
  decodeForwarded(sender: Sender, part: Uint8Array): Decoding | MissingLabels {
    const decoder = this.#decoderOf(sender);
    if (!(decoder instanceof RemoteWriteDecoder)) return this.decode(sender, part);
    const decoded = this.#within(sender, decoder, () => decoder.decodePart(part, this.#fingerprinter));
    if ('missing' in decoded) return decoded;
    this.#labelledShare += (Number(decoded.neededLabels) - this.#labelledShare) * shareWeight;
    return this.#decoding(sender, decoder, decoded);
  }

  /** What `decodeForwarded` would miss now. */
  missingIn(sender: Sender, part: Uint8Array): readonly number[] {
    const decoder = this.#decoderOf(sender);
    return decoder instanceof RemoteWriteDecoder ? decoder.missingIn(part) : [];
  }

  /** Runs the decoder, and then keeps all caches within the budget. */
  #within<T>({ key, rules }: Sender, decoder: Decoder, decode: () => T): T {
    try {
      return decode();
    } catch (error) {
      // A bug may have left the cache half updated.
      if (!(error instanceof RemoteRequestError)) this.#forget([key]);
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

  /** For the series of other workers, of which nothing is kept. */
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
      // The caches of an earlier policy would keep their share of the memory.
      const relabeling = JSON.stringify(rules.relabeling ?? []);
      if (relabeling !== this.#relabeling) this.#forget([...this.#decoders.keys()]);
      this.#relabeling = relabeling;
      decoder = this.#newDecoder(rules, () => this.#budgetOf(key));
      this.#decoders.set(key, decoder);
    }
    this.#consumers.set(key, rules.consumer ?? '');
    return decoder;
  }

  /** An equal share, or all that the others leave. */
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
