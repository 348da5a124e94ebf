/**
 * Sends another replica what its stamps show that it lacks: records while the WAL has them, and otherwise blocks and the head as
 * they are stored. It serves a follower that returns or is new, and a handoff to the owner.
 *
 * Invariant: when a record is sent, the receiver has been sent everything that this replica had before it.
 */
import { CodedError } from '../../../lib/base/index.ts';
import { actorErrorCodes, type ClusterView } from '../../shards/index.ts';
import {
  type BlockCopy,
  type BlockHeader,
  type Missing,
  type MissingRecords,
  type PreparedRecord,
  type ShardReader,
  type Stamp,
  type StampVector,
  storedBytes,
  type TimeRange,
} from '../../tsdb/index.ts';
import type { OutboundStream } from './outbound_stream.ts';

/** Small enough for the receiver to store within its deadline without delaying its scrapes. */
const messageBytes = 1 << 20;
/** The labels that a message of records needs can be far larger than the records, and gRPC refuses a message over 64 MiB. */
const definitionsBytesMax = 16 << 20;

/** About what a new replica is sent. */
export const transferBytesOf = (store: ShardReader): number =>
  Math.round(store.stats().blocksBytes + store.syncSource.headBytes());

const allTime: readonly TimeRange[] = [{ fromMs: Number.NEGATIVE_INFINITY, toMs: Number.POSITIVE_INFINITY }];

export type Cargo = 'records' | 'head' | 'blocks';

/** The connection to the other replica. Its methods reject unless the replica has stored what they send. */
export interface SyncRoute {
  /** The stream for the next message. */
  readonly stream: OutboundStream;
  readonly isHandoff: boolean;
  /** Sends the stream's frames. */
  flush(cargo: Cargo): Promise<void>;
  sendBlock(copy: BlockCopy): Promise<void>;
  /** Reports an estimate of the bytes that are left to send. */
  expect(bytes: number, isWholeShard: boolean): void;
  isOver(): boolean;
}

export class Sync {
  readonly #store: ShardReader;
  readonly #view: Pick<ClusterView, 'deletions'>;
  readonly #route: SyncRoute;
  readonly #peerStamps: StampVector;
  readonly #incarnation: number;
  readonly #copied = new Set<BlockHeader>();
  /** The receiver has everything up to this sequence. */
  #sentThrough: number;
  /** The receiver has been sent the blocks that this replica received up to this sequence. */
  #blocksThrough = -1;

  constructor(
    store: ShardReader,
    view: Pick<ClusterView, 'deletions'>,
    route: SyncRoute,
    peer: { readonly stamps: StampVector; readonly sequence?: number | undefined },
  ) {
    this.#store = store;
    this.#view = view;
    this.#route = route;
    this.#peerStamps = peer.stamps;
    this.#sentThrough = peer.sequence ?? -1;
    this.#incarnation = store.incarnation;
  }

  /** The first records that are still to be sent. Throws if the sync is no longer needed. */
  get missing(): Missing | undefined {
    this.#assertWanted();
    return this.#store.syncSource.missing(this.#peerStamps, this.#sentThrough);
  }

  /** Sends the first part of the missing data. */
  async send(missing: Missing): Promise<void> {
    const source = this.#store.syncSource;
    const { from, span } = missing;
    // The head is several times smaller than the WAL, but has no exemplars or metadata, which an owner would never get.
    const lacksWal = this.#sentThrough < 0 && !this.#route.isHandoff && source.isOldest(from);
    const page = lacksWal ? undefined : await source.records(missing, messageBytes);
    // A new replica gets the blocks that are on the disk, whatever the marks say.
    const isNew = this.#sentThrough < 0 && this.#peerStamps.size === 0;
    if (page === undefined) return this.#sendStored(span.sequence === 0 || isNew ? undefined : from);
    this.#route.expect(source.walBytesSince(from), false);
    await this.#sendReceivedBlocks(from);
    this.#assertWanted();
    const { stream } = this.#route;
    const lastDeletion = this.#view.deletions.appliedTo(span);
    const { records, throughSequence } = prepareMessage(page, stream);
    if (page.hasGaps || records.some(({ prepared }) => prepared.isPartial))
      await this.#sendBlocks(source.blockRangesSince(from, true));
    for (const { prepared, stamp } of records) stream.record(prepared, { stamp, lastDeletion });
    await this.#route.flush('records');
    this.#sentThrough = throughSequence;
  }

