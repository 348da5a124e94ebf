import assert from 'node:assert/strict';
import test from 'node:test';
import { CodedError } from '../../lib/base/index.ts';
import { isCall, type Received } from '../../lib/calls/testing/index.ts';
import { WriteBatchBuilder } from '../../lib/model/index.ts';
import { DeterministicScheduler } from '../../lib/runtime/testing/index.ts';
import { changeInSyncCall, type SyncChange } from '../shards/index.ts';
import {
  type AppendOptions,
  FatalStoreError,
  type Replicate,
  type ShardStore,
  StoreError,
} from '../tsdb/index.ts';
import { encodeStatuses, type FrameStatus } from './frames.ts';
import { ReplicaNode, syncWithoutData } from './testing/replica_node.ts';

type Change = SyncChange & Pick<Received<SyncChange>, 'replyTo'>;

/** Node a, which owns shard 0 with b as its other replica, between a Raft group and a peer that the test plays. */
class World {
  readonly scheduler = new DeterministicScheduler(1);
  /** What b responds; undefined: nothing. */
  peer: FrameStatus | undefined = 'ok';
  readonly changes: Change[] = [];
  readonly settled: string[] = [];
  /** Syncs that have begun. */
  probes = 0;
  messages = 0;
  appendError: Error | undefined;
  #replicate: Replicate | undefined;
  readonly #store = {
    shard: 0,
    setReplicator: (replicate: Replicate | undefined) => {
      this.#replicate = replicate;
    },
    appendAll: async (_: unknown, { precondition }: AppendOptions) => {
      precondition?.();
      if (this.appendError !== undefined) throw this.appendError;
      await this.#replicate?.(new Uint8Array(1), {});
      return [];
    },
    metadata: () => new Map(),
    lastSequence: 1,
    ...syncWithoutData,
  } as unknown as ShardStore;
  readonly node = new ReplicaNode('a', this.scheduler, this.#store, async () => {
    this.messages++;
    if (this.peer === undefined) throw new CodedError('unavailable', 'b is down');
    return encodeStatuses(new Map([[0, this.peer]]));
  });
  readonly table = this.node.table.bind(this.node);

  constructor() {
    const { probed } = this.node;
    this.node.probed = async (request) => {
      this.probes++;
      if (this.peer === undefined) throw new CodedError('unavailable', 'b is down');
      return probed(request);
    };
  }

  /** `settled` lists it once it is acknowledged or has failed. */
  append(name: string): void {
    this.node.append(new WriteBatchBuilder().finish()).then(
      () => this.settled.push(name),
      () => this.settled.push(`no ${name}`),
    );
  }

  async pass(ms: number): Promise<void> {
    await this.scheduler.runFor(ms);
    for (const message of this.node.control.takeAll())
      if (isCall(changeInSyncCall, message))
        this.changes.push({ ...message.request, replyTo: message.replyTo });
  }

  /** The changes proposed to the Raft group since the last call, as `+b` and `-b`. */
  asked(): string[] {
    return this.changes.splice(0).map(({ nodeId, isInSync, replyTo }) => {
      replyTo.ok(undefined);
      return `${isInSync ? '+' : '-'}${nodeId}`;
    });
  }
}

/** A world whose worker has seen a table before it owned the shard. */
function newOwner(): World {
  const world = new World();
  world.table({ owner: 'b', epoch: 0 });
  return world;
}

test('an append waits for the in-sync replica, and for no other node', async () => {
  const world = newOwner();
  world.table({});
  world.append('one');
  await world.pass(100);
  assert.deepEqual(world.settled, ['one']);
  world.peer = undefined;
  world.append('two');
  await world.pass(1_000);
  assert.deepEqual(world.settled, ['one']);
  world.table({ inSync: ['a'], lastLeave: 3 });
  await world.pass(50);
  assert.deepEqual(world.settled, ['one', 'two']);
  world.append('three');
  await world.pass(50);
  assert.deepEqual(world.settled, ['one', 'two', 'three']);
});

test('the actor stores no write whose fence has become stale in its mailbox', async () => {
  for (const owner of ['a', 'b']) {
    const world = newOwner();
    world.table({});
    world.appendError = new Error('the store was reached');
    const refused = assert.rejects(world.node.append(new WriteBatchBuilder().finish()), {
      code: 'not_owner',
    });
    world.table({ owner, epoch: 2 });
    await world.pass(100);
    await refused;
  }
});

test('a replica that does not respond is removed, and awaited until it cannot serve queries by an older table', async () => {
  const world = newOwner();
  world.table({});
  world.peer = undefined;
  world.append('one');
  await world.pass(1_900);
  assert.deepEqual(world.asked(), []);
  await world.pass(500);
  assert.deepEqual(world.asked(), ['-b']);
  world.table({ inSync: ['a'], lastLeave: 3 });
  world.append('two');
  await world.pass(900);
  assert.deepEqual(world.settled, []);
  await world.pass(400);
  assert.deepEqual(world.settled, ['one', 'two']);
  world.append('three');
  await world.pass(50);
  assert.deepEqual(world.settled, ['one', 'two', 'three']);
});

