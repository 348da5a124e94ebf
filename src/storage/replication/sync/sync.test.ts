import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { CodedError } from '../../../lib/base/index.ts';
import { FloatHistogram, Labels, Matcher, MatchType, WriteBatchBuilder } from '../../../lib/model/index.ts';
import { type BlockCopy, openStoreDirectory, type ShardStore } from '../../tsdb/index.ts';
import { batchOf, type Row, storeOptions } from '../../tsdb/testing/fixtures.ts';
import { MemoryDisk } from '../../tsdb/testing/memory_engine.ts';
import { copyShard } from '../../tsdb/testing/shard_copy.ts';
import { beginMs, Pair } from '../testing/pair.ts';

const named = (name: string): Matcher[] => [Matcher.create(MatchType.Equal, '__name__', name)];
const bulkKinds = ['block', 'batch', 'headPart'];

test('a replica gets the records that it missed by its stamps, and then those that came meanwhile', async (context) => {
  const pair = await Pair.open(context);
  await pair.miss();
  pair.intercept = (frames) => {
    if (frames.length >= 20) for (let i = 0; i < 5; i++) void pair.scrapeNow();
    return undefined;
  };
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('record', ...bulkKinds), [25, 0, 0, 0]);
});

test('blocks replace the records that were flushed by its stamps, and older blocks are not offered', async (context) => {
  const pair = await Pair.open(context);
  for (const store of pair.stores) await store.flushHead();
  pair.second = 7_200;
  await pair.miss(() => pair.stores[0].flushHead());
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('block', 'blockEnd', 'record'), [1, 1, 0]);
});

test('a received block is sent by its stamps to a replica that has all records', async (context) => {
  const [pair, other] = [await Pair.open(context), (await Pair.open(context)).stores[1]];
  await other.append(batchOf([{ __name__: 'c' }, beginMs - 7_200_000, 1]), {
    epoch: 1,
    nowMs: beginMs,
    bypassOutOfOrder: true,
  });
  await other.flushHead();
  await pair.miss(async () => {
    for await (const copy of other.copyBlocks(0, beginMs - 1)) await pair.addBlock(copy);
  });
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('blockEnd', 'batch', 'headPart'), [1, 0, 0]);
});

test('a catch-up sends only the missed records, even after a deletion and restarts of both replicas', async (context) => {
  const pair = await Pair.open(context);
  await pair.miss(async () => {
    await pair.restart();
    for (const node of [pair.a, pair.b]) node.learnDeletion('a', beginMs + 70_000);
    await pair.scheduler.runUntilSettled(
      pair.a.append(batchOf([{ __name__: 'a' }, beginMs + 1, 1]), undefined, true),
    );
  });
  await pair.assertCaughtUp();
  assert.deepEqual(
    [pair.counts('record', ...bulkKinds), await pair.samplesOfA()],
    [
      [21, 0, 0, 0],
      [10, 10],
    ],
  );
});

test('a replica on an older copy of its disk gets the records since that copy', async (context) => {
  const pair = await Pair.open(context);
  const copy = pair.disks[1].copy();
  await pair.scrape(30);
  await pair.miss(() => pair.restart(copy));
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('record', ...bulkKinds), [50, 0, 0, 0]);
});

test('an empty replica gets the head in its chunks, keeps it through a restart and a flush, and can pass it on', async (context) => {
  const pair = await Pair.open(context);
  const loose = new WriteBatchBuilder();
  loose.add(Labels.fromRecord({ __name__: 'a' }), beginMs + 500, 0.5);
  loose.addHistogram(
    Labels.fromRecord({ __name__: 'h' }),
    beginMs,
    new FloatHistogram({ schema: 0, count: 1, sum: 1 }),
  );
  await pair.scheduler.runUntilSettled(pair.a.append(loose.finish(), undefined, true));
  await pair.miss(() => pair.restart('empty'));
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('headPart', 'batch', 'record'), [1, 0, 0]);
  await pair.restart();
  await pair.assertEqual();
  const [owner, replica] = pair.stores;
  assert.equal(replica.syncSource.missing(owner.syncSource.stamps), undefined, 'it has nothing to hand off');
  const missing = replica.syncSource.missing(new Map()) ?? assert.fail();
  assert.equal((await replica.syncSource.records(missing, Infinity))?.records.length, 83);
  await replica.flushHead();
  await pair.restart();
  await pair.assertEqual();
  assert.deepEqual([pair.stores[1].stats().series, pair.stores[1].stats().walBytes], [0, 0]);
});

