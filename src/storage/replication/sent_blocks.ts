/**
 * Sends a block unchanged to another node: its header, which the receiver may recognize, then the pieces, then the header
 * again, with its digests. Each is a bulk request of its own, so that WAL records need not wait.
 */
import { type Clock, delay, noteStreamed, type Random } from '../../lib/base/index.ts';
import type { PeerChannel } from '../shards/index.ts';
import type { BlockCopy } from '../tsdb/index.ts';
import { decodeStatuses, encodeFrames, frameOf, type ReplicaFrame } from './frames.ts';
import type { Delivery } from './peer_link.ts';

/** Pause before a retry; doubled each time. */
const retryMs = 200;
const attemptsMax = 8;

export interface BlockRoute {
  readonly node: string;
  readonly shard: number;
  readonly epoch: number;
  /** Set for a handoff: the table version since which the sender knows the series placement. */
  readonly placedSince?: number;
  /** The last deletion that was applied to the block. */
  readonly lastDeletion: number;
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

/** Resolves with `ok`, with `hasBlock` if the node had it, or with why it refused. Rejects if the block can't be read. */
export async function sendBlock(copy: BlockCopy, route: BlockRoute, deps: BlockDeps): Promise<Delivery> {
  const { node, shard, epoch, placedSince } = route;
  const target = { shard, epoch, stream: deps.random.below(2 ** 47) };
  const prefix =
    placedSince === undefined ? [] : [{ ...frameOf(target, 'handOver'), dataEpoch: placedSince }];
  const call = async (frame: ReplicaFrame): Promise<Delivery> => {
    const responses = await deps.peers.replicate(node, [...prefix, frame], encodeFrames, { isBulk: true });
    return responses.map((response) => decodeStatuses(response).get(shard)).find(Boolean) ?? 'failed';
  };
  const send = (kind: ReplicaFrame['kind'], bytes: Uint8Array): Promise<Delivery> =>
    retrying(
      () => call(frameOf(target, kind, bytes, route.lastDeletion)).catch(() => 'failed'),
      deps.clock,
      route.isOver,
    );
  const begun = await send('block', copy.head);
  if (begun !== 'ok') return begun;
  for await (const bytes of copy.pieces()) {
    await route.budget(bytes.length);
    const delivery = await send('piece', bytes);
    noteStreamed(bytes.length);
    if (delivery !== 'ok') return delivery;
  }
  const ended = await send('blockEnd', (await copy.headWithDigests?.()) ?? copy.head);
  return ended === 'hasBlock' ? 'ok' : ended;
}

/** Repeats a frame that a busy receiver could not store in time, until `isOver`. */
export async function retrying(
  send: () => Promise<Delivery>,
  clock: Clock,
  isOver: () => boolean,
): Promise<Delivery> {
  for (let attempt = 1; !isOver(); attempt++) {
    const delivery = await send();
    if ((delivery !== 'failed' && delivery !== 'unknownStream') || attempt === attemptsMax) return delivery;
    await delay(clock, retryMs * 2 ** (attempt - 1));
  }
  return 'lost';
}
