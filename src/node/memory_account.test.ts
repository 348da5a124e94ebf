import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, reclaimRoomFor, roomFor } from '../lib/base/index.ts';
import { Labels } from '../lib/model/index.ts';
import { type MemoryUser, Reservation } from '../lib/promql/index.ts';
import { VirtualClock } from '../lib/runtime/testing/index.ts';
import { SeriesReserve } from '../storage/tsdb/index.ts';
import { bodyMemory } from './body_memory.ts';
import { MemoryAccount } from './memory_account.ts';
import { defaultBudgets } from './memory_budgets.ts';
import { ledgerTable } from './read_ledger.ts';

const mebibyte = 2 ** 20;

const reserve = (account: MemoryAccount, user: MemoryUser = 'query'): Reservation =>
  new Reservation(
    {
      addPending: (bytes) => account.ledger.addPending(bytes),
      addHeld: (bytes) => account.ledger.addHeld(bytes),
      refusal: (bytes) => account.refusal(bytes, user),
    },
    user,
  );

/** Whether a read could take so many MiB. */
function fits(account: MemoryAccount, user: MemoryUser, mebibytes: number): boolean {
  const reservation = reserve(account, user);
  reservation.release();
  try {
    reservation.take(mebibytes * mebibyte);
    return true;
  } catch {
    return false;
  }
}

/** A node with a limit of 100 MiB, and so with margins of 4 MiB. */
function nodeWith(vacatedMebibytes = 0) {
  const clock = new VirtualClock();
  const process = { used: 0, buffers: 0, heap: 0, cached: 0 };
  const account = new MemoryAccount(100 * mebibyte, clock, {
    usedBytes: () => (process.used + process.cached) * mebibyte,
    threadBytes: () => 0,
    heapShare: () => process.heap,
    bufferBytes: () => process.buffers * mebibyte,
    collect: () => undefined,
  });
  const dropCaches = (): void => {
    process.cached = 0;
  };
  account.slack = { vacatedBytes: () => vacatedMebibytes * mebibyte, dropCaches };
  const refusedAt = (now: Partial<typeof process>): string => {
    Object.assign(process, now);
    clock.advance(1_000);
    const refused = [
      !fits(account, 'query', 1) && 'queries',
      reclaimRoomFor('growth', account) <= 0 && 'series',
      !fits(account, 'rule', 1) && 'rules',
    ];
    return refused.filter(Boolean).join();
  };
  return { account, clock, process, refusedAt };
}

test('queries are refused first, then new series, then rules, and all are accepted again', () => {
  const { refusedAt } = nodeWith();
  assert.deepEqual(
    [80, 85, 90, 96, 60].map((used) => refusedAt({ used })),
    ['', 'queries', 'queries,series', 'queries,series,rules', ''],
  );
});

/** Two workers of a node with a limit of 100 MiB, of which 60 are in use. */
function workers() {
  const [clock, table] = [new VirtualClock(), ledgerTable(2)];
  const process = { used: 60, buffers: 0, freed: 0, calls: [] as string[] };
  const memory = {
    usedBytes: () => process.used * mebibyte,
    threadBytes: () => 0,
    heapShare: () => 0,
    bufferBytes: () => process.buffers * mebibyte,
    collect(urgency: string) {
      process.calls.push('collect');
      if (urgency !== 'idle') clock.advance(10);
      return urgency === 'idle' ? ('begun' as const) : undefined;
    },
    trim() {
      [process.used, process.freed] = [process.used - process.freed, 0];
      return process.calls.push('trim') > 0;
    },
  };
  const start = (row: number) => new MemoryAccount(100 * mebibyte, clock, memory, undefined, { table, row });
  return { a: start(1), b: start(2), start, clock, process };
}

test('what one worker has reserved is not free for another, and counts once when it is resident', () => {
  const { a, b, process } = workers();
  const read = reserve(a);
  read.take(15 * mebibyte);
  assert.deepEqual([fits(b, 'query', 8), fits(b, 'query', 10)], [true, false]);
  process.used += 15;
  read.take(mebibyte);
  assert.deepEqual([fits(b, 'query', 7), fits(b, 'query', 9)], [true, false]);
  process.used -= 15;
  read.release();
  assert.equal(fits(b, 'query', 23), true);
});