test('an empty replica also gets a block that no mark covers', async (context) => {
  const pair = await Pair.open(context);
  await pair.stores[0].flushHead();
  context.mock.method(Object.getPrototypeOf(pair.stores[0].syncSource), 'blockRangesSince', () => []);
  pair.second = 7_200;
  await pair.miss(() => pair.restart('empty'));
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('blockEnd'), [1]);
});

test('a block that arrives during a sync is marked at the replica, which passes it on by that mark', async (context) => {
  const [pair, other] = [await Pair.open(context), (await Pair.open(context)).stores[1]];
  const oldMs = beginMs - 2 * 7_200_000;
  await other.append(batchOf([{ __name__: 'c' }, oldMs, 1]), {
    epoch: 1,
    nowMs: beginMs,
    bypassOutOfOrder: true,
  });
  await other.flushHead();
  await pair.stores[0].flushHead();
  pair.second = 7_200;
  await pair.miss(() => pair.restart('empty'));
  let isAdded = false;
  pair.intercept = (frames) =>
    !isAdded && frames.some(({ kind }) => kind === 'blockMark') ? 'failed' : undefined;
  while (!pair.kinds.includes('blockMark')) await pair.scheduler.runFor(50);
  for await (const copy of other.copyBlocks(0, oldMs)) await pair.addBlock(copy);
  isAdded = true;
  await pair.assertCaughtUp();
  const { syncSource } = pair.stores[1];
  const marked = syncSource.blockHeaders(syncSource.blockRangesSince(0, false));
  assert.deepEqual(marked.map(({ minTimeMs }) => minTimeMs).sort(), [oldMs, beginMs]);
});

test('a copy of the head that was interrupted is merged with the next one', async (context) => {
  const pair = await Pair.open(context);
  await pair.miss(() => pair.restart('empty'));
  pair.intercept = (frames) =>
    pair.counts('headPart')[0] === 1 && frames.some(({ kind }) => kind === 'merge') ? 'stale' : undefined;
  await pair.pass(300);
  await pair.scrape(5);
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('headPart'), [2]);
  await pair.restart();
  await pair.assertEqual();
});

test('a replica hands off the records that its owner lacks before it is caught up', async (context) => {
  const pair = await Pair.open(context);
  await pair.miss(() =>
    pair.stores[1].append(batchOf([{ __name__: 'a' }, beginMs + 60_500, 7]), { epoch: 1, nowMs: beginMs }),
  );
  await pair.pass(1_000);
  assert.ok(pair.b.timesAhead > 0);
  assert.deepEqual([pair.kinds, pair.entry.inSync], [[], ['a']]);
  assert.equal(await pair.handOff(), 1);
  await pair.assertCaughtUp();
  assert.deepEqual([await pair.samplesOfA(), await pair.handOff()], [[81, 81], 0]);
});

test('a block that the owner passed on and never stored is handed off to it', async (context) => {
  const [pair, other] = [await Pair.open(context), (await Pair.open(context)).stores[1]];
  const old = batchOf([{ __name__: 'c' }, beginMs - 7_200_000, 1]);
  await other.append(old, { epoch: 1, nowMs: beginMs, bypassOutOfOrder: true });
  await other.flushHead();
  const full = context.mock.method(pair.stores[0], 'receiveBlock', async () => {
    throw new CodedError('unavailable', 'no room');
  });
  for await (const copy of other.copyBlocks(0, beginMs - 1)) await assert.rejects(pair.addBlock(copy));
  full.mock.restore();
  await pair.miss();
  await pair.pass(1_000);
  await pair.handOff();
  await pair.assertCaughtUp();
  assert.equal((await pair.stores[0].select(named('c'), 0, beginMs)).length, 1);
});