test('a lagging replica is caught up, awaited, and then proposed to join', async () => {
  const world = newOwner();
  world.table({ inSync: ['a'] });
  await world.pass(1_000);
  assert.deepEqual([world.probes, world.changes.length], [1, 1]);
  world.peer = undefined;
  world.append('one');
  await world.pass(500);
  assert.deepEqual(world.settled, [], 'its joining may be committed already');
  assert.deepEqual(world.asked(), ['+b']);
  await world.pass(2_000);
  assert.deepEqual(world.asked(), ['-b']);
  world.table({ inSync: ['a'], lastLeave: 3 });
  await world.pass(50);
  assert.deepEqual(world.settled, ['one']);
});

test('a void join is proposed again, and none while the replica has a pending handoff', async () => {
  const world = newOwner();
  world.table({ inSync: ['a'], holders: ['b'] });
  await world.pass(10_000);
  assert.deepEqual(world.asked(), []);
  world.table({ inSync: ['a'] });
  await world.pass(1_000);
  assert.deepEqual(world.asked(), ['+b']);
  await world.pass(4_000);
  assert.deepEqual(world.asked(), []);
  await world.pass(2_000);
  assert.deepEqual(world.asked(), ['+b']);
});

test('a worker that starts as owner awaits replicas whose join it may have proposed, and removes them first', async () => {
  const world = new World();
  world.table({ inSync: ['a'] });
  world.peer = undefined;
  world.append('one');
  await world.pass(500);
  assert.deepEqual(world.settled, []);
  assert.deepEqual(world.asked(), ['-b']);
  world.peer = 'ok';
  world.table({ inSync: ['a'], lastLeave: 2 });
  await world.pass(1_000);
  assert.deepEqual(world.settled, ['one']);
  assert.deepEqual(world.asked(), ['+b']);
});

test('a node whose sync keeps failing can still be removed from the in-sync set', async () => {
  const world = newOwner();
  world.table({ inSync: ['a'] });
  world.peer = undefined;
  await world.pass(1_000);
  assert.ok(world.probes > 0);
  // The replica can also become awaited without a join, if the leader's table lists it as in sync.
  world.table({});
  world.append('one');
  await world.pass(3_000);
  assert.deepEqual(world.asked(), ['-b']);
});

test('no write is acknowledged once another node owns the shard or the epoch has ended', async () => {
  const world = newOwner();
  world.table({});
  world.peer = 'stale';
  world.append('one');
  await world.pass(500);
  world.table({ owner: 'b', epoch: 2 });
  await world.pass(50);
  assert.deepEqual(world.settled, ['no one']);
  await world.pass(5_000);
  assert.deepEqual(world.asked(), []);
});

test('a write that waits for replicas fails, to be repeated, when the quorum is lost', async () => {
  const world = newOwner();
  world.table({});
  world.peer = undefined;
  world.append('one');
  await world.pass(500);
  world.table({ replicas: ['a'], inSync: ['a'], holders: ['b'] }, ['a'], true);
  await world.pass(50);
  assert.deepEqual(world.settled, ['no one']);
  world.append('one');
  await world.pass(0);
  assert.deepEqual(world.settled, ['no one', 'one']);
});

test('when the quorum returns, the in-sync set is not accurate while an earlier join may be committed', async () => {
  const world = newOwner();
  world.table({ inSync: ['a'] });
  await world.pass(1_000);
  assert.deepEqual(world.asked(), ['+b']);
  world.peer = undefined;
  world.table({ inSync: ['a'] }, ['a'], true);
  world.append('one');
  await world.pass(50);
  world.table({ inSync: ['a'] });
  await world.pass(500);
  const { replication } = world.node;
  assert.deepEqual([world.settled, world.asked(), replication.isInSyncSetAccurate], [['one'], ['-b'], false]);
  world.table({ inSync: ['a'], lastLeave: 5 });
  await world.pass(50);
  assert.equal(replication.isInSyncSetAccurate, true);
});

test('a node that is down or does not respond is not proposed to join, even if it was caught up', async () => {
  const world = newOwner();
  world.table({});
  await world.pass(100);
  world.peer = undefined;
  world.append('one');
  await world.pass(2_500);
  assert.deepEqual(world.asked(), ['-b']);
  world.table({ inSync: ['a'], lastLeave: 3 });
  await world.pass(5_000);
  world.table({ inSync: ['a'], lastLeave: 3 }, ['a']);
  const { messages } = world;
  await world.pass(5_000);
  assert.deepEqual([world.asked(), world.messages], [[], messages]);
  world.peer = 'ok';
  await world.pass(5_000);
  assert.deepEqual(world.asked(), []);
  world.table({ inSync: ['a'], lastLeave: 3 });
  await world.pass(1_000);
  assert.deepEqual(world.asked(), ['+b']);
});

