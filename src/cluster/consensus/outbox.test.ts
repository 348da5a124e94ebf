import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftBatch } from '../../../proto/gen/torchring/v1/raft_pb.ts';
import { silentLogger } from '../../lib/base/index.ts';
import type { RaftMessage } from '../raft/types.ts';
import { raftFromWire, raftResponseToWire } from '../wire/raft_codec.ts';
import { SnapshotJoiner, snapshotPartBytes } from '../wire/snapshot_parts.ts';
import { PeerOutbox } from './outbox.ts';

const state = Buffer.alloc(2 * snapshotPartBytes + 1, 'abc');
const snapshot = { lastIndex: 9, lastTerm: 1, voters: [], state };
const message: RaftMessage = { from: 'a', to: 'b', term: 1, sentMs: 0, body: { kind: 'snapshot', snapshot } };

/** Raft emits the snapshot during a call of the peer, again while it is queued, and again while it is being sent. */
async function sentBatches(): Promise<RaftBatch[]> {
  const batches: RaftBatch[] = [];
  const call = async (_address: string, _method: string, batch: RaftBatch) => {
    batches.push(batch);
    return raftResponseToWire([], 0);
  };
  const outbox = new PeerOutbox({ call } as never, () => 'address', {
    metrics: { raftCalls: { inc: () => undefined } } as never,
    log: silentLogger,
    unlisted: { incarnation: 0, hear: () => undefined },
  });
  assert.equal(outbox.answer('b', () => outbox.add(message)).length, 0);
  outbox.add(message);
  outbox.flush('group', () => undefined);
  outbox.add(message);
  await new Promise(setImmediate);
  return batches;
}

test('a large snapshot is sent once, in parts, and arrives whole after an attempt that lost a part', async () => {
  const batches = await sentBatches();
  const joiner = new SnapshotJoiner();
  assert.equal(batches.length, 3);
  assert.throws(() => batches.toSpliced(1, 1).map((batch) => joiner.join(batch)), /out of order/);
  const received = batches.flatMap((batch) => raftFromWire(joiner.join(batch)));
  assert.deepEqual(
    received.map(({ body }) => body.kind === 'snapshot' && state.equals(body.snapshot.state)),
    [true],
  );
});
