/**
 * Sends a block unchanged to another node: its header, which the receiver may recognize, then the pieces, then the header
 * again, with its digests. These are bulk requests, so that live records need not wait.
 */
import { backoffMs, type Clock, delay, noteStreamed, type Random } from '../../../lib/base/index.ts';
import type { PeerChannel } from '../../shards/index.ts';
import type { BlockCopy } from '../../tsdb/index.ts';
import { decodeStatuses, encodeFrames, frameOf, type ReplicaFrame } from '../frames.ts';
import type { Delivery } from '../peer_link.ts';

const backoff = { firstMs: 200 };
const attemptsMax = 8;
/** The next message is read while one is in flight. */
const messageBytes = 2 << 20;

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
  let inFlight = Promise.resolve(await send('block', [copy.head]));
  if ((await inFlight) !== 'ok') return inFlight;
  for await (const { pieces, bytes } of inMessages(copy.pieces())) {
    await route.budget(bytes);
    if ((await inFlight) !== 'ok') return inFlight;
    inFlight = send('piece', pieces);
    noteStreamed(bytes);
  }
  if ((await inFlight) !== 'ok') return inFlight;
  const ended = await send('blockEnd', [(await copy.headWithDigests?.()) ?? copy.head]);
  return ended === 'hasBlock' ? 'ok' : ended;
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
