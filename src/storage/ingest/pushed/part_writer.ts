/** Decodes and stores the parts of remote write and OTLP requests. A worker normally gets the parts with its own series. */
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
 * Of the parts of other workers that wait or are being stored here. Each entry's admission bounds only its own
 * requests, and all of them may wait for one slow owner.
 */
export const heldBytesMax: number = 64 << 20;
/** Labels are most of an uncompressed part, and are not held while it is stored. */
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

  /** Serves a `part` request. Rejects with CodedError if its sender should plan the part again. */
  async serve(request: ChannelRequest, signal: AbortSignal): Promise<Uint8Array> {
    const { payload, lastDeletion = 0, hasQuorum = false } = request;
    const origin = { forwarded: { lastDeletion, hasQuorum, signal } };
    const response = await this.#take(decodePart(payload), origin);
    return encodeResponse({ ...response, key: this.decoders.offeredKey });
  }

  /** For the part of a request that has entered here. The bytes are uncompressed, and no longer needed once this returns. */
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
      // Under a newer table, later requests may send these series to other workers.
      { mayBeOvertaken: () => view.table !== table },
      turn,
    ) as Promise<WriteTally>;
  }

  /** For a part that its worker may not have stored. The router follows each of its shards until `untilMs`. */
  async repeat(sender: Sender, read: () => Uint8Array, untilMs: number): Promise<WriteTally> {
    const origin = { untilMs, mayBeOvertaken: () => true };
    const tally = await this.#store(sender, this.decoders.decodeUncached(sender, read()), origin);
    // Exemplars that the first attempt has stored would now look out of order.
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
      // Asking before the wait lets the labels of several parts travel at the same time.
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
    // Only a long batch has not started by now.
    turn.hold();
    return tally.finally(() => turn.end());
  }

  async #store({ rules }: Sender, { decoded, settle }: Decoding, origin: Origin): Promise<WriteTally> {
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
}