test('tidying returns freed memory, and collects only in a worker with large buffers', () => {
  const { a, clock, process } = workers();
  const tidy = (buffers: number): string[] => {
    process.buffers = buffers;
    a.tidy();
    clock.advance(2_000);
    return process.calls.splice(0);
  };
  assert.deepEqual([tidy(100), tidy(300)], [['trim'], ['collect', 'trim']]);
});

test('responses that are still arriving stay reserved while their read grows', () => {
  const { a, b } = workers();
  const read = reserve(a);
  const [first] = [read.expect(10 * mebibyte), read.expect(10 * mebibyte)];
  read.take(mebibyte);
  assert.throws(() => read.expect(10 * mebibyte), /close to its memory limit/);
  first();
  assert.equal(b.ledger.pendingBytes, 11 * mebibyte);
  read.release();
  assert.equal(b.ledger.pendingBytes, 0);
});

test('a restarted worker has no reservations', () => {
  const { a, b, start } = workers();
  reserve(a).take(20 * mebibyte);
  start(1);
  assert.deepEqual([b.ledger.pendingBytes, b.ledger.queryBytes], [0, 0]);
});

test('new series may use up to 8% that queries hold, until five seconds after these have ended', () => {
  const { a, b, clock, process } = workers();
  const read = reserve(a);
  read.take(20 * mebibyte);
  const usedAt = (used: number, laterMs: number): number => {
    process.used = used;
    clock.advance(laterMs);
    return b.usedBytes / mebibyte;
  };
  assert.deepEqual([usedAt(86, 60_000), b.mustQueriesGiveWay], [78, false]);
  assert.deepEqual([usedAt(90, 1_000), b.mustQueriesGiveWay], [82, true]);
  assert.equal(b.lentBytes, 8 * mebibyte);
  assert.deepEqual([usedAt(94, 1_000), usedAt(96, 1_000)], [90, 96], 'less when the node is nearly full');
  assert.throws(() => read.take(0), /close to its memory limit/);
  read.release();
  assert.deepEqual([usedAt(86, 3_000), usedAt(86, 2_500)], [78, 86]);
});

test('finished queries do not count once a collection has left the node above 88%', () => {
  const { a, b, clock, process } = workers();
  const read = reserve(a);
  read.take(20 * mebibyte);
  read.release();
  process.used = 90;
  clock.advance(500);
  a.reclaim();
  assert.equal(b.usedBytes / mebibyte, 90);
});

test('queries in all workers give way to a rule that needs their memory, and to no other', () => {
  const { a, b, clock, process } = workers();
  const read = reserve(a);
  read.take(20 * mebibyte);
  process.used = 80;
  read.settle();
  assert.throws(() => reserve(b, 'rule').take(19 * mebibyte), { isBehindQueries: false });
  assert.deepEqual([fits(b, 'rule', 7), fits(a, 'query', 1)], [true, true]);
  assert.throws(() => reserve(b, 'rule').take(17 * mebibyte), { isBehindQueries: true });
  assert.throws(() => read.take(mebibyte), /close to its memory limit/);
  read.release();
  process.used = 60;
  assert.equal(fits(b, 'rule', 17), true);
  clock.advance(6_000);
  assert.equal(fits(a, 'query', 1), true);
});

test('memory is collected and returned when large queries pause, and never by a reading', () => {
  const { a, clock, process } = workers();
  for (let i = 0; i < 20; i++) {
    const read = reserve(a);
    read.take(5 * mebibyte);
    read.release();
    clock.advance(500);
  }
  assert.deepEqual(process.calls, []);
  clock.advance(60_000);
  assert.deepEqual(process.calls, ['collect', 'trim']);
  process.used = 95;
  assert.deepEqual([a.usedBytes, process.calls.length], [95 * mebibyte, 2]);
});

