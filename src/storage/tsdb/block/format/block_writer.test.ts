import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../../../lib/base/index.ts';
import { systemClock } from '../../../../lib/base/index.ts';
import { Matcher, MatchType } from '../../../../lib/model/index.ts';
import { engineLayout } from '../../testing/engine_layout.ts';
import { labelsOf, listedSeries } from '../../testing/labels_of.ts';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { sliceBudgetMs } from '../limits.ts';
import { everything, inOrder, oneSeries, openSet } from '../testing/fixtures.ts';

/** A clock that advances by a millisecond each time it is read. */
class TickingClock implements Clock {
  ticks = 0;
  readonly after = systemClock.after;

  nowMs(): number {
    return this.ticks;
  }

  monotonicMs(): number {
    return this.ticks++;
  }
}

const series = inOrder(
  Array.from({ length: 300 }, (_, i) => oneSeries({ __name__: `m${i % 9}`, i: `${i}` }, [1, i], [2, i])),
);

test('flushing and compaction pause when their slice is over', async () => {
  const clock = new TickingClock();
  let pauses = 0;
  let lastTick = 0;
  const breathe = async (): Promise<void> => {
    pauses++;
    assert.ok(clock.ticks - lastTick <= sliceBudgetMs + 3, `${clock.ticks - lastTick} steps in one slice`);
    lastTick = clock.ticks;
  };
  const set = await openSet(new MemoryDisk(), { clock, breathe });
  await set.flush({ startMs: 0, epoch: 1, series: series.flatMap((one) => [undefined, one]) });
  assert.ok(pauses >= (2 * 300) / (sliceBudgetMs + 1), `${pauses} pauses in sealing`);
  lastTick = clock.ticks;
  await set.flush({ startMs: 0, epoch: 1, series });
  const flushed = pauses;
  lastTick = clock.ticks;
  await set.compact(0);
  assert.ok(pauses - flushed >= 300 / (sliceBudgetMs + 1), `${pauses - flushed} pauses in compaction`);
});

test('selections and lists of labels pause when their slice is over', async () => {
  const many = inOrder(
    Array.from({ length: 9000 }, (_, i) => oneSeries({ __name__: `m${i % 9}`, i: `${i}` }, [1, i], [2, i])),
  );
  const clock = new TickingClock();
  let pauses = 0;
  const breathe = async (): Promise<void> => {
    pauses++;
  };
  const set = await openSet(new MemoryDisk(), { clock, breathe });
  for (let round = 0; round < 2; round++) await set.flush({ startMs: 0, epoch: 1, series: many });
  const job = [Matcher.create(MatchType.Regexp, 'i', '.*[02468]')];
  const pausesOf = async (run: () => Promise<unknown>): Promise<number> => {
    pauses = 0;
    await run();
    return pauses;
  };
  // The clock advances each time it is read, so the number of pauses shows how often the code checks it.
  assert.ok((await pausesOf(() => set.select([], ...everything))) > 800);
  assert.ok((await pausesOf(() => listedSeries(set, job, ...everything))) > 100);
  // Another matcher, since the series of the first are cached now.
  const odd = [Matcher.create(MatchType.Regexp, 'i', '.*[13579]')];
  assert.ok((await pausesOf(() => labelsOf(set, undefined, odd, ...everything))) > 100);
  assert.ok((await pausesOf(() => labelsOf(set, 'i', [], ...everything))) > 5);
  await set.delete(job, ...everything);
  assert.ok((await pausesOf(() => set.select([], ...everything))) > 1500);
});

test('a block in the engine exists only once its header is written, which is last and synced', async () => {
  const disk = new MemoryDisk();
  const set = await openSet(disk, { engineLayout: engineLayout() });
  await set.flush({ startMs: 0, epoch: 1, series });
  const synced = disk.writes.map(({ sync }) => sync);
  assert.deepEqual(synced, [...synced.slice(1).fill(false), true].slice(-synced.length));
  const last = disk.writes.at(-1)?.operations ?? [];
  assert.deepEqual(
    last.map(({ key }) => Buffer.from(key).toString('hex')),
    ['0003490000000000000000000000'],
  );
  disk.delete('0003490000000000000000000000');
  const opened = await openSet(disk);
  assert.equal(opened.stats().blocks, 0);
  await opened.compact(0);
  assert.deepEqual(disk.keys, []);
});

test('series out of order, twice or outside the block are not flushed', async () => {
  const set = await openSet();
  const [a, b] = [oneSeries({ a: '1' }, [1, 1]), oneSeries({ a: '2' }, [1, 1])];
  for (const wrong of [[b, a], [a, a], [oneSeries({ a: '1' }, [7_200_000, 1])]]) {
    await assert.rejects(set.flush({ startMs: 0, epoch: 1, series: wrong }), { name: 'AssertionError' });
  }
  assert.equal(set.stats().blocks, 0);
  await set.flush({ startMs: 0, epoch: 1, series: [a, b] });
  assert.equal(set.stats().blocks, 1);
});
