import assert from 'node:assert/strict';
import test from 'node:test';
import { Registry } from 'prom-client';
import { clusterVersions, singleEntry } from '../../cluster/index.ts';
import { CodedError, seededRandom, silentLogger } from '../../lib/base/index.ts';
import { Labels, WriteBatchBuilder } from '../../lib/model/index.ts';
import { DeterministicScheduler, TestInbox } from '../../lib/runtime/testing/index.ts';
import type { ControlMessage } from '../shards/index.ts';
import { ClusterView } from '../shards/index.ts';
import { inboxPeers, type PeerCall } from '../shards/testing/inbox_peers.ts';
import type { BlockCopy, ExportedBatch, ShardStore } from '../tsdb/index.ts';
import { decodeFrames, encodeStatuses, type FrameStatus } from './frames.ts';
import { Handoff } from './handoff.ts';

const version04 = clusterVersions['0.5'] - 1;
const queryTimeoutMs = 120_000;

function batch(epoch: number, value: number): ExportedBatch {
  const builder = new WriteBatchBuilder();
  builder.add(Labels.fromRecord({ a: 'b' }), 1000 + value, value);
  return { epoch, ...builder.finish() };
}

/** Node a with data of shard 0. The cluster is held at version 0.4, where the test can play the owner by its writes. */
class World {
  readonly scheduler = new DeterministicScheduler(1);
  readonly view = new ClusterView('a', 1, this.scheduler.clock);
  readonly control = new TestInbox<ControlMessage | PeerCall>('/control');
  data: (ExportedBatch | BlockCopy)[] = [batch(1, 1), batch(1, 2), batch(3, 3)];
  readonly written: string[] = [];
  readonly events: string[] = [];
  onWrite: () => void = () => undefined;
  /** Samples of each batch that the owner refuses because of a limit. */
  limited = 0;
  readonly handOver = new Handoff(
    this.view,
    {
      hosted: [0],
      isMine: () => true,
      store: () => {
        const samples = this.data.length;
        return { shard: 0, stats: () => ({ samples }), copy: () => this.data } as unknown as ShardStore;
      },
      change: async (_, { type }) => {
        if (type === 'barrier') return void this.events.push('settled');
        this.events.push('deleted');
        this.data = [];
      },
    },
    {
      write: async (_shard, { values }, options) => {
        this.onWrite();
        this.written.push(`${values[0]}@${options?.handOverEpoch}`);
        return {
          appended: 1,
          duplicates: 0,
          outOfOrder: 0,
          tooOld: 0,
          tooFarInFuture: 0,
          conflicts: 0,
          limited: this.limited,
          exemplarsRefused: 0,
          exemplarsOutOfOrder: 0,
        };
      },
    },
    {
      clock: this.scheduler.clock,
      log: silentLogger,
      registry: new Registry(),
      control: this.control,
      random: seededRandom(1),
      peers: inboxPeers(this.control),
      moves: { expect: () => undefined, awaitBudget: () => Promise.resolve() },
      queryTimeoutMs,
    },
  );
  #version = 0;

