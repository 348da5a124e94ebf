import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { ShardEntry } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { Matcher, MatchType } from '../../lib/model/index.ts';
import { DeterministicScheduler } from '../../lib/runtime/testing/index.ts';
import { openStoreDirectory, type ShardStore } from '../tsdb/index.ts';
import { batchOf, printColumns, type Row, storeOptions } from '../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../tsdb/testing/memory_engine.ts';
import { encodeStatuses, type FrameStatus, type ReplicaFrame } from './frames.ts';
import { ReplicaNode } from './testing/replica_node.ts';

const beginMs = 1_700_000_000_000;

/** Owner a and replica b with real stores; the test commits what the owner proposes. */
class Pair {
  readonly scheduler = new DeterministicScheduler(1, beginMs + 3 * 3_600_000);
  readonly a: ReplicaNode;
  readonly b: ReplicaNode;
  readonly stores: readonly [ShardStore, ShardStore];
  /** The kinds of the frames that b was sent. */
  readonly kinds: string[] = [];
  isDown = false;
  /** Sees each message first, and may respond in b's place. */
  intercept: (frames: readonly ReplicaFrame[]) => FrameStatus | undefined = () => undefined;
  entry: Partial<ShardEntry> = {};
  /** Of the next scrape. */
  second = 0;

  private constructor(stores: readonly [ShardStore, ShardStore]) {
    this.stores = stores;
    this.b = new ReplicaNode('b', this.scheduler, stores[1], () => assert.fail('a follower sends nothing'));
    this.a = new ReplicaNode('a', this.scheduler, stores[0], async (frames, payload) => {
      if (this.isDown) throw new CodedError('unavailable', 'b is down');
      this.kinds.push(...frames.map(({ kind }) => kind));
      const status = this.intercept(frames);
      return status === undefined ? this.b.followed.take(payload) : encodeStatuses(new Map([[0, status]]));
    });
  }

  /** Both are in sync, with a minute of scrapes. */
  static async open(context: TestContext): Promise<Pair> {
    const open = async (): Promise<ShardStore> => {
      const directory = await openStoreDirectory(
        'store',
        storeOptions({ openEngine: new MemoryDisk().openEngine }),
      );
      context.after(() => directory.close());
      return directory.openShard(0);
    };
    const pair = new Pair([await open(), await open()]);
    pair.#table({});
    await pair.scrape(60);
    await pair.pass(50_000);
    return pair;
  }

  #table(entry: Partial<ShardEntry>): void {
    this.entry = entry;
    for (const node of [this.a, this.b]) node.table(entry, this.isDown ? ['a'] : ['a', 'b']);
  }

  /** Node b misses 20 scrapes. A new epoch begins when it leaves, so that they are not queued for it. */
  async miss(meanwhile?: () => Promise<unknown>): Promise<void> {
    this.isDown = true;
    this.#table({ epoch: 2, inSync: ['a'] });
    await this.scrape(20);
    await meanwhile?.();
    this.isDown = false;
    this.kinds.length = 0;
    this.#table({ epoch: 2, inSync: ['a'] });
  }

  /** Each has a series of its own. */
  scrapeNow(): Promise<unknown> {
    const second = this.second++;
    const rows = ['a', 'b', `new_${second}`].map(
      (name): Row => [{ __name__: name }, beginMs + second * 1000, second],
    );
    return this.a.append(batchOf(...rows));
  }

  async scrape(count: number): Promise<void> {
    await this.scheduler.runUntilSettled(Promise.all(Array.from({ length: count }, () => this.scrapeNow())));
  }

  async pass(ms: number): Promise<void> {
    await this.scheduler.runFor(ms);
    for (const message of this.a.control.takeAll()) {
      assert.ok(message.type === 'changeInSync' && message.isInSync);
      this.#table({ epoch: 2 });
      message.replyTo.ok(undefined);
    }
  }

  /** Within two seconds b is in sync again and has the owner's samples. */
  async assertCaughtUp(): Promise<void> {
    await this.pass(2_000);
    assert.equal(this.entry.inSync, undefined);
    const [a, b] = await Promise.all(
      this.stores.map(async (store) => printColumns(await store.select([], 0, Infinity))),
    );
    assert.deepEqual(b, a);
  }

  /** The samples of metric `a` on each replica. */
  samplesOfA(): Promise<number[]> {
    const matchers = [Matcher.create(MatchType.Equal, '__name__', 'a')];
    return Promise.all(
      this.stores.map(
        async (store) => (await store.select(matchers, 0, Infinity))[0]?.timestamps.length ?? 0,
      ),
    );
  }

  count(kind: string): number {
    return this.kinds.filter((one) => one === kind).length;
  }
}

