/**
 * Sends a block unchanged to another node: its header, which the receiver may recognize, then the pieces, then the header
 * again, with its digests. These are bulk requests, so that live records need not wait.
 */
import {
  backoffMs,
  type Clock,
  delay,
  freeBuffer,
  noteStreamed,
  type Random,
} from '../../../lib/base/index.ts';
import type { PeerChannel } from '../../shards/index.ts';
import type { BlockCopy } from '../../tsdb/index.ts';
import { decodeStatuses, encodeFrames, frameOf, type ReplicaFrame } from '../frames.ts';
import type { Delivery } from '../peer_link.ts';

const backoff = { firstMs: 200 };
const attemptsMax = 8;
/** Pieces of items must arrive in order, so they share one large message. Each piece of a file has its own. */
const itemMessageBytes = 2 << 20;
/**
 * The messages of a file that are in flight. They share the link, so on a slow one all would miss their deadline: each quick
 * response allows one more, and a slow one only `min`.
 */
const inFlightLimits = { min: 1, first: 2, quickMs: 500 } as const;
/** A worker's blocks share this many, though each may have one. More would only wait in memory, and cause full collections. */
const inFlightOfWorker = 8;
/** The number of blocks that each worker is sending. */
const transfers = new WeakMap<BlockDeps['peers'], { count: number }>();

export interface BlockRoute {
  readonly node: string;
  readonly shard: number;
  readonly epoch: number;
  /** Set for a handoff: the table version since which the sender knows the series placement. */
  readonly placedSince?: number;
  /** The last deletion that was applied to the block. */
  readonly lastDeletion: number;
  /**
   * Set for a follower: whether the block's WAL record is sent before or after the block. The block's
   * frames then have the index 0 or 1.
   */
  readonly record?: 'earlier' | 'later' | undefined;
  /** The node no longer needs the block. */
  readonly isOver: () => boolean;
  /** Resolves when the rate limit allows this many bytes. */
  readonly budget: (bytes: number) => Promise<void>;
}

export interface BlockDeps {
  readonly peers: Pick<PeerChannel, 'replicate'>;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Resolves with `ok`, with `hasBlock` if the node already had it, or with the reason for a refusal. Rejects
 * if the block cannot be read.
 */
export async function sendBlock(copy: BlockCopy, route: BlockRoute, deps: BlockDeps): Promise<Delivery> {
  const { node, shard, epoch, placedSince, lastDeletion } = route;
  const target = { shard, epoch, stream: deps.random.below(2 ** 47) };
  const prefix =
    placedSince === undefined ? [] : [{ ...frameOf(target, 'handOver'), dataEpoch: placedSince }];
  const place = route.record && { index: route.record === 'earlier' ? 0 : 1 };
  const send = (kind: ReplicaFrame['kind'], all: readonly Uint8Array[]): Promise<Delivery> => {
    const frames = all.map((bytes) => ({ ...frameOf(target, kind, bytes, lastDeletion), place }));
    return sendBulk(node, [...prefix, ...frames], route.isOver, deps);
  };
  const begun = await send('block', [copy.head]);
  if (begun !== 'ok') return begun;
  let delivery = await sendPieces(copy, (pieces) => send('piece', pieces), route, deps);
  if (delivery === 'ok') delivery = await send('blockEnd', [(await copy.headWithDigests?.()) ?? copy.head]);
  // The receiver may have found damage that is on this disk, and that has to be repaired here.
  if (delivery === 'noBlock') await copy.file?.verify();
  return delivery === 'hasBlock' ? 'ok' : delivery;
}

/** Reads the next message while others are in flight. Settles only when none is, with the first refusal if there was one. */
async function sendPieces(
  copy: BlockCopy,
  send: (pieces: readonly Uint8Array[]) => Promise<Delivery>,
  { budget }: BlockRoute,
  { clock, peers }: BlockDeps,
): Promise<Delivery> {
  const { min, first, quickMs } = inFlightLimits;
  const inFlight = new Set<Promise<void>>();
  let allowed: number = first;
  let refusal: Delivery | undefined;
  const running = transfers.get(peers) ?? { count: 0 };
  transfers.set(peers, running);
  const limit = (): number =>
    copy.file === undefined ? 1 : Math.min(allowed, inFlightOfWorker / running.count);
  running.count++;
  try {
    for await (const { pieces, bytes } of inMessages(copy)) {
      await budget(bytes);
      while (inFlight.size >= limit()) await Promise.race(inFlight);
      if (refusal !== undefined) break;
      const sentMs = clock.monotonicMs();
      const sent: Promise<void> = send(pieces).then((delivery) => {
        inFlight.delete(sent);
        if (copy.file !== undefined) pieces.forEach(freeBuffer);
        allowed = clock.monotonicMs() - sentMs < quickMs ? allowed + 1 : min;
        if (delivery !== 'ok') refusal ??= delivery;
      });
      inFlight.add(sent);
      noteStreamed(bytes);
    }
  } finally {
    await Promise.all(inFlight);
    running.count--;
  }
  return refusal ?? 'ok';
}

async function* inMessages(copy: BlockCopy): AsyncGenerator<{ pieces: Uint8Array[]; bytes: number }> {
  let message = { pieces: [] as Uint8Array[], bytes: 0 };
  for await (const piece of copy.pieces()) {
    message.pieces.push(piece);
    message.bytes += piece.length;
    if (copy.file === undefined && message.bytes < itemMessageBytes) continue;
    yield message;
    message = { pieces: [], bytes: 0 };
  }
  if (message.bytes > 0) yield message;
}

/** Sends frames of one shard, and repeats them until `isOver` while a busy receiver cannot store them in time. Never rejects. */
export async function sendBulk(
  node: string,
  frames: readonly ReplicaFrame[],
  isOver: () => boolean,
  { peers, clock }: Omit<BlockDeps, 'random'>,
): Promise<Delivery> {
  const statusOf = (responses: readonly Uint8Array[]): Delivery =>
    responses.map((response) => decodeStatuses(response).get(frames[0]?.shard ?? 0)).find(Boolean) ??
    'failed';
  for (let attempt = 1; !isOver(); attempt++) {
    const delivery = await peers
      .replicate(node, frames, encodeFrames, { isBulk: true })
      .then(statusOf)
      .catch((): Delivery => 'failed');
    if (delivery !== 'failed' || attempt === attemptsMax) return delivery;
    await delay(clock, backoffMs(backoff, attempt));
  }
  return 'lost';
}
