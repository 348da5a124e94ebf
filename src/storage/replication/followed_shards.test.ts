import assert from 'node:assert/strict';
import test from 'node:test';
import type { ShardEntry } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import type { WriteBatch } from '../../lib/model/index.ts';
import { DeterministicScheduler } from '../../lib/runtime/testing/index.ts';
import {
  type AppendOptions,
  type AppendOutcome,
  type BlockCopy,
  type BlockOptions,
  emptyOutcome,
  openStoreDirectory,
  type ShardStore,
} from '../tsdb/index.ts';
import { batchOf, type Row, storeOptions } from '../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../tsdb/testing/memory_engine.ts';
import { decodeStatuses, encodeFrames, encodeStatuses, type ReplicaFrame } from './frames.ts';
import { ReplicaNode, syncWithoutData } from './testing/replica_node.ts';

const beginMs = 1_700_000_000_000;

/** The owner's WAL records for these appends. */
async function recordsOf(...batches: readonly WriteBatch[]): Promise<readonly Uint8Array[]> {
  const { openEngine } = new MemoryDisk();
  const directory = await openStoreDirectory('owner', storeOptions({ openEngine }));
  const owner = await directory.openShard(0);
  const records: Uint8Array[] = [];
  owner.setReplicator((record) => void records.push(record));
  for (const batch of batches) await owner.append(batch, { epoch: 1, nowMs: beginMs });
  await directory.close();
  return records;
}

const [defining = new Uint8Array(), plain = new Uint8Array()] = await recordsOf(
  batchOf([{ __name__: 'a' }, beginMs, 1]),
  batchOf([{ __name__: 'a' }, beginMs + 1, 1]),
);

/** Node b, a replica of shard 0, with a fake store. */
class World {
  readonly scheduler = new DeterministicScheduler(1, beginMs);
  /** Active series. */
  series = 1;
  readonly appends: (PromiseWithResolvers<AppendOutcome> & AppendOptions)[] = [];
  readonly #store = {
    shard: 0,
    stats: () => ({ series: this.series }),
    setReplicator: () => undefined,
    sharedText: (text: string) => text,
    metadata: () => new Map(),
    lastSequence: 0,
    ...syncWithoutData,
    append: (_: WriteBatch, options: AppendOptions) => {
      options.precondition?.();
      options.onAdmitted?.(emptyOutcome());
      this.appends.push({ ...Promise.withResolvers<AppendOutcome>(), ...options });
      return this.appends.at(-1)?.promise;
    },
    hasBlock: async (head: Uint8Array) => `${Buffer.from(head)}` === 'known',
    receiveBlock: async (head: Uint8Array, { passOn }: BlockOptions) => {
      if (`${Buffer.from(head)}` === 'known') return undefined;
      return { put: async () => undefined, end: () => passOn?.({ head } as BlockCopy) };
    },
  } as unknown as ShardStore;
  /** Blocks that were offered to b's own follower. */
  readonly passed: string[] = [];
  isPassedOn = true;
  readonly #node = new ReplicaNode('b', this.scheduler, this.#store, async ([frame]) => {
    if (frame?.kind === 'block') this.passed.push(`${Buffer.from(frame.bytes)}`);
    return encodeStatuses(new Map([[0, this.isPassedOn ? 'hasBlock' : 'stale']]));
  });

  table(entry: Partial<ShardEntry>): void {
    this.#node.table({ epoch: 2, ...entry });
  }

  runOutOfRoom(): void {
    this.#node.hasRoom = false;
  }

  /** Lets the actor work, while time stands still. */
  turn(): Promise<void> {
    return this.scheduler.runUntilIdle();
  }

  async take(...frames: readonly Partial<ReplicaFrame>[]): Promise<string | undefined> {
    const whole = frames.map(
      (frame): ReplicaFrame => ({
        shard: 0,
        epoch: 2,
        stream: 1,
        kind: 'record',
        dataEpoch: 0,
        bytes: new Uint8Array(),
        ...frame,
      }),
    );
    const statuses = this.#node.followed.take(encodeFrames(whole).slice());
    await this.turn();
    return decodeStatuses(await statuses).get(0);
  }

  /**
   * Settles the pending appends and returns their epochs, marked `handed off` unless they were appended as a
   * follower.
   */
  appended(outcome: Partial<ReturnType<typeof emptyOutcome>> | Error = {}): string[] {
    return this.appends.splice(0).map(({ resolve, reject, epoch, isReplica }) => {
      if (outcome instanceof Error) reject(outcome);
      else resolve({ ...emptyOutcome(), ...outcome });
      return `${epoch}${isReplica ? '' : ' handed off'}`;
    });
  }
}

