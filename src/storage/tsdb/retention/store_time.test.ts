import assert from 'node:assert/strict';
import test from 'node:test';
import { systemClock } from '../../../lib/base/index.ts';
import { MemoryDisk } from '../testing/memory_engine.ts';
import { storeKey } from '../wal/keys.ts';
import { inheritStoreTime, StoreTime } from './store_time.ts';

test('what a store retains follows its present limits, and what it has expired stays', () => {
  const rules = { retentionMs: 100 };
  const time = new StoreTime({ ...systemClock, nowMs: () => 1000, monotonicMs: () => 0 }, rules);
  time.start(1000);
  time.noteExpired(900);
  assert.equal(time.retainedFromMs(0), 900);
  rules.retentionMs = 800;
  assert.deepEqual([time.retainedFromMs(0), time.expiredBeforeMs], [200, 900]);
  time.noteExpiredEarly(950, 5000);
  assert.deepEqual(
    [5000, 4000, 6000, 0].map((bytes) => time.retainedFromMs(bytes)),
    [950, 950, 200, 200],
  );
  time.noteExpiredEarly(500, 6000);
  assert.deepEqual([time.retainedFromMs(6000), time.expiredBeforeMs], [500, 950]);
  time.noteExpiredEarly(700);
  assert.equal(time.retainedFromMs(0), 700);
});

function running(rules: { retentionMs: number; confirmedLongestMs?: number }) {
  const now = { wallMs: 1e6, upMs: 0, agreedMs: Infinity };
  const clock = {
    ...systemClock,
    nowMs: () => now.wallMs + now.upMs,
    monotonicMs: () => now.upMs,
    confirmedMs: () => now.agreedMs,
  };
  return { now, time: new StoreTime(clock, rules) };
}

test('a new store deletes nothing for a minute, and no store goes beyond the time that the cluster confirms', () => {
  const { now, time } = running({ retentionMs: 0 });
  time.start(-Infinity);
  now.upMs = 59_999;
  assert.equal(time.deletionMs, -Infinity);
  now.upMs++;
  assert.deepEqual(
    [time.deletionMs, time.flushMs, time.retainedFromMs(0)],
    [1_060_000, 1_060_000, -Infinity],
  );
  now.agreedMs = 5;
  assert.equal(time.deletionMs, 5);
});

test('a second jump of the clock is not confirmed by the wait for the first', () => {
  const { now, time } = running({ retentionMs: 100 });
  time.start(0);
  assert.equal(time.deletionMs, 0);
  Object.assign(now, { wallMs: 1e9, upMs: 100 });
  assert.equal(time.deletionMs, 1e6 + 100);
});

test("a record without the node's own retention time keeps everything, until the cluster's is known", async () => {
  const engine = await new MemoryDisk().openEngine('');
  const time = { confirmedMs: 1, candidateMs: 1, waitedMs: 0 };
  const value = Buffer.from(JSON.stringify({ deletion: time, flush: time, longestMs: 0 }));
  await engine.write([{ type: 'put', key: storeKey('T'), value }], true);
  const rules = { retentionMs: 10, confirmedLongestMs: 0 };
  await running(rules).time.load(engine);
  assert.equal(rules.confirmedLongestMs, Number.MAX_SAFE_INTEGER);
});

test('a store that receives a shard learns what has expired, and keeps the longest retention of the two', async () => {
  const stored = async (confirmedLongestMs: number, expiredMs: number) => {
    const [{ time }, engine] = [
      running({ retentionMs: 0, confirmedLongestMs }),
      await new MemoryDisk().openEngine(''),
    ];
    time.start(1_000);
    for (const beforeMs of [expiredMs, 1]) time.noteExpiredEarly(beforeMs, 5_000);
    await engine.write(time.record(), true);
    return engine;
  };
  const [from, to] = [await stored(10, 700), await stored(20, 300)];
  await inheritStoreTime(from, to);
  const rules = { retentionMs: 0, confirmedLongestMs: 0 };
  const { time } = running(rules);
  await time.load(to);
  assert.deepEqual(
    [time.expiredBeforeMs, time.retainedFromMs(5_000), rules.confirmedLongestMs],
    [700, 700, 20],
  );
});