test('a new owner acknowledges nothing while a former replica can serve queries by the old table', async () => {
  for (const [replicas, peer] of [
    [['a'], 'failed'],
    [['a', 'c'], undefined],
  ] as const) {
    const world = new World();
    world.table({ owner: 'b', replicas: ['b', 'a'], inSync: ['b', 'a'] });
    await world.pass(0);
    world.peer = peer;
    world.table({ epoch: 2, replicas, inSync: ['a'] }, ['a', 'b', 'c']);
    world.append('one');
    await world.pass(600);
    assert.deepEqual(world.settled, []);
    // The fence ends when the node has the new table, or, if it does not respond, when its old table has
    // expired.
    if (peer === 'failed') world.peer = 'stale';
    await world.pass(peer === 'failed' ? 50 : 500);
    assert.deepEqual(world.settled, ['one']);
    world.append('two');
    await world.pass(50);
    assert.deepEqual(world.settled, ['one', 'two']);
  }
});

test('metrics show sent records, catch-ups, queued bytes and lagging replicas', async () => {
  const world = newOwner();
  const read = async (): Promise<number[]> => {
    const metrics = await world.node.registry.getMetricsAsJSON();
    return metrics.map(({ values }) => values[0]?.value ?? -1);
  };
  world.table({ inSync: ['a'] });
  await world.pass(1_000);
  world.peer = undefined;
  world.append('one');
  await world.pass(0);
  // Records, shards copied, bytes waiting, replicas late, and those of them that only balance.
  const [records, copied, waiting, late, balancing] = await read();
  assert.deepEqual([records, copied, late, balancing], [1, 1, 1, 0]);
  assert.ok((waiting ?? 0) > 0);
  world.peer = 'ok';
  await world.pass(300);
  world.table({});
  await world.pass(0);
  assert.deepEqual(await read(), [1, 1, 0, 0, 0]);
});

test('the timeout of a flapping replica doubles, and resets after five minutes', async () => {
  const world = newOwner();
  for (const [sinceMs, limitMs] of [
    [0, 2_000],
    [5_000, 4_000],
    [5_000, 8_000],
    [5_000, 8_000],
    [400_000, 2_000],
  ] as const) {
    world.table({});
    await world.pass(sinceMs);
    world.peer = undefined;
    world.append('one');
    await world.pass(limitMs - 100);
    assert.deepEqual(world.asked(), []);
    await world.pass(700);
    assert.deepEqual(world.asked(), ['-b']);
    world.peer = 'ok';
    world.table({ inSync: ['a'], lastLeave: 3 });
    await world.pass(1_000);
    assert.deepEqual(world.asked(), ['+b']);
  }
});

test('an actor that violates an invariant restarts, fails its writes, and settles the in-sync set again', async () => {
  const world = newOwner();
  world.table({ inSync: ['a'] });
  await world.pass(1_000);
  assert.deepEqual(world.asked(), ['+b']);
  world.peer = undefined;
  world.append('one');
  await world.pass(0);
  world.node.replication.actors.get(0)?.tell({ type: 'failed', error: new Error('a bug') });
  world.append('two');
  await world.pass(900);
  assert.deepEqual([world.settled, world.node.replication.isInSyncSetAccurate], [['no one'], false]);
  await world.pass(700);
  assert.deepEqual(
    [world.settled, world.asked()],
    [['no one'], ['-b']],
    'the earlier join may still be committed',
  );
  world.table({ inSync: ['a'], lastLeave: 3 });
  await world.pass(0);
  assert.deepEqual([world.settled, world.node.escalated], [['no one', 'two'], []]);
});

test('a store that cannot recover is escalated, and one that retries by itself is not', async () => {
  const world = newOwner();
  world.table({});
  for (const error of [
    new StoreError('store_failed', 'the disk is full'),
    new FatalStoreError('store_failed', 'a bug'),
  ]) {
    world.appendError = error;
    world.append(error.message);
    await world.pass(10);
  }
  assert.deepEqual(
    [world.settled, world.node.escalated],
    [['no the disk is full', 'no a bug'], [world.appendError]],
  );
});

test('an actor that keeps failing is escalated', async () => {
  const world = newOwner();
  for (let failures = 0; failures < 4; failures++) {
    assert.deepEqual(world.node.escalated, []);
    world.node.replication.actors.get(0)?.tell({ type: 'failed', error: new Error('a bug') });
    await world.pass(6_000);
  }
  assert.equal(world.node.escalated.length, 1);
});
