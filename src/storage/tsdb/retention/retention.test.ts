import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type SteppedClock, steppedClock } from '../../../lib/base/testing/stepped_clock.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import type { ShardStore } from '../shard/shard_store.ts';
import {
  openStoreDirectory,
  type StoreDirectory,
  type StoreOptions,
} from '../shard/store/store_directory.ts';
import type { AppendOutcome } from '../shard/write/verdicts.ts';
import { diskError } from '../testing/faulty_disk.ts';
import { batchOf, storeOptions } from '../testing/fixtures.ts';
import { MemoryDisk } from '../testing/memory_engine.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

/** One shard with a retention of 35 days. */
class Store {
  readonly uptime = new VirtualClock(0);
  readonly clock: SteppedClock = steppedClock(this.uptime, 1000 * dayMs + hourMs);
  readonly disk = new MemoryDisk();
  directory!: StoreDirectory;
  shard!: ShardStore;

  /** Moves the wall clock by `stepMs` while the store is closed. */
  async restart(stepMs = 0, changes: Partial<StoreOptions> = {}): Promise<void> {
    await this.directory?.close();
    this.clock.offsetMs += stepMs;
    const own = { clock: this.clock, openEngine: this.disk.openEngine, retentionMs: 35 * dayMs };
    this.directory = await openStoreDirectory(
      'store',
      storeOptions({ ...own, distrustsClock: true, ...changes }),
    );
    this.shard = await this.directory.openShard(0);
    await this.directory.confirmTime();
  }

  append(aheadMs = 0, name = 'm', isReplica = false): Promise<AppendOutcome> {
    const nowMs = this.clock.nowMs();
    return this.shard.append(batchOf([{ __name__: name }, nowMs + aheadMs, 1]), {
      epoch: 1,
      nowMs,
      isReplica,
    });
  }

  /** Returns the number of samples afterwards. */
  async run(forMs: number): Promise<number> {
    this.uptime.advance(forMs);
    await this.directory.maintain();
    return this.shard.stats().samples;
  }
}

async function withMonth(context: TestContext, changes: Partial<StoreOptions> = {}): Promise<Store> {
  const store = new Store();
  await store.restart(0, changes);
  context.after(() => store.directory.close());
  for (let day = -29; day <= 0; day++) await store.append(day * dayMs);
  assert.equal(await store.run(60_000), 30);
  return store;
}

for (const [origin, distrustsClock] of [
  ['with', true],
  ['without', false],
] as const) {
  test(`starts with the clock 40 days ahead delete nothing from a store ${origin} a confirmed time`, async (context) => {
    const store = await withMonth(context, { distrustsClock });
    await store.restart(40 * dayMs);
    await store.append();
    await store.restart();
    // Long enough for the head to be flushed, which leaves the floor in the future.
    assert.equal(await store.run(2 * dayMs), 31);
    await store.restart(-40 * dayMs);
    assert.equal((await store.append()).appended, 1);
    await store.restart();
    assert.equal(await store.run(hourMs), 32);
  });
}

test('real downtime counts once the node has been up for as long, across restarts', async (context) => {
  const store = await withMonth(context);
  await store.restart(4 * dayMs);
  assert.equal(await store.run(3 * dayMs), 30);
  await store.restart();
  assert.equal(await store.run(dayMs), 28);
});

test('retention resumes after a jump of decades', async (context) => {
  const store = await withMonth(context);
  await store.restart(20_000 * dayMs);
  await store.append();
  assert.equal(await store.run(37 * dayMs), 0);
});

for (const aheadMs of [60_000, 2 * hourMs, 40 * dayMs]) {
  test(`an owner whose clock is ${aheadMs} ms ahead does not block writes at its successor`, async (context) => {
    const store = await withMonth(context);
    const { blocks } = store.shard.stats();
    await store.append(aheadMs, 'm', true);
    await store.run(1000);
    assert.equal(store.shard.stats().blocks, blocks);
    assert.equal((await store.append()).appended, 1);
    await store.run(aheadMs - 5000);
    assert.equal((await store.append()).appended, 1);
    await store.run(60_000);
    await store.append();
    assert.equal((await store.append(-1000)).outOfOrder, 1);
  });
}

test("a sender's own future sample makes the next one out of order, as in Prometheus", async (context) => {
  const store = await withMonth(context);
  await store.append(300_000);
  assert.equal((await store.append()).outOfOrder, 1);
});

test('the retention size counts the WAL', async (context) => {
  const store = await withMonth(context);
  const { blocks, blocksBytes, walBytes } = store.shard.stats();
  for (const [retentionBytes, left] of [
    [blocksBytes + walBytes, blocks],
    [blocksBytes + walBytes - 1, blocks - 1],
  ] as const) {
    store.directory.configure({ retentionMs: 0, retentionBytes, outOfOrderWindowMs: 0, exemplarsMax: 0 });
    await store.run(0);
    assert.equal(store.shard.stats().blocks, left);
  }
});

test('a sample that lost a conflict is deleted with its block by the retention size', async (context) => {
  const store = await withMonth(context);
  const read = async (): Promise<number[]> =>
    (await store.shard.select([], 0, store.clock.nowMs())).flatMap(({ values }) => [...values]);
  const nowMs = store.clock.nowMs();
  const late = batchOf([{ __name__: 'm' }, store.shard.stats().minTimeMs, 2]);
  assert.equal((await store.shard.append(late, { epoch: 1, nowMs, bypassOutOfOrder: true })).appended, 1);
  assert.deepEqual(await read(), Array(30).fill(1));
  const { blocksBytes, walBytes } = store.shard.stats();
  const retentionBytes = blocksBytes + walBytes - 1;
  store.directory.configure({ retentionMs: 0, retentionBytes, outOfOrderWindowMs: 0, exemplarsMax: 0 });
  await store.run(0);
  assert.deepEqual(await read(), Array(29).fill(1));
  await store.restart();
  assert.deepEqual(await read(), Array(29).fill(1));
});

test('the retention size drops a block although there is no room to flush its out-of-order samples', async (context) => {
  const store = await withMonth(context);
  const late = batchOf([{ __name__: 'm' }, store.shard.stats().minTimeMs, 2]);
  await store.shard.append(late, { epoch: 1, nowMs: store.clock.nowMs(), bypassOutOfOrder: true });
  await store.run(0);
  const { blocks, blocksBytes, walBytes } = store.shard.stats();
  const retentionBytes = blocksBytes + walBytes - 1;
  store.directory.configure({ retentionMs: 0, retentionBytes, outOfOrderWindowMs: 0, exemplarsMax: 0 });
  store.disk.nextWriteError = diskError('ENOSPC');
  await store.run(0);
  assert.equal(store.shard.stats().blocks, blocks - 1);
});

test('a selection over its memory limit ends before all blocks are read', async (context) => {
  const { shard, clock } = await withMonth(context);
  // The first read also charges the index of each block.
  await shard.select([], 0, clock.nowMs());
  // Each of the 30 blocks has one sample, which is charged with its series.
  const blockBytes = 308;
  let held = 0;
  const charge = (bytes: number): void => {
    held += bytes;
    if (held > 2.5 * blockBytes) throw new RangeError('too large');
  };
  await assert.rejects(async () => shard.select([], 0, clock.nowMs(), { charge }), RangeError);
  assert.equal(held, 3 * blockBytes);
});
