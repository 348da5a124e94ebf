/** Decodes and stores the parts of remote write and OTLP requests. A worker normally gets the parts with its own series. */
import { uncompressWrite } from '../../../formats/remote/index.ts';
import { type Clock, CodedError, errorText } from '../../../lib/base/index.ts';
import { withOwnedMetadata } from '../../../lib/model/index.ts';
import type { ChannelRequest } from '../../../lib/rpc/index.ts';
import { actorErrorCodes, type ClientOrigin, type ClusterView } from '../../shards/index.ts';
import { cacheBudget } from '../cache_budgets.ts';
import type { Router } from '../router.ts';
import { Decoders, type Decoding, isOtlp, requestBytesMax, type Sender } from './decoders.ts';
import { otlpTally } from './otlp_tally.ts';
import { decodePart, encodeTally, type ForwardedPart } from './part_codec.ts';
import { RecentMetadata } from './recent_metadata.ts';
import { emptyTally, tallyOf, type WriteTally } from './write_tally.ts';

/** A part can be larger than its request, because renumbered references and converted JSON may take more bytes. */
const partBytesMax = 8 * requestBytesMax;
/** The caches are filled anew once the worker owns no more than this share of the shards whose series they may hold. */
const ownedShareMin = 2 / 3;

export interface PartWriterDeps {
  readonly view: ClusterView;
  readonly router: Pick<Router, 'ingest' | 'isOwn'>;
  /** This worker's part of the node's memory limit. */
  readonly memoryBytes?: number;
  readonly clock: Clock;
}

export class PartWriter {
  readonly decoders: Decoders;
  readonly #deps: PartWriterDeps;
  readonly #metadata: RecentMetadata;
  /** Those that this worker has owned since the caches were empty. */
  #cachedShards = new Set<number>();

  constructor(deps: PartWriterDeps) {
    this.#deps = deps;
    this.decoders = new Decoders(cacheBudget('pushed', deps.memoryBytes));
    this.#metadata = new RecentMetadata(deps.clock);
    deps.view.onUpdate(() => this.#forgetMovedShards());
  }

  /** Serves a `write` request. Rejects with CodedError if its sender should plan the part again. */
  async serve({ payload, lastDeletion = 0, hasQuorum = false }: ChannelRequest): Promise<Uint8Array> {
    const { sender, body } = decodePart(payload);
    if (isOtlp(sender.rules)) await this.decoders.loadOtlp();
    const origin = { forwarded: { lastDeletion, hasQuorum } };
    return encodeTally(await this.write(sender, uncompressWrite(body, partBytesMax), origin));
  }

  /** The bytes are uncompressed, and no longer needed once this returns. */
  write(sender: Sender, bytes: Uint8Array, origin: Omit<ClientOrigin, 'kind'>): Promise<WriteTally> {
    return this.#store(sender, () => this.decoders.decode(sender, bytes), origin);
  }

  /** For a part that its worker may not have stored. The router follows each of its shards until `untilMs`. */
  async repeat({ sender, body }: ForwardedPart, untilMs: number): Promise<WriteTally> {
    const decode = (): Decoding => this.decoders.decodeUncached(sender, uncompressWrite(body, partBytesMax));
    const tally = await this.#store(sender, decode, { untilMs });
    // Exemplars that the first attempt has stored would now look out of order.
    return {
      ...tally,
      exemplarsWritten: tally.exemplarsWritten + tally.exemplarsOutOfOrder,
      exemplarsOutOfOrder: 0,
    };
  }

  async #store(
    { rules }: Sender,
    decode: () => Decoding,
    origin: Omit<ClientOrigin, 'kind'>,
  ): Promise<WriteTally> {
    let decoding: Decoding;
    try {
      decoding = decode();
    } catch (error) {
      return { ...emptyTally, decodeError: errorText(error) };
    }
    const { decoded, settle } = decoding;
    const owned = withOwnedMetadata(decoded.batch, rules.metadataOwner);
    // Without its cache, the decoder of remote write 2.0 passes all metadata on too.
    const repeatsMetadata = isOtlp(rules) || origin.untilMs !== undefined;
    const batch = repeatsMetadata ? this.#metadata.withoutStored(owned) : owned;
    const kind = rules.replicaLabel === undefined ? 'client' : 'redundantClient';
    const outcome = await this.#deps.router.ingest(batch, { kind, ...origin });
    const tally = 'targetInfoAt' in decoded ? otlpTally(decoded, outcome) : tallyOf(decoded, outcome);
    settle(outcome);
    if (outcome.needsRetry)
      throw new CodedError(actorErrorCodes.unavailable, outcome.unavailableReason ?? '');
    if (repeatsMetadata && outcome.unavailableReason === undefined) this.#metadata.noteStored(batch);
    return tally;
  }

  #forgetMovedShards(): void {
    const { view, router } = this.#deps;
    const owned = [...view.table.shards.keys()].filter((shard) => router.isOwn(shard));
    for (const shard of owned) this.#cachedShards.add(shard);
    if (this.#cachedShards.size === 0 || owned.length > this.#cachedShards.size * ownedShareMin) return;
    this.decoders.clear();
    this.#cachedShards = new Set(owned);
  }
}
