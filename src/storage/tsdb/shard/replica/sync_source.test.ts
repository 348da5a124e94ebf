import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Matcher, MatchType } from '../../../../lib/model/index.ts';
import { FaultyDisk } from '../../testing/faulty_disk.ts';
import { batchOf, storeOptions } from '../../testing/fixtures.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { printSamples, readAll } from '../../testing/read_back.ts';
import { beginMs } from '../../testing/shard_commands.ts';
import { copyShard } from '../../testing/shard_copy.ts';
import { noStamps } from '../../wal/stamps.ts';
import type { ShardStore } from '../shard_store.ts';
import { openStoreDirectory } from '../store/store_directory.ts';
import { ReplicaBatches } from './replica_batches.ts';

const minuteMs = 60_000;

async function withStores(run: (owner: ShardStore, replica: ShardStore) => Promise<void>): Promise<void> {
  const directory = await openStoreDirectory(
    'both',
    storeOptions({ openEngine: new MemoryDisk().openEngine }),
  );
  try {
    await run(await directory.openShard(1), await directory.openShard(2));
  } finally {
    await directory.close();
  }
}

/** One sample of `a`, and one of a series that comes anew each minute. */
function scrape(store: ShardStore, minute: number): Promise<unknown> {
  const nowMs = beginMs + minute * minuteMs;
  const batch = batchOf([{ __name__: 'a' }, nowMs, minute], [{ __name__: 'b', n: `${minute}` }, nowMs, 1]);
  return store.append(batch, { epoch: 1, nowMs });
}

/**
 * Replays the records after `sequence` on the replica and returns their number; undefined if some have left
 * the WAL.
 */
async function catchUp(
  owner: ShardStore,
  replica: ShardStore,
  sequence: number,
  bytesMax: number,
): Promise<number | undefined> {
  const [{ syncSource: source }, batches] = [owner, new ReplicaBatches()];
  const stream = source.stream(true);
  let count = 0;
  for (let missing = source.missing(noStamps, sequence); missing !== undefined;) {
    const page = await source.records(missing, bytesMax);
    if (page === undefined || page.hasGaps) return undefined;
    for (const { definitions = [], record } of page.records.map(({ bytes }) => stream.prepare(bytes)))
      for (const bytes of [...definitions, record]) {
        const { batch, epoch } = batches.batchOf(bytes);
        await replica.append(batch, { epoch, nowMs: beginMs, isReplica: true });
      }
    count += page.records.length;
    missing = source.missing(noStamps, page.throughSequence);
  }
  return count;
}

for (const bytesMax of [1, 200, 1 << 20]) {
  test(`a replica gets the records that it missed and no others, in pages of ${bytesMax} bytes`, () =>
    withStores(async (owner, replica) => {
      for (let minute = 0; minute < 40; minute++) await scrape(owner, minute);
      assert.equal(await catchUp(owner, replica, 0, bytesMax), 40);
      const left = owner.lastSequence;
      const last = Array.from({ length: 50 }, (_, i) => scrape(owner, 40 + i));
      assert.equal(await catchUp(owner, replica, left, bytesMax), 50);
      await Promise.all(last);
      assert.deepEqual(printSamples(await readAll(replica)), printSamples(await readAll(owner)));
      assert.equal(await catchUp(owner, replica, owner.lastSequence, bytesMax), 0);
    }));
}

test('records stay available across a deletion, and flushed ones name the range of their blocks', () =>
  withStores(async (owner, replica) => {
    for (let minute = 0; minute < 40; minute++) await scrape(owner, minute);
    const early = owner.lastSequence - 20;
    await owner.delete([Matcher.create(MatchType.Equal, '__name__', 'a')], beginMs, beginMs);
    assert.equal(await catchUp(owner, replica, early, 1), 20);
    for (let minute = 40; minute < 200; minute++) await scrape(owner, minute);
    await owner.flushHead();
    assert.equal(await catchUp(owner, replica, early, 1), undefined);
    const { syncSource: source } = owner;
    const blocks = source.blockHeaders(source.blockRangesSince(early, true));
    assert.equal(
      blocks.reduce((sum, { samples }) => sum + samples, 0),
      399,
    );
    await scrape(owner, 400);
    assert.deepEqual(source.blockRangesSince(owner.lastSequence, true), []);
    assert.equal(await catchUp(owner, replica, owner.lastSequence - 1, 1), 1);
  }));

test("closing a store ends a handoff's read", async () => {
  const directory = await openStoreDirectory('a', storeOptions({ openEngine: new MemoryDisk().openEngine }));
  const store = await directory.openShard(1);
  for (let minute = 0; minute < 3; minute++) await scrape(store, minute);
  const reading = copyShard(store)[Symbol.asyncIterator]();
  assert.equal((await reading.next()).done, false);
  const next = copyShard(store)[Symbol.asyncIterator]().next();
  const maintained = directory.maintain();
  await directory.close();
  await maintained;
  await next.catch(() => undefined);
});

test('records that are still being written are waited for', async () => {
  const disk = new FaultyDisk(new MemoryDisk().openEngine);
  const directory = await openStoreDirectory('owner', storeOptions({ openEngine: disk.openEngine }));
  const owner = await directory.openShard(1);
  const { promise, resolve } = Promise.withResolvers<void>();
  disk.gate = promise;
  const appended = scrape(owner, 0);
  const page = owner.syncSource.records(owner.syncSource.missing(noStamps) ?? assert.fail(), 1);
  await new Promise((done) => setImmediate(done));
  resolve();
  assert.equal((await page)?.records.length, 1);
  await appended;
  await directory.close();
});

test('the definitions that one record needs come in parts of about 1 MiB', () =>
  withStores(async (owner, replica) => {
    const scrapeAt = (nowMs: number) => {
      const sample = (i: number) => [{ __name__: 'a', sql: `${i}`.padEnd(4_096) }, nowMs, i] as const;
      return owner.append(batchOf(...Array.from({ length: 1_000 }, (_, i) => sample(i))), {
        epoch: 1,
        nowMs,
      });
    };
    await scrapeAt(beginMs);
    const left = owner.lastSequence;
    await scrapeAt(beginMs + minuteMs);
    const { syncSource: source } = owner;
    const page = await source.records(source.missing(noStamps, left) ?? assert.fail(), 1 << 20);
    const { definitions = [] } = source.stream(true).prepare(page?.records[0]?.bytes ?? assert.fail());
    assert.deepEqual(
      definitions.map(({ length }) => Math.round(length / 2 ** 20)),
      [1, 1, 1, 1],
    );
    await catchUp(owner, replica, left, 1 << 20);
    assert.equal((await readAll(replica)).length, 1_000);
  }));