test('records are appended in their order, and acknowledged when all are stored', async () => {
  const world = new World();
  world.table({});
  const taken = world.take({ kind: 'begin' }, { bytes: defining }, { bytes: plain });
  await world.turn();
  assert.deepEqual(world.appended(), ['1', '1']);
  assert.equal(await taken, 'ok');
});

test('without room, a replica refuses the records of a catch-up, but not those that writes wait for', async () => {
  const large = batchOf([{ __name__: 'a', text: 'x'.repeat(20_000) }, beginMs, 1]);
  const [bytes = new Uint8Array()] = await recordsOf(large);
  for (const [inSync, status] of [
    [['a'], 'failed'],
    [['a', 'b'], 'ok'],
  ] as const) {
    const world = new World();
    world.table({ inSync });
    world.runOutOfRoom();
    const taken = world.take({ kind: 'begin' }, { bytes });
    await world.turn();
    world.appended();
    assert.equal(await taken, status);
  }
});

test('an unknown stream, or one that names an undefined series, has to restart', async () => {
  const world = new World();
  world.table({});
  assert.equal(await world.take({ bytes: defining }), 'unknownStream');
  assert.equal(await world.take({ kind: 'begin' }, { bytes: plain }), 'unknownStream');
  assert.equal(await world.take({ kind: 'begin', stream: 2 }, { bytes: defining }), 'unknownStream');
  // Earlier appends may fail later, when nothing awaits them. The worker must survive that.
  assert.equal(
    await world.take({ kind: 'begin' }, { bytes: defining }, { stream: 3, bytes: plain }),
    'unknownStream',
  );
  world.appended(new CodedError('store_failed', 'the disk'));
  await world.turn();
});

test('a stream that begins after records of an unknown stream is accepted', async () => {
  for (const lost of [{ stream: 7 }, { bytes: plain }]) {
    const world = new World();
    world.table({});
    await world.take({ kind: 'begin' });
    const begun = world.take(lost, { kind: 'begin', stream: 2 }, { stream: 2, bytes: defining });
    assert.equal(await begun, 'unknownStream');
    world.appended();
    const next = world.take({ stream: 2, bytes: plain });
    await world.turn();
    assert.deepEqual(world.appended(), ['1']);
    assert.equal(await next, 'ok');
  }
});

test('samples that hit a limit or failed to be written are not acknowledged', async () => {
  for (const outcome of [{ limited: 1 }, new CodedError('store_failed', 'the disk')]) {
    const world = new World();
    world.table({});
    const taken = world.take({ kind: 'begin' }, { bytes: defining });
    await world.turn();
    world.appended(outcome);
    assert.equal(await taken, 'unknownStream');
    assert.equal(await world.take({ bytes: plain }), 'unknownStream', 'the stream has ended');
  }
});

test('a numbered frame is stored once, and not after a gap', async () => {
  const world = new World();
  world.table({});
  const frames = [
    { kind: 'begin', bytes: Uint8Array.of(0), place: { index: 0 } },
    { bytes: defining, place: { index: 1 } },
  ] as const;
  const taken = [world.take(...frames), world.take(...frames)];
  await world.turn();
  assert.deepEqual([world.appended(), await Promise.all(taken)], [['1'], ['ok', 'ok']]);
  assert.equal(await world.take({ bytes: plain, place: { index: 3 } }), 'unknownStream');
  assert.deepEqual(world.appended(), []);
});

test('records of a past epoch, or of a shard that this node does not replicate, are refused', async () => {
  const refused = [{ epoch: 3 }, { owner: 'b' }, { replicas: ['a', 'c'], inSync: ['a'] }];
  for (const entry of refused) {
    const world = new World();
    world.table(entry);
    assert.equal(await world.take({ kind: 'begin' }), 'stale');
  }
});