  async #sendReceivedBlocks(from: number): Promise<void> {
    const ranges = this.#store.syncSource.blockRangesSince(Math.max(from, this.#blocksThrough + 1), false);
    this.#blocksThrough = this.#store.lastSequence;
    await this.#sendBlocks(ranges);
  }

  /** Sends the head and the blocks written since record `from`, or all blocks if `from` is undefined. */
  async #sendStored(from: number | undefined): Promise<void> {
    const { syncSource: source, lastSequence } = this.#store;
    const ranges = (): readonly TimeRange[] =>
      from === undefined ? allTime : source.blockRangesSince(from, true);
    const blocksBytes = source.blockHeaders(ranges()).reduce((sum, header) => sum + storedBytes(header), 0);
    this.#route.expect(blocksBytes + source.headBytes(), true);
    await this.#sendBlocks(ranges());
    await this.#sendHead();
    // A flush may have moved samples from the head to a new block meanwhile.
    await this.#sendBlocks(ranges());
    this.#sentThrough = lastSequence;
  }

  async #sendHead(): Promise<void> {
    const { syncSource: source } = this.#store;
    const lastDeletion = (): number => this.#view.deletions.appliedTo(this.#store);
    const all = source.head();
    this.#assertWanted();
    for (const part of all) {
      const { stream } = this.#route;
      stream.headPart(part, lastDeletion());
      // An owner passes a handoff on, and so has more work per byte.
      if (stream.bytes < (this.#route.isHandoff ? messageBytes / 4 : messageBytes)) continue;
      await this.#route.flush('head');
      this.#assertWanted();
    }
    await this.#route.flush('head');
  }

  async #sendBlocks(ranges: readonly TimeRange[]): Promise<void> {
    const source = this.#store.syncSource;
    if (source.blockHeaders(ranges).every((header) => this.#copied.has(header))) return;
    let isMarked = this.#route.isHandoff;
    for await (const copy of source.blocks(ranges, this.#copied)) {
      // The list of blocks is fixed by now, so none that is added while the mark is on its way can be sent without one.
      if (!isMarked) await this.#sendMark(ranges);
      isMarked = true;
      this.#assertWanted();
      await this.#route.sendBlock(copy);
    }
  }

  /** Tells a follower the time range of the blocks that follow. As the next owner, it passes on only the marked blocks. */
  async #sendMark(ranges: readonly TimeRange[]): Promise<void> {
    const headers = this.#store.syncSource.blockHeaders(ranges).filter((header) => !this.#copied.has(header));
    if (headers.length === 0) return;
    const fromMs = headers.reduce((min, { minTimeMs }) => Math.min(min, minTimeMs), Infinity);
    const toMs = headers.reduce((max, { maxTimeMs }) => Math.max(max, maxTimeMs), fromMs);
    this.#route.stream.blockMark({ fromMs, toMs });
    await this.#route.flush('records');
  }

  /** A retired or deleted store would look as if it had sent everything. */
  #assertWanted(): void {
    const store = this.#store;
    if (this.#route.isOver() || store.isRetired || store.incarnation !== this.#incarnation)
      throw new CodedError(actorErrorCodes.unavailable, `shard ${store.shard} has moved or was split`);
  }
}

/** Prepares as many of the page's first records as fit into one message. */
function prepareMessage(
  page: MissingRecords,
  stream: OutboundStream,
): { records: { prepared: PreparedRecord; stamp: Stamp | undefined }[]; throughSequence: number } {
  const records = [];
  let [definitionsBytes, throughSequence] = [0, -1];
  for (const { bytes, sequence, stamp } of page.records) {
    if (definitionsBytes >= definitionsBytesMax && sequence !== throughSequence)
      return { records, throughSequence };
    const prepared = stream.prepare(bytes);
    for (const { length } of prepared.definitions ?? []) definitionsBytes += length;
    records.push({ prepared, stamp });
    throughSequence = sequence;
  }
  return { records, throughSequence: page.throughSequence };
}
