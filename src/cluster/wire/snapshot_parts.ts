/** Splits a large Raft snapshot over several calls and joins it again, so that no message size or call deadline limits it. */
import { create } from '@bufbuild/protobuf';
import {
  type RaftBatch,
  type RaftMessage,
  RaftSnapshotPartSchema,
} from '../../../proto/gen/torchring/v1/raft_pb.ts';
import { concatBytes } from '../../lib/base/index.ts';
import { ClusterFormatError } from '../../lib/rpc/index.ts';

export const snapshotPartBytes: number = 4 * 1024 * 1024;

/** The batches to send instead of this one, in order. */
export function splitSnapshots(batch: RaftBatch): RaftBatch[] {
  return batch.messages.flatMap(partsOf).map((message) => ({ ...batch, messages: [message] }));
}

function partsOf(message: RaftMessage): RaftMessage[] {
  if (message.body.case !== 'snapshot') return [message];
  const whole = message.body.value;
  const count = Math.max(1, Math.ceil(whole.state.length / snapshotPartBytes));
  return Array.from({ length: count }, (_, position) => {
    const state = whole.state.subarray(position * snapshotPartBytes, (position + 1) * snapshotPartBytes);
    const value = create(RaftSnapshotPartSchema, { position, count, snapshot: { ...whole, state } });
    return { ...message, body: { case: 'snapshotPart', value } };
  });
}

/** Holds the parts of one snapshot at a time. */
export class SnapshotJoiner {
  #partial: { readonly id: string; readonly parts: Uint8Array[] } | undefined;

  /** Replaces parts by their snapshot once it is complete. Throws ClusterFormatError after a gap; Raft then sends it again. */
  join({ messages }: RaftBatch): Pick<RaftBatch, 'messages'> {
    return { messages: messages.flatMap((message) => this.#receive(message) ?? []) };
  }

  #receive(message: RaftMessage): RaftMessage | undefined {
    const { from, term, body } = message;
    // A leader that sends entries has no use for an unfinished snapshot.
    if (body.case === 'append') this.#partial = undefined;
    if (body.case !== 'snapshotPart') return message;
    const { position, count, snapshot } = body.value;
    const id = `${from} ${term} ${snapshot?.lastIndex}`;
    if (position === 0) this.#partial = { id, parts: [] };
    const partial = this.#partial;
    if (snapshot === undefined || partial?.id !== id || partial.parts.length !== position)
      throw new ClusterFormatError(`part ${position} of a Raft snapshot is out of order`);
    if (partial.parts.push(snapshot.state) < count) return undefined;
    this.#partial = undefined;
    return {
      ...message,
      body: { case: 'snapshot', value: { ...snapshot, state: concatBytes(partial.parts) } },
    };
  }
}
