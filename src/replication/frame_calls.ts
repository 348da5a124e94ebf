/** Brings frames to the workers of another node that have their shards. */
import type { ActorRef } from '../runtime/index.ts';
import type { ControlMessage, Neighbours } from '../shards/index.ts';
import { lineKinds } from '../shards/index.ts';
import { encodeFrames, type ReplicaFrame } from './frames.ts';

const callDeadlineMs = 5_000;
const marginMs = 500;

export interface FrameCallDeps {
  readonly control: ActorRef<ControlMessage>;
  readonly neighbours?: Pick<Neighbours, 'lineTo'>;
}

/**
 * Over lines to the workers; where there is none, by way of the control threads. Resolves with what they answer, encoded. Rejects when
 * some may not have arrived.
 */
export async function bringFrames(
  { control, neighbours }: FrameCallDeps,
  node: string,
  frames: readonly ReplicaFrame[],
): Promise<readonly Uint8Array[]> {
  const byLine = Map.groupBy(frames, ({ shard }) => neighbours?.lineTo(node, shard));
  const answers = Array.from(byLine, async ([line, own]): Promise<readonly Uint8Array[]> => {
    const payload = encodeFrames(own);
    if (line !== undefined) return [await line.ask(lineKinds.copies, payload)];
    const shards = [...new Set(own.map(({ shard }) => shard))];
    const message = { nodeId: node, shards, frames: payload.slice(), deadlineMs: callDeadlineMs };
    return control.ask((replyTo) => ({ type: 'copy', ...message, replyTo }), callDeadlineMs + marginMs);
  });
  return (await Promise.all(answers)).flat();
}