test('discarded memory is collected once it adds up, unless the node is at most half full', () => {
  const { a, clock, process } = workers();
  const callsAfter = (...mebibytes: number[]): string[] => {
    for (const one of mebibytes) a.discard(one * mebibyte);
    clock.advance(5_000);
    return process.calls.splice(0);
  };
  assert.deepEqual([callsAfter(1), callsAfter(1, 5, 5), callsAfter(1)], [[], ['collect', 'trim'], []]);
  process.used = 50;
  assert.deepEqual(callsAfter(10), []);
});

test('freed buffers are returned before a query is refused, also between collections', () => {
  const { a, process } = workers();
  process.used = 83;
  assert.deepEqual([fits(a, 'query', 0.5), process.calls], [true, []]);
  assert.deepEqual([fits(a, 'query', 3), process.calls.splice(0)], [false, ['collect', 'trim']]);
  process.freed = 20;
  assert.deepEqual([fits(a, 'query', 3), process.calls], [true, ['trim']]);
});

test('a rule cannot take all that is free at once', () => {
  const { account, process } = nodeWith();
  process.used = 36;
  assert.deepEqual([fits(account, 'rule', 29), fits(account, 'rule', 31)], [true, false]);
});

test('the new alerts of a storm stop earlier than the queries of rules', () => {
  const { account, process } = nodeWith();
  process.used = 80;
  assert.deepEqual([fits(account, 'rule', 5), fits(account, 'new alerts', 5)], [true, false]);
});

test('a full heap refuses queries before rules', () => {
  const { refusedAt } = nodeWith();
  assert.deepEqual([refusedAt({ heap: 0.8 }), refusedAt({ heap: 0.9 })], ['queries', 'queries,rules']);
});

test('a thread that has seen the node nearly full keeps watching for a second', () => {
  const { account, clock, process } = nodeWith();
  process.used = 85;
  account.reclaim();
  const cachedAfter = (ms: number): number => {
    process.cached = 5;
    clock.advance(ms);
    return process.cached;
  };
  assert.deepEqual([cachedAfter(100), cachedAfter(2_000), cachedAfter(2_000)], [0, 0, 5]);
});

test('caches give way to work, and only then', () => {
  const { account, process, refusedAt } = nodeWith();
  assert.deepEqual([refusedAt({ used: 60, cached: 20 }), process.cached], ['', 20]);
  assert.deepEqual([fits(account, 'query', 10), process.cached], [true, 0]);
});

/** For an account that looks at its memory only when the test asks. */
const withoutTimers = (clock: VirtualClock): Clock => ({
  nowMs: () => clock.nowMs(),
  monotonicMs: () => clock.monotonicMs(),
  after: () => ({ cancel: () => undefined }),
});

