/**
 * How a sealed window goes to another node as it is: its head, which that one may know, then piece by piece, and the head again.
 */
import { type Clock, delay } from '../base/index.ts';
import type { WindowCopy } from '../tsdb/index.ts';
import { decodeStatuses, type ReplicaFrame } from './frames.ts';
import type { Delivery } from './peer_link.ts';

/** Pause before something is sent again that the receiver could not take now; doubled each time. */
const againMs = 200;
const attemptsMax = 8;

export interface WindowWay {
  /** Resolves with what became of a frame. */
  readonly deliver: (kind: 'window' | 'piece' | 'windowEnd', bytes: Uint8Array) => Promise<Delivery>;
  /** Resolves when so many bytes may be sent. */
  readonly leave: (bytes: number) => Promise<void>;
}

/**
 * Resolves with `ok`, with `hasWindow` when it was there before, else with what became of the first frame that was not taken.
 * Rejects when the window can't be read.
 */
export async function sendWindow(
  { head, pieces }: WindowCopy,
  { deliver, leave }: WindowWay,
): Promise<Delivery> {
  const begun = await deliver('window', head);
  if (begun !== 'ok') return begun;
  for await (const bytes of pieces()) {
    await leave(bytes.length);
    const delivery = await deliver('piece', bytes);
    if (delivery !== 'ok') return delivery;
  }
  const ended = await deliver('windowEnd', head);
  return ended === 'hasWindow' ? 'ok' : ended;
}

/** What a busy receiver could not store in time it is sent again, and not all that came before, until that `isOver`. */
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

interface CallOptions extends Pick<WindowWay, 'leave'> {
  /** Brings frames to a node's workers; resolves with what they answer, encoded. */
  readonly call: (frames: readonly ReplicaFrame[]) => Promise<readonly Uint8Array[]>;
  readonly clock: Clock;
  /** The node need not have the window any more. */
  readonly isOver: () => boolean;
}

/** As `sendWindow`, by calls of its own: what else goes to the node need not wait for it. */
export function bringWindow(
  copy: WindowCopy,
  frame: Pick<ReplicaFrame, 'shard' | 'epoch' | 'stream' | 'dataEpoch'>,
  { call, clock, isOver, leave }: CallOptions,
): Promise<Delivery> {
  const send = async (kind: ReplicaFrame['kind'], bytes: Uint8Array): Promise<Delivery> => {
    try {
      const answers = await call([{ ...frame, kind, bytes }]);
      return answers.map((answer) => decodeStatuses(answer).get(frame.shard)).find(Boolean) ?? 'failed';
    } catch {
      return 'failed';
    }
  };
  return sendWindow(copy, {
    deliver: (kind, bytes) => sendPatiently(() => send(kind, bytes), clock, isOver),
    leave,
  });
}
