import assert from 'node:assert/strict';
import test from 'node:test';
import { Registry } from 'prom-client';
import { CodedError, seededRandom, silentLogger } from '../base/index.ts';
import type { ShardEntry } from '../cluster/index.ts';
import { WriteBatchBuilder } from '../model/index.ts';
import { DeterministicScheduler, TestInbox } from '../runtime/testing/index.ts';
import type { ControlMessage } from '../shards/index.ts';
import { ClusterView } from '../shards/index.ts';
import { inboxPeers, type PeerCall } from '../shards/testing/inbox_peers.ts';
import type { ExportedBatch, ShardStore } from '../tsdb/index.ts';
import { decodeFrames, encodeStatuses, type FrameStatus } from './frames.ts';
import { Replication } from './replication.ts';

type Replicate = (record: Uint8Array) => Promise<void> | undefined;
type Change = Extract<ControlMessage, { type: 'changeInSync' }>;

/** Node a, which owns shard 0 with b as its other replica, between a Raft group and a peer that the test plays. */
class World {
  readonly scheduler = new DeterministicScheduler(1);
  readonly view = new ClusterView('a', 1, this.scheduler.clock);
  readonly control = new TestInbox<ControlMessage | PeerCall>('/control');
  /** What b answers; undefined: nothing. */
  peer: FrameStatus | undefined = 'ok';
  readonly changes: Change[] = [];
  readonly settled: string[] = [];
  readonly registry = new Registry();
  exports = 0;
  data: readonly ExportedBatch[] = [];
  #replicate: Replicate | undefined;
  readonly #store = {
    setReplicator: (replicate: Replicate | undefined) => {
      this.#replicate = replicate;
    },
    definitions: () => [],
    lastSequence: 1,
    recordsSince: () => Promise.resolve(undefined),
    copy: () => {
      this.exports++;
      return this.data;
    },
  } as unknown as ShardStore;
  readonly replication = new Replication(
    this.view,
    {
      hosted: [0],
      isMine: () => true,
      store: () => this.#store,
      host: () => Promise.reject(new Error('open')),
    },
    {
      control: this.control,
      random: seededRandom(1),
      peers: inboxPeers(this.control),
      clock: this.scheduler.clock,
      log: silentLogger,
      registry: this.registry,
      moves: { begin: () => undefined, leave: () => Promise.resolve() },
    },
  );
  #version = 0;

  table(entry: Partial<ShardEntry>, live: readonly string[] = ['a', 'b'], isProvisional = false): void {
    const shard = { owner: 'a', epoch: 1, replicas: ['a', 'b'], inSync: ['a', 'b'], holders: [], ...entry };
    this.view.update({
      self: 'a',
      table: { version: ++this.#version, shards: [shard] },
      live,
      isProvisional,
    });
    this.replication.reconcile();
  }

  /** As an append does: `settled` says when it would be acknowledged. */
  append(name: string): void {
    const stored = this.#replicate?.(new Uint8Array(1)) ?? Promise.resolve();
    stored.then(
      () => this.settled.push(name),
      () => this.settled.push(`no ${name}`),
    );
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 50) {
      await this.scheduler.runFor(50);
      for (const message of this.control.takeAll()) this.#take(message);
    }
    await this.scheduler.runFor(0);
  }

  #take(message: ControlMessage | PeerCall): void {
    if (message.type === 'changeInSync') this.changes.push(message);
    if (message.type !== 'replicate') return;
    const { peer } = this;
    if (peer === undefined) message.replyTo.fail(new CodedError('unavailable', 'nobody is there'));
    else {
      const statuses = new Map(decodeFrames(message.frames).map(({ shard }) => [shard, peer]));
      message.replyTo.ok([encodeStatuses(statuses)]);
    }
  }

  /** What the Raft group was asked for since, as `+b` and `-b`. */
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

test('an append waits for the replica in sync, and for nobody else', async () => {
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

test('who does not result is asked to leave, and awaited until it may answer no query by an older table', async () => {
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

test('who is behind gets everything, is awaited, and then asked to join', async () => {
  const world = newOwner();
  world.table({ inSync: ['a'] });
  await world.pass(1_000);
  assert.deepEqual([world.exports, world.changes.length], [1, 1]);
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

test('a joining that came to nothing is asked for again, and not before a holder has handed off', async () => {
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

test('a worker that starts as owner awaits who may have been asked to join, and has it leave first', async () => {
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

test('while a node gets everything of one shard it can still be taken out of another', async () => {
  const world = newOwner();
  world.data = [{ epoch: 1, ...new WriteBatchBuilder().finish() }];
  world.table({ inSync: ['a'] });
  world.peer = undefined;
  await world.pass(1_000);
  assert.equal(world.exports, 1);
  // Another way to be awaited than by joining: the leader's table has it in sync.
  world.table({});
  world.append('one');
  await world.pass(3_000);
  assert.deepEqual(world.asked(), ['-b']);
});

test('with another owner, or by an ownership that is over, nothing is acknowledged', async () => {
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

test('what waited for others is made once more when the cluster has no quorum', async () => {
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

test('a node that is down, or does not answer, is not asked to join, whatever it had', async () => {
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
  await world.pass(5_000);
  assert.deepEqual(world.asked(), []);
  world.peer = 'ok';
  await world.pass(5_000);
  assert.deepEqual(world.asked(), []);
  world.table({ inSync: ['a'], lastLeave: 3 });
  await world.pass(1_000);
  assert.deepEqual(world.asked(), ['+b']);
});

test('who had the shard until now can answer no query by the table from before when anything is acknowledged', async () => {
  for (const [replicas, peer] of [
    [['a'], 'failed'],
    [['a', 'c'], undefined],
  ] as const) {
    const world = new World();
    world.table({ owner: 'b', replicas: ['b', 'a'], inSync: ['b', 'a'] });
    world.peer = peer;
    world.table({ epoch: 2, replicas, inSync: ['a'] }, ['a', 'b', 'c']);
    world.append('one');
    await world.pass(600);
    assert.deepEqual(world.settled, []);
    // It has heard of the table; or it does not answer, and its table is too old by now.
    if (peer === 'failed') world.peer = 'stale';
    await world.pass(peer === 'failed' ? 50 : 500);
    assert.deepEqual(world.settled, ['one']);
    world.append('two');
    await world.pass(50);
    assert.deepEqual(world.settled, ['one', 'two']);
  }
});

test('metrics tell what was sent, what waits, and who is late', async () => {
  const world = newOwner();
  const read = async (): Promise<number[]> => {
    const metrics = await world.registry.getMetricsAsJSON();
    return metrics.map(({ values }) => values[0]?.value ?? -1);
  };
  world.table({ inSync: ['a'] });
  await world.pass(1_000);
  world.append('one');
  // Records, shards copied, bytes waiting, replicas late.
  const [records, copied, waiting, late] = await read();
  assert.deepEqual([records, copied, late], [1, 1, 1]);
  assert.ok((waiting ?? 0) > 0);
  await world.pass(100);
  world.table({});
  assert.deepEqual(await read(), [1, 1, 0, 0]);
});

test('who is late again and again is waited for longer, and after a while as anybody', async () => {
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