/** A store with one block of that metric. All such blocks have the same time range. */
async function storeWithBlock(context: TestContext, name: string): Promise<ShardStore> {
  const directory = await openStoreDirectory(
    'store',
    storeOptions({ openEngine: new MemoryDisk().openEngine }),
  );
  context.after(() => directory.close());
  const store = await directory.openShard(0);
  store.syncTarget.startStamping();
  await store.append(batchOf([{ __name__: name }, beginMs - 7_200_000, 1]), {
    epoch: 1,
    nowMs: beginMs - 7_200_000,
  });
  await store.flushHead();
  return store;
}

async function blockOf(context: TestContext, name: string): Promise<BlockCopy> {
  for await (const copy of (await storeWithBlock(context, name)).copyBlocks(0, Infinity)) return copy;
  assert.fail('the store has no block');
}

/** Begins an import, and holds it before the owner stores the block. `held` lets it continue, or fails it. */
async function holdImport(
  context: TestContext,
  pair: Pair,
  copy: BlockCopy,
): Promise<[held: PromiseWithResolvers<void>, added: Promise<void>]> {
  const [reached, held] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const hold = (): Promise<void> => {
    reached.resolve();
    return held.promise;
  };
  context.mock.method(pair.stores[0].syncTarget, 'expectBlock', hold, { times: 1 });
  const added = pair.a.actor.ask<void>((replyTo) => ({ type: 'addBlock', copy, replyTo }), 60_000);
  await pair.scheduler.runUntilSettled(reached.promise);
  return [held, added];
}

test('a block that the owner never stored is handed off to it, also after the record of another block', async (context) => {
  const pair = await Pair.open(context);
  const [known, lost] = [await blockOf(context, 'known'), await blockOf(context, 'lost')];
  await pair.addBlock(known);
  const [held, added] = await holdImport(context, pair, lost);
  await pair.addBlock(known);
  held.reject(new CodedError('unavailable', 'no room'));
  await assert.rejects(pair.scheduler.runUntilSettled(added));
  await pair.pass(3_000);
  assert.ok(pair.b.timesAhead > 0);
  await pair.handOff();
  await pair.assertCaughtUp();
  assert.equal((await pair.stores[0].select(named('lost'), 0, beginMs)).length, 1);
});

test('a follower offers a block of a handoff that the owner passed on and never stored', async (context) => {
  const pair = await Pair.open(context);
  const sender = await storeWithBlock(context, 'lost');
  context.mock.method(pair.stores[0].syncTarget, 'expectBlock', () => Promise.reject(new Error('the disk')), {
    times: 1,
  });
  await pair.handOff(sender);
  await pair.pass(3_000);
  assert.ok(pair.b.timesAhead > 0);
  await pair.handOff();
  await pair.assertCaughtUp();
});

test('a follower does not offer the blocks whose records it has', async (context) => {
  const pair = await Pair.open(context);
  for (const name of ['first', 'second']) await pair.addBlock(await blockOf(context, name));
  await pair.handOff(await storeWithBlock(context, 'third'));
  await pair.restart();
  await pair.assertCaughtUp();
  assert.equal(pair.b.timesAhead, 0);
});

test('a replica that returns while a block is being added gets it, also after it has taken another block', async (context) => {
  const pair = await Pair.open(context);
  const [known, missed] = [await blockOf(context, 'known'), await blockOf(context, 'missed')];
  await pair.addBlock(known);
  const importing = Promise.withResolvers<Awaited<ReturnType<typeof holdImport>>>();
  await pair.miss(() => holdImport(context, pair, missed).then(importing.resolve));
  const [held, added] = await importing.promise;
  await pair.assertCaughtUp();
  await pair.addBlock(known);
  held.resolve();
  await pair.scheduler.runUntilSettled(added);
  await pair.assertCaughtUp();
});