test('a replica that was down gets the records it missed, and then those that came meanwhile', async (context) => {
  const pair = await Pair.open(context);
  await pair.miss();
  pair.intercept = (frames) => {
    if (pair.count('record') > 0 && frames.length >= 20) for (let i = 0; i < 5; i++) void pair.scrapeNow();
    return undefined;
  };
  await pair.assertCaughtUp();
  assert.deepEqual(new Set(pair.kinds), new Set(['begin', 'definitions', 'record']));
  assert.equal(pair.count('record'), 25);
});

test('a full copy replaces records that were flushed, or that a deletion has overtaken', async (context) => {
  const matchers = [Matcher.create(MatchType.Equal, '__name__', 'new_70')];
  for (const [change, kind] of [
    [(pair: Pair) => pair.stores[0].flushHead(), 'blockEnd'],
    [(pair: Pair) => pair.stores[0].delete(matchers, 0, Infinity), 'batch'],
  ] as const) {
    const pair = await Pair.open(context);
    await pair.miss(() => change(pair));
    await pair.assertCaughtUp();
    assert.deepEqual([pair.count(kind), pair.count('record')], [1, 0]);
  }
});

test('a frame that a busy replica could not store is sent again alone; a lost block starts over', async (context) => {
  for (const [status, blocks] of [
    ['failed', 1],
    ['noBlock', 2],
  ] as const) {
    const pair = await Pair.open(context);
    await pair.miss(() => pair.stores[0].flushHead());
    pair.intercept = ([frame]) => (frame?.kind === 'piece' && pair.count('piece') === 1 ? status : undefined);
    await pair.assertCaughtUp();
    assert.deepEqual([pair.count('block'), pair.count('piece')], [blocks, 2]);
  }
});

test('a block that the replica already has is sent by its header only', async (context) => {
  const pair = await Pair.open(context);
  for (const store of pair.stores) await store.flushHead();
  pair.second = 7_200;
  const matchers = [Matcher.create(MatchType.Equal, '__name__', 'new_7210')];
  await pair.miss(() => pair.stores[0].delete(matchers, beginMs + 61_000, Infinity));
  await pair.assertCaughtUp();
  assert.deepEqual([pair.count('block'), pair.count('piece')], [1, 0]);
});

test('a catch-up whose reads fail is tried again', async (context) => {
  const pair = await Pair.open(context);
  await pair.miss();
  const read = context.mock.method(pair.stores[0], 'recordsSince');
  read.mock.mockImplementationOnce(() => Promise.reject(new Error('the disk')));
  await pair.assertCaughtUp();
  assert.equal(read.mock.callCount(), 2);
});

test("a record keeps the owner's order with a deletion, whichever replica learns of that first", async (context) => {
  for (const [first, second, left] of [
    ['a', 'b', 1],
    ['b', 'a', 0],
  ] as const) {
    const pair = await Pair.open(context);
    pair[first].learnDeletion('a');
    const written = pair.scrapeNow();
    await pair.pass(500);
    pair[second].learnDeletion('a');
    await pair.assertCaughtUp();
    await written;
    assert.deepEqual(await pair.samplesOfA(), [left, left]);
  }
});