  /** Delivers a new table to the worker. */
  table(
    owner: string,
    epoch: number,
    holders: readonly string[],
    live: readonly string[] = ['a', 'b', 'c'],
  ): void {
    const others = holders.filter((holder) => holder !== owner);
    const entry = singleEntry(owner, epoch, others);
    this.view.update({
      self: 'a',
      version: version04,
      table: { version: ++this.#version, shards: [entry] },
      live,
    });
    this.handOver.check();
  }

  /** Answers pending reports to the Raft group, with `error` if given. */
  async reports(error?: CodedError): Promise<number> {
    await this.scheduler.runFor(0);
    const messages = this.control.takeAll();
    for (const message of messages) {
      assert.equal(message.type, 'handedOver');
      if (message.type !== 'handedOver') continue;
      if (error === undefined) message.replyTo.ok(undefined);
      else message.replyTo.fail(error);
    }
    await this.scheduler.runFor(0);
    return messages.length;
  }
}

test('all data is handed off under its own epoch, reported, and deleted once no query can read it', async () => {
  const world = new World();
  world.table('b', 4, ['b', 'a']);
  assert.equal(await world.reports(), 1);
  assert.deepEqual(world.written, ['1@1', '2@1', '3@3']);
  await world.scheduler.runFor(queryTimeoutMs * 2);
  assert.deepEqual(world.events, ['settled'], 'while the table has queries come here nothing is deleted');
  world.table('b', 4, ['b']);
  await world.scheduler.runFor(queryTimeoutMs);
  assert.deepEqual(world.events, ['settled']);
  await world.scheduler.runFor(40_000);
  assert.deepEqual(world.events, ['settled', 'deleted']);
  await world.scheduler.runFor(600_000);
  assert.equal(world.written.length, 3);
  assert.equal(world.scheduler.clock.pending, 0);
});

test('blocks are handed off unchanged, and skipped if the owner has them', async () => {
  const world = new World();
  const block = (name: string): BlockCopy => ({
    head: Buffer.from(name),
    samples: 9,
    async *pieces() {
      yield Buffer.from(`${name}1`);
      yield Buffer.from(`${name}2`);
    },
  });
  world.data = [block('a'), block('b'), batch(3, 3)];
  world.table('b', 4, ['b', 'a']);
  const sent: string[] = [];
  const responses: readonly FrameStatus[] = ['hasBlock', 'failed', 'ok', 'ok', 'hasBlock'];
  for (const response of responses) {
    await world.scheduler.runFor(200);
    const [message] = world.control.takeAll();
    assert.ok(message?.type === 'replicate' && message.nodeId === 'b');
    const [handOver, ...frames] = decodeFrames(message.frames);
    assert.equal(handOver?.kind, 'handOver');
    sent.push(...frames.map(({ kind, bytes }) => `${kind} ${Buffer.from(bytes)}`));
    assert.equal(frames[0]?.epoch, 4);
    message.replyTo.ok([encodeStatuses(new Map([[0, response]]))]);
  }
  assert.deepEqual(sent, ['block a', 'block b', 'block b', 'piece b1', 'piece b2', 'blockEnd b']);
  assert.equal(await world.reports(), 1);
  assert.deepEqual(world.written, ['3@3']);
});

test('nothing is handed off to an owner that is down, or while this node owns the shard', async () => {
  const world = new World();
  world.table('b', 4, ['b', 'a'], ['a', 'c']);
  world.table('a', 5, ['a']);
  assert.equal(await world.reports(), 0);
  assert.deepEqual(world.written, []);
});

test('a failed attempt restarts from the beginning after a pause, with a single timer', async () => {
  const world = new World();
  let failures = 2;
  world.onWrite = () => {
    if (world.written.length % 3 === 1 && failures-- > 0) throw new CodedError('shard_unavailable', 'no');
  };
  world.table('b', 4, ['b', 'a']);
  assert.equal(await world.reports(), 0);
  assert.equal(world.scheduler.clock.pending, 1);
  await world.scheduler.runFor(2_000);
  world.written.length = 0;
  await world.scheduler.runFor(4_000);
  assert.deepEqual(world.written, ['1@1', '2@1', '3@3']);
  assert.equal(await world.reports(), 1);
});

test('samples that the owner refuses because of a limit do not count as handed off', async () => {
  const world = new World();
  world.limited = 1;
  world.table('b', 4, ['b', 'a']);
  assert.equal(await world.reports(), 0);
  world.limited = 0;
  await world.scheduler.runFor(2_000);
  assert.equal(await world.reports(), 1);
});

test('a report that the Raft group refused is repeated without sending the data again', async () => {
  const world = new World();
  world.table('b', 4, ['b', 'a']);
  assert.equal(await world.reports(new CodedError('no_leader', 'nobody leads')), 1);
  await world.scheduler.runFor(1_000);
  assert.equal(await world.reports(), 0);
  await world.scheduler.runFor(1_000);
  assert.equal(await world.reports(), 1);
  assert.equal(world.written.length, 3);
});

test('data is kept if the ownership returns before its deletion, and handed off again later', async () => {
  const world = new World();
  world.table('b', 4, ['b', 'a']);
  await world.reports();
  world.table('b', 4, ['b']);
  await world.scheduler.runFor(10_000);
  world.table('a', 5, ['a', 'b']);
  await world.scheduler.runFor(300_000);
  assert.deepEqual(world.events, ['settled']);
  world.data.push(batch(5, 4));
  world.written.length = 0;
  world.table('b', 6, ['b', 'a']);
  assert.equal(await world.reports(), 1);
  assert.deepEqual(world.written, ['1@1', '2@1', '3@3', '4@5']);
});

test('a node that becomes a replica again keeps its data for a full query timeout after it stops being one', async () => {
  const world = new World();
  for (const _ of [1, 2]) {
    world.table('b', 4, ['b', 'a']);
    while ((await world.reports()) > 0);
    world.table('b', 4, ['b']);
    await world.scheduler.runFor(100_000);
    assert.ok(!world.events.includes('deleted'));
  }
  await world.scheduler.runFor(60_000);
  assert.equal(world.events.at(-1), 'deleted');
});

test('a new owner that takes over during a handoff receives everything, and only its epoch is reported', async () => {
  const world = new World();
  let moved = false;
  world.onWrite = () => {
    if (world.written.length === 1 && !moved) {
      moved = true;
      world.table('c', 5, ['c', 'b', 'a']);
    }
  };
  world.table('b', 4, ['b', 'a']);
  assert.equal(await world.reports(), 1);
  assert.deepEqual(world.written, ['1@1', '2@1', '1@1', '2@1', '3@3']);
});

test('local data that the shard table does not list is declared and then handed off', async () => {
  const world = new World();
  world.table('b', 4, ['b']);
  await world.scheduler.runFor(0);
  const [found] = world.control.takeAll();
  assert.ok(found?.type === 'foundData');
  assert.deepEqual(found.shards, [0]);
  assert.deepEqual(world.written, [], 'no query finds it here yet');
  found.replyTo.fail(new CodedError('no_leader', 'nobody leads'));
  await world.scheduler.runFor(2_000);
  const [again] = world.control.takeAll();
  assert.ok(again?.type === 'foundData');
  again.replyTo.ok(undefined);
  world.table('b', 4, ['b', 'a']);
  // Once more for the table that came meanwhile.
  while ((await world.reports()) > 0);
  assert.equal(world.written.length, 3);
  world.table('b', 4, ['b']);
  await world.scheduler.runFor(queryTimeoutMs + 40_000);
  assert.deepEqual(world.events, ['settled', 'deleted']);
});

test('nothing counts as declared under an old or provisional table', async () => {
  const world = new World();
  const table = { version: 7, shards: [singleEntry('a', 4)] };
  world.view.update({ self: 'a', version: version04, table, live: ['a'], isProvisional: true });
  await assert.rejects(world.handOver.declareAll(7, 1), { code: 'shard_unavailable' });
  world.view.update({ self: 'a', version: version04, table, live: ['a', 'b'] });
  await assert.rejects(world.handOver.declareAll(8, 1), { code: 'shard_unavailable' });
  world.view.update({
    self: 'a',
    table: { version: 8, shards: [singleEntry('b', 5)] },
    live: ['a', 'b'],
    unlisted: ['a'],
  });
  const declared = world.handOver.declareAll(8, 1);
  await world.scheduler.runFor(0);
  const [found] = world.control.takeAll();
  assert.ok(found?.type === 'foundData');
  found.replyTo.ok(undefined);
  await declared;
  assert.deepEqual(world.events, ['settled'], 'what was under way is counted, too');
});

test('samples that a former owner writes without a quorum are handed off again, in the same epoch', async () => {
  const world = new World();
  world.table('b', 4, ['b', 'a']);
  await world.reports();
  world.table('b', 4, ['b']);
  await world.scheduler.runFor(10_000);
  world.table('a', 4, ['b'], ['a']);
  await world.scheduler.runFor(300_000);
  assert.deepEqual(world.events, ['settled'], 'nothing is deleted that is in use again');
  world.written.length = 0;
  world.table('b', 4, ['b', 'a']);
  await world.reports();
  assert.equal(world.written.length, 3);
});

test('writes without a quorum during a report or a handoff are handed off too', async () => {
  for (const isReporting of [true, false]) {
    const world = new World();
    const ownForAWhile = (): void => {
      world.table('a', 4, ['b'], ['a']);
      world.data.push(batch(4, 4));
      world.table('b', 4, ['b', 'a']);
    };
    let hasOwned = isReporting;
    world.onWrite = () => {
      if (!hasOwned) ownForAWhile();
      hasOwned = true;
    };
    world.table('b', 4, ['b', 'a']);
    await world.scheduler.runFor(0);
    if (isReporting) ownForAWhile();
    while ((await world.reports()) > 0);
    assert.equal(world.written.at(-1), '4@4');
    assert.equal(world.written.filter((text) => text === '1@1').length, 2);
  }
});

test('records stored for an owner without a quorum are handed off, whatever was sent before', async () => {
  const world = new World();
  const table = (holders: readonly string[], version: number): void => {
    const entry = { ...singleEntry('b', 4, holders), replicas: ['b', 'a'] };
    const unlisted = ['a'];
    world.view.update({
      self: 'a',
      version: version04,
      table: { version, shards: [entry] },
      live: ['a', 'b'],
      unlisted,
    });
    world.handOver.check();
  };
  table(['a'], 7);
  await world.scheduler.runFor(0);
  const [report] = world.control.takeAll();
  assert.ok(report?.type === 'handedOver');
  world.data.push(batch(3, 4));
  await assert.rejects(
    world.handOver.declareAll(7, 1),
    { code: 'shard_unavailable' },
    'it is being reported',
  );
  report.replyTo.ok(undefined);
  assert.equal(await world.reports(), 1);
  assert.equal(world.written.at(-1), '4@3');
  table([], 8);
  world.data.push(batch(3, 5));
  const declared = world.handOver.declareAll(8, 2);
  await world.scheduler.runFor(0);
  for (const found of world.control.takeAll()) if (found.type === 'foundData') found.replyTo.ok(undefined);
  await declared;
  table(['a'], 9);
  assert.equal(await world.reports(), 1);
  assert.equal(world.written.at(-1), '5@3');
});

test('a replica that has completed its handoff is reported once', async () => {
  const world = new World();
  world.table('b', 4, ['b', 'a']);
  assert.equal(await world.reports(), 1);
  const entry = { ...singleEntry('b', 4), replicas: ['b', 'a'] };
  world.view.update({
    self: 'a',
    version: version04,
    table: { version: 99, shards: [entry] },
    live: ['a', 'b'],
  });
  world.handOver.check();
  assert.equal(await world.reports(), 0);
});

test('after the stop nothing starts and no timer is left', async () => {
  const world = new World();
  world.table('b', 4, ['b', 'a']);
  await world.reports();
  world.table('b', 4, ['b']);
  await world.scheduler.runFor(0);
  world.handOver.stop();
  assert.equal(world.scheduler.clock.pending, 0);
  world.table('c', 5, ['c', 'b', 'a']);
  await world.scheduler.runFor(600_000);
  assert.deepEqual(world.events, ['settled']);
  assert.equal(await world.reports(), 0);
});
