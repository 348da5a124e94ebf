/**
 * Decodes and stores the parts of remote write and OTLP requests. Normally this worker owns the shards of all series in
 * a part. If it does not, the router forwards the other series.
 */
import { uncompressWrite } from '../../../formats/remote/index.ts';
import { type Clock, CodedError, type Logger, snappySize } from '../../../lib/base/index.ts';
import { withOwnedMetadata } from '../../../lib/model/index.ts';
import type { ChannelRequest } from '../../../lib/rpc/index.ts';
import { actorErrorCodes, type ClientOrigin, type ClusterView } from '../../shards/index.ts';
import { cacheBudget, type WorkerMemory } from '../cache_budgets.ts';
import type { Router } from '../router.ts';
import {
  Decoders,
  type Decoding,
  isOtlp,
  type MissingLabels,
  requestBytesMax,
  type Sender,
} from './decoders.ts';
import { otlpTally } from './otlp_tally.ts';
import { decodePart, encodeResponse, type ForwardedPart } from './part_codec.ts';
import { PartOrder, type Turn } from './part_order.ts';
import { RecentMetadata } from './recent_metadata.ts';
import { emptyTally, tallyOf, tallyOfError, type WriteTally } from './write_tally.ts';

/** A part can be larger than its request, because renumbered references and converted JSON may take more bytes. */
const partBytesMax = 8 * requestBytesMax;
/**
 * The limit on the memory of forwarded parts that are queued or being stored on this worker. Admission control on an
 * entry worker limits only that worker's requests, and the requests of all workers may be waiting for one slow owner.
 */
export const heldBytesMax: number = 64 << 20;
/**
 * A compressed part counts against `heldBytesMax` with at least this share of its uncompressed size. Most of that size
 * is labels, which are not kept in memory while the samples are stored.
 */
const heldShare = 1 / 8;

type Origin = Omit<ClientOrigin, 'kind'>;

export interface PartWriterDeps {
  readonly view: Pick<ClusterView, 'self' | 'table'>;
  readonly router: Pick<Router, 'ingest'>;
  readonly memory?: WorkerMemory | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

export class PartWriter {
  readonly decoders: Decoders;
  readonly #deps: PartWriterDeps;
  readonly #metadata: RecentMetadata;
  readonly #order: PartOrder;
  #heldBytes = 0;

  constructor(deps: PartWriterDeps) {
    this.#deps = deps;
    this.decoders = new Decoders(
      () => cacheBudget('pushed', this.decoders.heldBytes, deps.memory),
      deps.view,
    );
    this.#metadata = new RecentMetadata(deps.clock);
    this.#order = new PartOrder(deps.clock);
  }

  /**
   * Handles a `part` request from another worker. Rejects with CodedError if the entry worker should route the part
   * again.
   */
  async serve(request: ChannelRequest, signal: AbortSignal): Promise<Uint8Array> {
    const { payload, lastDeletion = 0, hasQuorum = false } = request;
    const origin = { forwarded: { lastDeletion, hasQuorum, signal } };
    const response = await this.#take(decodePart(payload), origin);
    return encodeResponse({ ...response, key: this.decoders.offeredKey });
  }

  /**
   * Stores a part of a request that this worker received itself. `bytes` must be uncompressed. The caller may reuse the
   * buffer as soon as this call returns its promise.
   */
  async write(sender: Sender, bytes: Uint8Array): Promise<WriteTally> {
    const { view } = this.#deps;
    const { table } = view;
    const turn = this.#order.enter(sender.key);
    const { ready } = turn;
    const kept = ready === undefined ? bytes : new Uint8Array(bytes);
    if (ready !== undefined) await ready;
    return this.#storeInTurn(
      sender,
      () => this.decoders.decode(sender, kept),
      // If the shard table changes, later requests may send these series to another worker, which could store them
      // first.
      { mayBeOvertaken: () => view.table !== table },
      turn,
    ) as Promise<WriteTally>;
  }

  /**
   * Stores a part whose forwarding failed, and which its owner may or may not have stored. The router retries each
   * shard at its current owner until `untilMs`.
   */
  async repeat(sender: Sender, read: () => Uint8Array, untilMs: number): Promise<WriteTally> {
    const origin = { untilMs, mayBeOvertaken: () => true };
    const tally = await this.#store(sender, this.decoders.decodeUncached(sender, read()), origin);
    // Exemplars that the first attempt stored are refused as out of order in this one, so count those as written.
    return {
      ...tally,
      exemplarsWritten: tally.exemplarsWritten + tally.exemplarsOutOfOrder,
      exemplarsOutOfOrder: 0,
    };
  }

  async #take(part: ForwardedPart, origin: Origin): Promise<WriteTally | MissingLabels> {
    const { sender, number, isCompressed, body } = part;
    const turn = this.#order.enter(sender.key, number);
    const size = Math.max(body.length, isCompressed ? Math.ceil(snappySize(body) * heldShare) : 0);
    if (this.#heldBytes > 0 && this.#heldBytes + size > heldBytesMax) {
      turn.end();
      const unavailableError = `${this.#deps.view.self} has too many writes that wait to be stored`;
      return { ...emptyTally, unavailableError, isOwnerFull: true };
    }
    const read = (): Uint8Array => (isCompressed ? uncompressWrite(body, partBytesMax) : body);
    this.#heldBytes += size;
    try {
      // Report missing labels before waiting in the queue. The entry worker can then resend several parts in parallel.
      const missing = turn.ready && !isCompressed ? this.decoders.missingIn(sender, body) : [];
      if (missing.length > 0) {
        turn.hold();
        return { missing };
      }
      if (isOtlp(sender.rules)) await this.decoders.loadOtlp();
      if (turn.ready !== undefined) await turn.ready;
      origin.forwarded?.signal?.throwIfAborted();
      return await this.#storeInTurn(
        sender,
        () => this.decoders.decodeForwarded(sender, read()),
        origin,
        turn,
      );
    } catch (error) {
      turn.end();
      if (error instanceof CodedError) throw error;
      return tallyOfError(error, this.#deps.log);
    } finally {
      this.#heldBytes -= size;
    }
  }

  async #storeInTurn(
    sender: Sender,
    decode: () => Decoding | MissingLabels,
    origin: Origin,
    turn: Turn,
  ): Promise<WriteTally | MissingLabels> {
    let decoding: Decoding | MissingLabels;
    try {
      decoding = decode();
    } catch (error) {
      turn.end();
      return tallyOfError(error, this.#deps.log);
    }
    if ('missing' in decoding) {
      turn.hold();
      return decoding;
    }
    turn.start();
    const tally = this.#store(sender, decoding, {
      ...origin,
      onStarted: () => turn.end(),
      mayBeOvertaken: () => turn.isOvertaken || origin.mayBeOvertaken?.() === true,
    });
    // A short batch has already ended its turn. A long one is stored in pieces, so limit how long it blocks the queue.
    turn.hold();
    return tally.finally(() => turn.end());
  }

  async #store({ rules }: Sender, { decoded, settle }: Decoding, origin: Origin): Promise<WriteTally> {
    const owned = withOwnedMetadata(decoded.batch, rules.metadataOwner);
    // Every OTLP request repeats its metadata. The remote write 2.0 decoder normally drops unchanged metadata, but
    // `repeat`, which sets `untilMs`, decodes without the cache that this needs.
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
}