test('a full node collects rarely, but before its garbage has filled a margin', () => {
  const clock = new VirtualClock();
  let [garbage, collections, most] = [0, 0, 0];
  const account = new MemoryAccount(1_000, withoutTimers(clock), {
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
    account.reclaim();
    most = Math.max(most, account.usedBytes);
  }
  assert.deepEqual([most, collections], [918, 10]);
});

test('a node above a tiny limit does not collect after every allocation', () => {
  const clock = new VirtualClock();
  let [garbage, collections] = [0, 0];
  const account = new MemoryAccount(1_000, withoutTimers(clock), {
    usedBytes: () => 2_000 + garbage,
    threadBytes: () => garbage,
    heapShare: () => 0,
    bufferBytes: () => 0,
    garbageBytesMin: 100,
    collect() {
      garbage = 0;
      collections++;
      clock.advance(1_000);
      return undefined;
    },
  });
  for (let step = 0; step < 100; step++) {
    garbage += 10;
    clock.advance(20);
    account.reclaim();
  }
  assert.equal(collections, 10);
});

test('the garbage of nine threads together leaves a full node below its limit', () => {
  const clock = new VirtualClock();
  const garbage = Array.from({ length: 9 }, () => 0);
  const usedBytes = () => garbage.reduce((sum, bytes) => sum + bytes, 9_400);
  const accounts = garbage.map(
    (_, i) =>
      new MemoryAccount(10_000, withoutTimers(clock), {
        usedBytes,
        threadBytes: () => garbage[i] ?? 0,
        heapShare: () => 0,
        bufferBytes: () => 0,
        collect() {
          garbage[i] = 0;
          clock.advance(1_000);
          return undefined;
        },
      }),
  );
  let most = 0;
  for (let step = 0; step < 500; step++) {
    for (const i of garbage.keys()) garbage[i] = (garbage[i] ?? 0) + 2;
    most = Math.max(most, usedBytes());
    clock.advance(20);
    for (const account of accounts) account.reclaim();
  }
  assert.ok(most < 9_900, `${most}`);
});

/** Two threads of a node with a limit of 100 MiB. The first has just collected, which released its young generation of 4 MiB. */
function afterCollection() {
  const [clock, table] = [new VirtualClock(), ledgerTable(1)];
  const process = { old: 85, young: 4 };
  const memory = {
    usedBytes: () => (process.old + process.young) * mebibyte,
    threadBytes: () => 0,
    heapShare: () => 0,
    bufferBytes: () => 0,
    collect: () => undefined,
  };
  const own = {
    youngBytes: () => process.young * mebibyte,
    collect() {
      process.young = 0;
      return undefined;
    },
  };
  const [collector, other] = [{ ...memory, ...own }, memory].map(
    (one, row) => new MemoryAccount(100 * mebibyte, clock, one, undefined, { table, row }),
  ) as [MemoryAccount, MemoryAccount];
  collector.reclaim();
  return { collector, other, clock, process };
}

test('a released young generation is free only for the evaluation of a rule', () => {
  const { other, process } = afterCollection();
  assert.deepEqual([process.young, other.usedBytes / mebibyte], [0, 89]);
  assert.deepEqual([fits(other, 'new alerts', 1), fits(other, 'rule', 5)], [false, true]);
  process.old = 81;
  assert.equal(fits(other, 'query', 1), false);
});

test('a young generation counts once while it grows back, and not at all if its thread stays idle', () => {
  const { collector, other, clock, process } = afterCollection();
  process.young = 1;
  clock.advance(100);
  assert.equal(other.usedBytes / mebibyte, 89);
  // Further collections must not keep the expectation alive.
  for (let i = 0; i < 14; i++) {
    clock.advance(250);
    collector.reclaim();
  }
  assert.equal(other.usedBytes / mebibyte, 85);
});

test('the bodies in flight fit into half of the free memory of a nearly full node, and always get some', () => {
  const { account, refusedAt } = nodeWith();
  const mebibytesAt = (used: number): number => {
    refusedAt({ used });
    return bodyMemory(account).size / mebibyte;
  };
  assert.deepEqual([20, 62, 88, 94, 101].map(mebibytesAt), [12.5, 10, 2, 1, 100 / 256]);
});

test('the garbage that a background collection has freed does not delay the next one', () => {
  const clock = new VirtualClock();
  let [garbage, most] = [0, 0];
  const account = new MemoryAccount(1_000, withoutTimers(clock), {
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
    account.reclaim();
    most = Math.max(most, account.usedBytes);
  }
  assert.equal(most, 925);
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

/** Refuses a new series for a follower's sake, at that use of memory. */
function refuseSeries(node: ReturnType<typeof nodeWith>, now: { used: number; cached?: number }): void {
  const { account: memory, clock } = node;
  Object.assign(node.process, now);
  clock.advance(1_000);
  const series = new SeriesReserve({ clock, memory, series: 0, isFollowerLow: () => true });
  const labels = Labels.fromRecord({ __name__: 'requests', job: 'shop' });
  assert.notEqual(series.take({ labels, isRuleResult: false, freeSlots: Infinity }), undefined);
}

test('a full node that refuses new series serves no large query when its memory falls for a moment', () => {
  const node = nodeWith();
  refuseSeries(node, { used: 85 });
  const refused = Array.from({ length: 6 }, () => node.refusedAt({ used: 80 }));
  assert.deepEqual(refused, ['queries', 'queries', 'queries', 'queries', '', '']);
});

test('a node that has room, or only caches in it, serves large queries while it refuses series for a follower', () => {
  for (const cached of [0, 6]) {
    const node = nodeWith();
    refuseSeries(node, { used: 80, cached });
    assert.equal(node.refusedAt({}), '');
  }
});
