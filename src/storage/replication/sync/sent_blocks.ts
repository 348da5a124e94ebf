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
import { type BlockCopy, filePieceBytes } from '../../tsdb/index.ts';
import { decodeStatuses, encodeFrames, frameOf, type ReplicaFrame } from '../frames.ts';
import type { Delivery } from '../peer_link.ts';

const backoff = { firstMs: 200 };
const attemptsMax = 8;
/** Smaller pieces share a message. */
const messageBytes = filePieceBytes;
/**
 * The messages of a file that are in flight. They share the link, so on a slow one all would miss their deadline: each quick
 * response allows one more, and a slow one only `min`.
 */
const inFlightLimits = { min: 1, first: 2, max: 4, quickMs: 500 } as const;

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
  let delivery = await sendPieces(copy, (pieces) => send('piece', pieces), route, deps.clock);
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
  clock: Clock,
): Promise<Delivery> {
  const { min, first, max, quickMs } = inFlightLimits;
  const inFlight = new Set<Promise<void>>();
  let allowed: number = first;
  let refusal: Delivery | undefined;
  try {
    for await (const { pieces, bytes } of inMessages(copy.pieces())) {
      await budget(bytes);
      while (inFlight.size >= (copy.file === undefined ? 1 : allowed)) await Promise.race(inFlight);
      if (refusal !== undefined) break;
      const sentMs = clock.monotonicMs();
      const sent: Promise<void> = send(pieces).then((delivery) => {
        inFlight.delete(sent);
        if (copy.file !== undefined) pieces.forEach(freeBuffer);
        allowed = clock.monotonicMs() - sentMs < quickMs ? Math.min(max, allowed + 1) : min;
        if (delivery !== 'ok') refusal ??= delivery;
      });
      inFlight.add(sent);
      noteStreamed(bytes);
    }
  } finally {
    await Promise.all(inFlight);
  }
  return refusal ?? 'ok';
}

async function* inMessages(
  all: AsyncIterable<Uint8Array>,
): AsyncGenerator<{ pieces: Uint8Array[]; bytes: number }> {
  let message = { pieces: [] as Uint8Array[], bytes: 0 };
  for await (const piece of all) {
    message.pieces.push(piece);
    message.bytes += piece.length;
    if (message.bytes < messageBytes) continue;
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