test('a replica that was down during a repeated import is still offered the block', async (context) => {
  const pair = await Pair.open(context);
  for (const store of pair.stores) await store.flushHead();
  pair.second = 7_200;
  await pair.scrape(1);
  await pair.miss(async () => {
    for await (const copy of pair.stores[0].copyBlocks(0, Infinity)) await pair.addBlock(copy);
  });
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('block', 'blockEnd'), [1, 0]);
});

test('on data without stamps, an in-sync replica adopts those of its owner, and one that is behind gets a copy', async (context) => {
  for (const isBehind of [false, true]) {
    const pair = await Pair.open(context);
    if (isBehind) await pair.miss();
    for (const store of pair.stores) store.syncTarget.forgetStamps();
    pair.kinds.length = 0;
    await pair.restart();
    if (isBehind) await pair.handOff();
    await pair.assertCaughtUp();
    assert.deepEqual(pair.counts('adopt', ...bulkKinds), isBehind ? [0, 0, 0, 1] : [1, 0, 0, 0]);
    if (!isBehind) assert.equal(pair.b.timesAhead, 0);
    await pair.miss(() => pair.restart());
    await pair.assertCaughtUp();
    assert.deepEqual(pair.counts('record', ...bulkKinds), [20, 0, 0, 0]);
  }
});

test('a replica that has forgotten its stamps after damage offers and gets everything', async (context) => {
  const pair = await Pair.open(context);
  await pair.miss(async () => {
    pair.stores[1].syncTarget.forgetStamps();
    await pair.restart();
  });
  assert.equal(await pair.handOff(), 0);
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('headPart'), [1]);
});

test('a head that is handed off reaches the owner and its followers in chunks, and later records name its series', async (context) => {
  const pair = await Pair.open(context);
  const [other] = (await Pair.open(context)).stores;
  const rows = (timeMs: number) => batchOf([{ __name__: 'a' }, timeMs, 7], [{ __name__: 'c' }, timeMs, 7]);
  other.setReplicator(undefined);
  await other.append(rows(beginMs + 500), { epoch: 1, nowMs: beginMs, bypassOutOfOrder: true });
  other.syncTarget.forgetStamps();
  pair.kinds.length = 0;
  await pair.handOff(other);
  assert.deepEqual(await pair.samplesOfA(), [61, 61]);
  await pair.scheduler.runUntilSettled(pair.a.append(rows(beginMs + 90_000)));
  assert.deepEqual(pair.counts('headPart', 'begin'), [1, 0]);
  await pair.restart();
  await pair.assertEqual();
  const [owner, replica] = pair.stores;
  assert.equal((await replica.select(named('c'), 0, Infinity))[0]?.timestamps.length, 2);
  assert.equal(owner.syncSource.missing(replica.syncSource.stamps), undefined);
  assert.equal(replica.syncSource.missing(owner.syncSource.stamps), undefined);
});

test('remote write sees the new samples of a head that is handed off', async (context) => {
  const pair = await Pair.open(context);
  const [owner, replica] = pair.stores;
  await pair.miss(() =>
    replica.append(batchOf([{ __name__: 'c' }, beginMs, 7]), { epoch: 1, nowMs: beginMs }),
  );
  replica.syncTarget.forgetStamps();
  const counts: number[] = [];
  owner.observer = {
    accepted: ({ count }) => {
      counts.push(count);
      return [];
    },
    blockReceived: () => assert.fail(),
  };
  await pair.handOff();
  assert.deepEqual(counts, [1]);
});

test('a message that a busy replica failed to store is resent; a block that it lost is sent from the start', async (context) => {
  for (const [status, blocks] of [
    ['failed', 1],
    ['noBlock', 2],
  ] as const) {
    const pair = await Pair.open(context);
    await pair.miss(() => pair.stores[0].flushHead());
    pair.intercept = ([frame]) =>
      frame?.kind === 'piece' && pair.counts('piece')[0] === 1 ? status : undefined;
    await pair.assertCaughtUp();
    assert.deepEqual(pair.counts('block', 'piece'), [blocks, 2]);
  }
});