test('a handed-off batch loses what was deleted since it was read, and waits for a deletion that it has seen', async (context) => {
  const pair = await Pair.open(context);
  const handOff = (lastDeletion: number) =>
    pair.scheduler.runUntilSettled(
      pair.a.append(batchOf([{ __name__: 'a' }, beginMs + 90_000, 1]), lastDeletion),
    );
  await assert.rejects(handOff(1), /has not applied the latest deletion/);
  for (const node of [pair.a, pair.b]) node.learnDeletion('a');
  await handOff(0);
  assert.deepEqual(await pair.samplesOfA(), [0, 0]);
  await handOff(1);
  assert.deepEqual(await pair.samplesOfA(), [1, 1]);
});

test('a deletion at any step of a full copy applies to the copied samples', async (context) => {
  for (const step of ['block', 'piece', 'blockEnd', 'batch']) {
    const pair = await Pair.open(context);
    await pair.miss(() =>
      step === 'batch' ? pair.stores[0].applyDeletions([], 0) : pair.stores[0].flushHead(),
    );
    pair.intercept = (frames) => {
      if (frames.some(({ kind }) => kind === step))
        for (const node of [pair.a, pair.b]) node.learnDeletion('a');
      return undefined;
    };
    await pair.assertCaughtUp();
    assert.deepEqual(await pair.samplesOfA(), [0, 0], step);
  }
});

test('a block without deleted series is not copied again after a deletion', async (context) => {
  const pair = await Pair.open(context);
  for (const store of pair.stores) await store.flushHead();
  pair.second += 7_200;
  await pair.miss(async () => {
    for (const node of [pair.a, pair.b]) node.learnDeletion('new_7270');
  });
  await pair.assertCaughtUp();
  assert.deepEqual([pair.count('block'), pair.count('piece')], [1, 0]);
});

test('a stalled copy delays neither a deletion nor a flush, and includes the flushed samples', async (context) => {
  const [store] = (await Pair.open(context)).stores;
  const blocks: number[] = [];
  for await (const part of store.copy(1)) {
    if ('head' in part) blocks.push(part.samples);
    if (store.stats().blocks > 0) continue;
    await store.delete([Matcher.create(MatchType.Equal, '__name__', 'b')], 0, Infinity);
    await store.flushHead();
  }
  assert.deepEqual(blocks, [120]);
});

test('a shard with too many tombstones refuses a new deletion, but applies committed ones', async (context) => {
  const [store] = (await Pair.open(context)).stores;
  await store.flushHead();
  store.assertRoomForDeletion();
  const range = { matchers: [Matcher.create(MatchType.Equal, '__name__', 'a')], fromMs: 0, toMs: Infinity };
  await store.applyDeletions(Array(1025).fill(range), 1);
  assert.throws(() => store.assertRoomForDeletion(), { code: 'window_tombstones_full' });
});

test('a deletion does not hide a received block from a catch-up', async (context) => {
  const [store, other] = (await Pair.open(context)).stores;
  await other.append(batchOf([{ __name__: 'c' }, beginMs, 1]), { epoch: 1, nowMs: beginMs });
  await other.flushHead();
  for await (const { head, pieces } of other.copyBlocks(0, Infinity)) {
    const intake = await store.receiveBlock(head);
    for await (const piece of pieces()) await intake?.put(piece);
    await intake?.end();
  }
  await store.applyDeletions([], 1);
  assert.equal(await store.recordsSince(store.lastSequence, 1), undefined);
});

test('while a deletion is delayed, newer samples are stored and older ones wait', async (context) => {
  const pair = await Pair.open(context);
  context.mock.method(pair.stores[0], 'applyDeletions', () => new Promise(() => undefined));
  pair.a.learnDeletion('b', beginMs + 61_000);
  await pair.scheduler.runUntilSettled(pair.a.append(batchOf([{ __name__: 'c' }, beginMs + 62_000, 1])));
  void pair.scrapeNow();
  await pair.pass(1_000);
  assert.deepEqual(await pair.samplesOfA(), [60, 60]);
});
