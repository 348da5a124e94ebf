import assert from 'node:assert/strict';
import { test } from 'node:test';
import { roomFor } from '../lib/base/index.ts';
import { VirtualClock } from '../lib/runtime/testing/index.ts';
import { MemoryAccount } from './memory_account.ts';
import { defaultBudgets } from './memory_budgets.ts';

/** A node with a limit of 100 bytes, and so with margins of 4. */
function nodeWith(vacatedBytes = 0) {
  const clock = new VirtualClock();
  const process = { used: 0, buffers: 0, heap: 0, cached: 0 };
  const account = new MemoryAccount(100, clock, {
    usedBytes: () => process.used + process.cached,
    threadBytes: () => 0,
    heapShare: () => process.heap,
    bufferBytes: () => process.buffers,
    collect: () => undefined,
  });
  const dropCaches = (): void => {
    process.cached = 0;
  };
  account.slack = { vacatedBytes: () => vacatedBytes, dropCaches };
  const refusedAt = (now: Partial<typeof process>): string => {
    Object.assign(process, now);
    clock.advance(1_000);
    const refused = [
      !account.fits('queries', 1) && 'queries',
      roomFor('growth', account) <= 0 && 'series',
      !account.fits('essential', 1) && 'rules',
    ];
    return refused.filter(Boolean).join();
  };
  return { account, process, refusedAt };
}

test('queries are refused first, then new series, then rules, and all are accepted again', () => {
  const { refusedAt } = nodeWith();
  assert.deepEqual(
    [80, 85, 90, 96, 60].map((used) => refusedAt({ used })),
    ['', 'queries', 'queries,series', 'queries,series,rules', ''],
  );
});

test('a rule cannot take all that is free at once', () => {
  const { account, process } = nodeWith();
  process.used = 36;
  assert.deepEqual([account.fits('essential', 29), account.fits('essential', 31)], [true, false]);
});

test('a full heap refuses queries before rules', () => {
  const { refusedAt } = nodeWith();
  assert.deepEqual([refusedAt({ heap: 0.8 }), refusedAt({ heap: 0.9 })], ['queries', 'queries,rules']);
});

test('caches give way to work, and only then', () => {
  const { account, process, refusedAt } = nodeWith();
  assert.deepEqual([refusedAt({ used: 60, cached: 20 }), process.cached], ['', 20]);
  assert.deepEqual([account.fits('queries', 10), process.cached], [true, 0]);
});

test('a full node collects rarely, but before its garbage has filled a margin', () => {
  const clock = new VirtualClock();
  let [garbage, collections, most] = [0, 0, 0];
  const account = new MemoryAccount(1_000, clock, {
    usedBytes: () => 900 + garbage,
    threadBytes: () => garbage,
    heapShare: () => 0,
    bufferBytes: () => 0,
    collect() {
      [garbage, collections] = [0, collections + 1];
      clock.advance(1_000);
      return undefined;
    },
  });
  for (let step = 0; step < 100; step++) {
    garbage += 2;
    clock.advance(100);
    most = Math.max(most, account.usedBytes);
  }
  assert.deepEqual([most, collections], [918, 10]);
});

test('the garbage that a background collection has freed does not delay the next one', () => {
  const clock = new VirtualClock();
  let [garbage, most] = [0, 0];
  const account = new MemoryAccount(1_000, clock, {
    usedBytes: () => 900 + garbage,
    threadBytes: () => garbage,
    heapShare: () => 0,
    bufferBytes: () => 0,
    collect() {
      clock.after(1, () => {
        garbage = 0;
      });
      return 'begun';
    },
  });
  for (let step = 0; step < 100; step++) {
    clock.advance(20);
    garbage += 5;
    most = Math.max(most, account.usedBytes);
  }
  assert.equal(most, 925);
});

test('queries may reuse freed buffers that the allocator has kept, but not those that it has returned', () => {
  const { refusedAt } = nodeWith();
  const readings = [
    [85, 40],
    [85, 5],
    [85, 39],
    [89, 5],
    [40, 5],
    [85, 5],
  ] as const;
  assert.deepEqual(
    readings.map(([used, buffers]) => refusedAt({ used, buffers })),
    ['queries', '', 'queries', 'queries,series', '', 'queries'],
  );
});

test('memory that moved shards have vacated ends the refusals, except right below the limit', () => {
  const { refusedAt } = nodeWith(30);
  assert.deepEqual([refusedAt({ used: 90 }), refusedAt({ used: 95 })], ['', 'queries,series']);
});

test('a large node keeps no more than 4 GiB from its queries', () => {
  assert.equal(roomFor('queries', { limitBytes: 2 ** 37, usedBytes: 0 }), 2 ** 37 - 2 ** 32);
});

test('default budgets shrink with the memory limit', () => {
  assert.deepEqual(defaultBudgets(6400), {
    queryMemoryMaxBytes: 800,
    queryCacheBytes: 100,
    blockCacheBytes: 400,
  });
  assert.equal(defaultBudgets(2 ** 40).queryMemoryMaxBytes, 2 ** 30);
});

test('a reading is reused for longer while much memory is free', () => {
  const readingsInASecond = (usedGibibytes: number): number => {
    const clock = new VirtualClock();
    let readings = 0;
    const account = new MemoryAccount(10 * 2 ** 30, clock, {
      usedBytes: () => {
        readings++;
        return usedGibibytes * 2 ** 30;
      },
      threadBytes: () => 0,
      heapShare: () => 0,
      bufferBytes: () => 0,
      collect: () => undefined,
    });
    for (; clock.monotonicMs() < 1_000; clock.advance(1))
      assert.equal(account.usedBytes, usedGibibytes * 2 ** 30);
    return readings;
  };
  assert.deepEqual([1, 8.5].map(readingsInASecond), [2, 50]);
});
