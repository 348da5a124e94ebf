/**
 * Sends a block unchanged to another node: its header, which the receiver may recognize, then the pieces, then the
 * header again.
 */
import { type Clock, delay } from '../base/index.ts';
import type { BlockCopy } from '../tsdb/index.ts';
import { decodeStatuses, type ReplicaFrame } from './frames.ts';
import type { Delivery } from './peer_link.ts';

/** Pause before a retry; doubled each time. */
const againMs = 200;
const attemptsMax = 8;

export interface BlockRoute {
  /** Resolves with the outcome of a frame. */
  readonly deliver: (kind: 'window' | 'piece' | 'windowEnd', bytes: Uint8Array) => Promise<Delivery>;
  /** Resolves when so many bytes may be sent. */
  readonly leave: (bytes: number) => Promise<void>;
}

/**
 * Resolves with `ok`, with `hasBlock` if the receiver already had it, else with the outcome of the first refused
 * frame. Rejects when the block can't be read.
 */
export async function sendBlock(
  { head, pieces }: BlockCopy,
  { deliver, leave }: BlockRoute,
): Promise<Delivery> {
  const begun = await deliver('window', head);
  if (begun !== 'ok') return begun;
  for await (const bytes of pieces()) {
    await leave(bytes.length);
    const delivery = await deliver('piece', bytes);
    if (delivery !== 'ok') return delivery;
  }
  const ended = await deliver('windowEnd', head);
  return ended === 'hasBlock' ? 'ok' : ended;
}

/** Retries a frame that a busy receiver could not store in time, until `isOver`. */
export async function sendPatiently(
  send: () => Promise<Delivery>,
  clock: Clock,
  isOver: () => boolean,
): Promise<Delivery> {
  for (let attempt = 1, pauseMs = againMs; ; attempt++, pauseMs *= 2) {
    if (isOver()) return 'lost';
    const delivery = await send();
    const isPassing = delivery === 'failed' || delivery === 'unknownStream';
    if (!isPassing || attempt === attemptsMax) return delivery;
    await delay(clock, pauseMs);
  }
}

interface CallOptions extends Pick<BlockRoute, 'leave'> {
  /** Sends frames to a node's workers and resolves with their encoded response. */
  readonly call: (frames: readonly ReplicaFrame[]) => Promise<readonly Uint8Array[]>;
  readonly clock: Clock;
  /** The node no longer needs the block. */
  readonly isOver: () => boolean;
}

/** As `sendBlock`, but with calls of its own, so that other frames for the node need not wait. */
export function fetchBlock(
  copy: BlockCopy,
  frame: Pick<ReplicaFrame, 'shard' | 'epoch' | 'stream' | 'dataEpoch'>,
  { call, clock, isOver, leave }: CallOptions,
): Promise<Delivery> {
  const send = async (kind: ReplicaFrame['kind'], bytes: Uint8Array): Promise<Delivery> => {
    try {
      const responses = await call([{ ...frame, kind, bytes }]);
      return responses.map((response) => decodeStatuses(response).get(frame.shard)).find(Boolean) ?? 'failed';
    } catch {
      return 'failed';
    }
  };
  return sendBlock(copy, {
    deliver: (kind, bytes) => sendPatiently(() => send(kind, bytes), clock, isOver),
    leave,
  });
}