test('a block that the replica already has is sent by its header only, also after a deletion of other series', async (context) => {
  const pair = await Pair.open(context);
  for (const store of pair.stores) await store.flushHead();
  pair.second += 7_200;
  await pair.miss(async () => {
    pair.stores[0].syncTarget.forgetStamps();
    await pair.restart();
    for (const node of [pair.a, pair.b]) node.learnDeletion('new_7270');
  });
  await pair.handOff();
  await pair.assertCaughtUp();
  assert.deepEqual(pair.counts('block', 'piece'), [1, 0]);
});

test('a sync whose reads fail is tried again', async (context) => {
  const pair = await Pair.open(context);
  await pair.miss();
  const read = context.mock.method(Object.getPrototypeOf(pair.stores[0].syncSource), 'records');
  read.mock.mockImplementationOnce(() => Promise.reject(new Error('the disk')));
  await pair.assertCaughtUp();
  assert.equal(read.mock.callCount(), 2);
});

test('a deletion at any step of a copy applies to the copied samples', async (context) => {
  for (const step of ['block', 'piece', 'blockEnd', 'headPart', 'record']) {
    const pair = await Pair.open(context);
    await pair.miss(async () => {
      if (step === 'headPart') await pair.restart('empty');
      else if (step !== 'record') await pair.stores[0].flushHead();
    });
    pair.intercept = (frames) => {
      if (frames.some(({ kind }) => kind === step))
        for (const node of [pair.a, pair.b]) node.learnDeletion('a');
      return undefined;
    };
    await pair.assertCaughtUp();
    assert.deepEqual(await pair.samplesOfA(), [0, 0], step);
  }
});

test('both replicas order a record and a deletion as the owner did, whichever learns of the deletion first', async (context) => {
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

test('a handed-off batch is subject to later deletions, and is refused until the owner has the earlier ones', async (context) => {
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

test('a stalled copy delays neither a deletion nor a flush, and includes the flushed samples', async (context) => {
  const [store] = (await Pair.open(context)).stores;
  const blocks: number[] = [];
  for await (const part of copyShard(store)) {
    if ('head' in part) blocks.push(part.samples);
    if (store.stats().blocks > 0) continue;
    await store.delete(named('b'), 0, Infinity);
    await store.flushHead();
  }
  assert.deepEqual(blocks, [120]);
});

test('a shard with too many tombstones refuses a new deletion, but applies committed ones', async (context) => {
  const [store] = (await Pair.open(context)).stores;
  await store.flushHead();
  store.assertRoomForDeletion();
  const range = { matchers: named('a'), fromMs: 0, toMs: Infinity };
  await store.applyDeletions(Array(1025).fill(range), 1);
  assert.throws(() => store.assertRoomForDeletion(), { code: 'window_tombstones_full' });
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

test('a catch-up cuts its messages by the labels that their records need', async (context) => {
  const pair = await Pair.open(context);
  const scrapeTargets = async () => {
    const timeMs = beginMs + pair.second++ * 1000;
    for (let target = 0; target < 12; target++) {
      const row = (i: number): Row => [{ __name__: 'q', sql: `${target} ${i}`.padEnd(32_768) }, timeMs, i];
      const batch = batchOf(...Array.from({ length: 64 }, (_, i) => row(i)));
      await pair.scheduler.runUntilSettled(pair.a.append(batch));
    }
  };
  await scrapeTargets();
  await pair.miss(scrapeTargets);
  const mebibytes: number[] = [];
  pair.intercept = (frames) => {
    mebibytes.push(Math.round(frames.reduce((sum, { bytes }) => sum + bytes.length, 0) / 2 ** 20));
    return undefined;
  };
  await pair.assertCaughtUp();
  assert.deepEqual(
    mebibytes.filter((size) => size > 0),
    [16, 8],
  );
});