test('a replica waits briefly for the table that names a new owner', async () => {
  const world = new World();
  world.table({ owner: 'b', epoch: 1 });
  const early = world.take({ kind: 'begin' });
  await world.turn();
  world.table({});
  await world.turn();
  assert.equal(await early, 'ok');
  const tooEarly = world.take({ kind: 'begin', epoch: 3 });
  await world.turn();
  world.scheduler.clock.advance(1_000);
  assert.equal(await tooEarly, 'failed');
});

test('a stream restarts when most of its series are gone, and not while they are active', async () => {
  const world = new World();
  world.table({});
  const [many = new Uint8Array()] = await recordsOf(
    batchOf(...Array.from({ length: 12_000 }, (_, n): Row => [{ a: `${n}` }, beginMs, 1])),
  );
  const take = async (frames: readonly Partial<ReplicaFrame>[]): Promise<string | undefined> => {
    const taken = world.take(...frames);
    await world.turn();
    world.appended();
    return taken;
  };
  for (const [series, then] of [
    [4_000, 'ok'],
    [2_000, 'unknownStream'],
  ] as const) {
    world.series = series;
    assert.equal(await take([{ kind: 'begin' }, { bytes: many }]), 'ok');
    assert.equal(await take([{ bytes: many }]), then);
  }
});

test('no appends are added while timed-out ones are still in progress', async () => {
  const world = new World();
  world.table({});
  const late = world.take({ kind: 'begin' }, { bytes: defining });
  await world.turn();
  const waiting = world.appends.splice(0);
  world.scheduler.clock.advance(5_000);
  assert.equal(await late, 'failed');
  assert.equal(await world.take({ bytes: defining }), 'failed');
  assert.deepEqual(world.appended(), []);
  for (const { resolve } of waiting) resolve(emptyOutcome());
  await world.turn();
  const taken = world.take({ bytes: plain });
  await world.turn();
  world.appended();
  assert.equal(await taken, 'ok');
});

test('thousands of records are stored in portions, yielding to other work in between', async () => {
  const world = new World();
  world.table({});
  const records = Array.from({ length: 600 }, () => ({ bytes: plain }));
  const taken = world.take({ kind: 'begin' }, { bytes: defining }, ...records);
  const counts: number[] = [];
  for (let stored = 0; stored < 601; stored += counts.at(-1) ?? 0) {
    await world.turn();
    counts.push(world.appended().length);
  }
  assert.deepEqual(counts, [250, 250, 101]);
  assert.equal(await taken, 'ok');
});

test('the owner accepts handed-off blocks from one node at a time, once all awaited replicas have them', async () => {
  const world = new World();
  let epoch = 2;
  const take = (kind: ReplicaFrame['kind'], stream: number, name: string): Promise<string | undefined> =>
    world.take({ kind: 'handOver', epoch }, { kind, epoch, stream, bytes: Buffer.from(name) });
  world.table({});
  assert.equal(await take('block', 7, 'a'), 'stale', 'as a replica');
  world.table({ owner: 'b', epoch: 3 });
  assert.equal(await take('block', 7, 'a'), 'stale');
  world.table({ owner: 'b', epoch: 4, holders: ['c'] });
  epoch = 4;
  assert.equal(await take('block', 7, 'known'), 'hasBlock');
  assert.equal(await take('block', 7, 'b'), 'ok');
  assert.equal(await take('block', 8, 'c'), 'failed', 'another has its turn');
  assert.equal(await take('piece', 8, 'c'), 'noBlock');
  assert.equal(await take('piece', 7, 'b'), 'ok');
  assert.deepEqual(world.passed, []);
  assert.equal(await take('blockEnd', 7, 'b'), 'ok');
  assert.deepEqual(world.passed, ['b']);
  assert.equal(await take('block', 8, 'c'), 'ok');
  world.isPassedOn = false;
  assert.equal(await take('blockEnd', 8, 'c'), 'noBlock');
  assert.equal(await take('block', 9, 'd'), 'ok');
  assert.equal(await take('block', 7, 'e'), 'failed');
  world.scheduler.clock.advance(10_000);
  assert.equal(await take('block', 7, 'e'), 'ok', 'a silent sender loses its turn');
});
