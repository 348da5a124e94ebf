/**
 * Damages or removes every stored value in turn: the store never returns a wrong sample, serves intact data or names
 * the damage, and keeps working.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError, errorText } from '../../../lib/base/index.ts';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import { Matcher, MatchType } from '../../../lib/model/index.ts';
import { hex } from '../integrity/lost_ranges.ts';
import { engineLayout } from '../testing/engine_layout.ts';
import { batchOf, type Row, storeOptions } from '../testing/fixtures.ts';
import { labelsOf } from '../testing/labels_of.ts';
import { MemoryDisk } from '../testing/memory_engine.ts';
import { printSamples, readAll, samplesOf } from '../testing/read_back.ts';
import { Sender } from '../testing/sample_sender.ts';
import { beginMs, hourMs, labelSets, type SampleSpec, tickMs } from '../testing/shard_commands.ts';
import type { OpenedStore } from '../testing/shard_world.ts';
import { LogSpy } from '../testing/trouble_suite.ts';
import { flushedKey } from '../wal/keys.ts';
import type { ShardStore } from './shard_store.ts';
import { openStoreDirectory, type StoreDirectory } from './store/store_directory.ts';

const number = 3;
const blockRangeMs = 2 * hourMs;
/** Blocks that the store has, the one in memory included. */
const blocks = 5;
const nowMs = beginMs + blocks * blockRangeMs;
const fresh = { __name__: 'fresh' };

interface Damage {
  readonly name: string;
  readonly isGone?: boolean;
  readonly apply: (value: Uint8Array) => Uint8Array | undefined;
}

const flip = (at: (length: number) => number) => (value: Uint8Array) => {
  const i = at(value.length);
  const damaged = value.slice();
  if (i < damaged.length) damaged[i] = (damaged[i] as number) ^ 0x10;
  return damaged;
};
const damages: readonly Damage[] = [
  { name: 'a bit flipped in its first byte', apply: flip(() => 0) },
  { name: 'a bit flipped in its checksum', apply: flip(() => 2) },
  ...Array.from({ length: 7 }, (_, i) => ({
    name: `a bit flipped after ${i + 1} eighths of it`,
    apply: flip((length) => (length * (i + 1)) >> 3),
  })),
  { name: 'a bit flipped at its end', apply: flip((length) => length - 1) },
  { name: 'half of it', apply: (value) => value.slice(0, value.length >> 1) },
  { name: 'nothing in it', apply: () => new Uint8Array() },
  { name: 'nothing there', isGone: true, apply: () => undefined },
];

/** .ci/run gives each value a third of the damages, and the next value of its kind another third. */
const parts = process.env['TORCHRING_TEST_FEW_DAMAGES'] ? 3 : 1;

function openStore(disk: MemoryDisk, spy: LogSpy, layout = engineLayout(false)): Promise<StoreDirectory> {
  const { openEngine } = disk;
  const clock = new VirtualClock(nowMs);
  const retentionMs = 1000 * hourMs;
  const conditions = { openEngine, clock, retentionMs, outOfOrderWindowMs: 20 * hourMs, log: spy.logger };
  return openStoreDirectory('', storeOptions({ ...conditions, snapshotSamplesMin: 1, engineLayout: layout }));
}

/**
 * Fills the store and returns every sample written. The store gets blocks, an out-of-order sample of a higher
 * epoch, deletions, unflushed samples, and series that have ended.
 */
async function populate(disk: MemoryDisk): Promise<string[]> {
  const written: string[] = [];
  const layout = engineLayout();
  const store = await openStore(disk, new LogSpy(), layout);
  const shard = await store.openShard(number);
  const sender = new Sender(labelSets);
  const append = async (atMs: number, specs: readonly SampleSpec[], epoch = 1): Promise<void> => {
    written.push(...printSamples(sender.samples(specs, atMs)));
    await shard.append(sender.batch(specs, atMs, epoch > 1), { epoch, nowMs, bypassOutOfOrder: epoch > 1 });
  };
  for (let t = beginMs; t < nowMs; t += 2 * tickMs) {
    const isLast = t >= nowMs - blockRangeMs;
    const specs = [...labelSets.keys()]
      .filter((series) => !isLast || series < 3)
      .map((series) => ({ series, back: 0, value: (t / tickMs + series) % 9, start: series === 1 ? 1 : 0 }));
    await append(t, specs);
    // The older blocks stay in the engine.
    layout.isOn = !isLast;
    await shard.maintain(t);
  }
  await append(beginMs + blockRangeMs, [{ series: 0, back: 0, value: 3, start: 0 }], 2);
  await shard.maintain(nowMs);
  const matchers = [Matcher.create(MatchType.Equal, 'code', '200')];
  await shard.delete(matchers, beginMs + blockRangeMs / 2, beginMs + blockRangeMs + blockRangeMs / 2);
  for (let t = nowMs; t < nowMs + 6 * tickMs; t += tickMs) {
    await append(t, [
      { series: 0, back: 0, value: 1, start: 0 },
      { series: 4, back: 0, value: 6, start: 0 },
    ]);
  }
  await shard.delete([Matcher.create(MatchType.Equal, 'Zone', 'x')], nowMs + tickMs, nowMs + 2 * tickMs);
  await store.close();
  return written;
}

/**
 * Deleted samples come back if the deletion itself is lost: with its WAL record, or where nothing shows that it
 * existed.
 */
function isDeletionLost(kind: string, damage: Damage): boolean {
  return kind === 'L' || (kind === 'T' && damage.isGone === true);
}

class Examination {
  readonly #expected: ReadonlySet<string>;
  readonly #written: ReadonlySet<string>;

  constructor(expected: readonly string[], written: readonly string[]) {
    this.#expected = new Set(expected);
    this.#written = new Set(written);
  }

  /** Gives how many samples are missing. */
  check(found: readonly string[], mayReturn: boolean): number {
    let known = 0;
    for (const one of found) {
      if (this.#expected.has(one)) known++;
      else if (!one.startsWith('fresh')) {
        assert.ok(mayReturn && this.#written.has(one), `${one} is not in the store`);
      }
    }
    return this.#expected.size - known;
  }
}

async function examine(disk: MemoryDisk, exam: Examination, kind: string, damage: Damage): Promise<void> {
  const spy = new LogSpy();
  let store: OpenedStore | undefined;
  try {
    store = await openStore(disk, spy);
    const shard = await store.openShard(number);
    const mayReturn = isDeletionLost(kind, damage);
    const { found, refused } = await readBlocks(shard);
    const missing = exam.check(found, mayReturn);
    const isSilent = damage.isGone === true;
    assert.ok(
      missing === 0 || refused.length > 0 || spy.lines.length > 0 || isSilent,
      `${missing} vanished silently`,
    );
    for (const error of refused) assertNamed(error);
    assert.ok(refused.length <= 1, `${refused.length} blocks can't be read`);
    await goOn(shard);
    await store.close();
    store = await openStore(disk, spy);
    const again = await readBlocks(await store.openShard(number));
    exam.check(again.found, mayReturn);
    const freshSeen = again.found.filter((one) => one.startsWith('fresh'));
    assert.ok(
      freshSeen.length >= 1 || again.refused.length > 0,
      'what was appended after the damage is there',
    );
  } catch (error) {
    assertNamed(error);
  } finally {
    await store?.close();
  }
}

async function goOn(shard: ShardStore): Promise<void> {
  const t = nowMs + 3 * hourMs;
  const outcome = await shard.append(batchOf([fresh, t, 1], [{ ...fresh, more: 'x' }, t, 1]), {
    epoch: 3,
    nowMs: t,
  });
  assert.equal(outcome.appended, 2);
}

function assertNamed(error: unknown): void {
  if (error instanceof CodedError && error.message.length > 10) return;
  throw error;
}

/** What can be read, block by block, and what can't. */
async function readBlocks(shard: ShardStore): Promise<{ found: string[]; refused: unknown[] }> {
  const found: string[] = [];
  const refused: unknown[] = [];
  for (let from = beginMs; from < nowMs + 3 * blockRangeMs; from += blockRangeMs) {
    try {
      found.push(...printSamples(samplesOf(await shard.select([], from, from + blockRangeMs - 1))));
      await labelsOf(shard, undefined, [], from, from + blockRangeMs - 1);
    } catch (error) {
      refused.push(error);
    }
  }
  return { found, refused };
}

test('damage to any stored value gives no wrong sample, and makes at most one block unreadable', async (t) => {
  const disk = new MemoryDisk();
  const written = await populate(disk);
  const store = await openStore(disk.copy(), new LogSpy());
  const expected = printSamples(await readAll(await store.openShard(number)));
  await store.close();
  const byKind = Map.groupBy(disk.keys, kindOf);
  assert.deepEqual([...byKind.keys()].sort(), ['B', 'H', 'I', 'L', 'M', 'P', 'S', 'T', 'store']);
  for (const [kind, keys] of byKind) {
    await t.test(`${keys.length} values of kind ${kind}`, async () => {
      for (const [index, key] of keys.entries()) {
        for (const damage of damages.filter((_, i) => keys.length < parts || (i + index) % parts === 0)) {
          const copy = disk.copy();
          const value = damage.apply(copy.value(key) as Uint8Array);
          if (value === undefined) copy.delete(key);
          else copy.set(key, value);
          try {
            await examine(copy, new Examination(expected, written), kind, damage);
          } catch (cause) {
            throw new Error(`${key} with ${damage.name}: ${errorText(cause)}`, { cause });
          }
        }
      }
    });
  }
});

test('deletions after a damaged WAL record stay in effect, also at the next start', async () => {
  const disk = new MemoryDisk();
  const session = async (use: (shard: ShardStore) => Promise<unknown>) => {
    const spy = new LogSpy();
    const options = { openEngine: disk.openEngine, clock: new VirtualClock(nowMs), log: spy.logger };
    const store = await openStoreDirectory('', storeOptions(options));
    const shard = await store.openShard(number);
    await use(shard);
    const values = (await shard.select([], 0, 2 * nowMs)).flatMap((one) => [...one.values]);
    await store.close();
    return { values, isTruncated: JSON.stringify(spy.lines).includes('Truncating') };
  };
  const append = (shard: ShardStore, at: number) =>
    shard.append(batchOf([fresh, nowMs + at, at]), { epoch: 1, nowMs });
  await session(async (shard) => {
    const matchers = [Matcher.create(MatchType.Equal, '__name__', 'fresh')];
    for (const at of [1, 2, 3, 4]) await append(shard, at);
    for (const at of [2, 3]) {
      await shard.applyDeletions([{ matchers, fromMs: nowMs + at, toMs: nowMs + at }], at);
      await append(shard, at + 3);
    }
  });
  disk.set(disk.keys.filter((key) => kindOf(key) === 'L').sort()[3] as string, new Uint8Array());
  assert.deepEqual(await session((shard) => append(shard, 7)), { values: [1, 7], isTruncated: true });
  assert.deepEqual(await session((shard) => append(shard, 8)), { values: [1, 7, 8], isTruncated: false });
});

test('a deletion stays in effect when its entries or the flush state vanish without a sign', async () => {
  const disk = new MemoryDisk();
  const matchers = [Matcher.create(MatchType.Equal, '__name__', 'fresh')];
  const session = async (
    on: MemoryDisk,
    use?: (shard: ShardStore) => Promise<unknown>,
  ): Promise<number[]> => {
    const store = await openStore(on, new LogSpy());
    const shard = await store.openShard(number);
    await use?.(shard);
    const values = (await shard.select(matchers, 0, 2 * nowMs)).flatMap((one) => [...one.values]);
    await store.close();
    return values;
  };
  const append = (shard: ShardStore, ...hours: number[]) =>
    shard.append(batchOf(...hours.map((at): Row => [fresh, beginMs + at * hourMs, at])), { epoch: 1, nowMs });
  const without = (isLost: (key: string) => boolean): MemoryDisk => {
    const copy = disk.copy();
    // A head snapshot would stand for the records.
    for (const key of disk.keys) if (isLost(key) || kindOf(key) === 'H') copy.delete(key);
    return copy;
  };
  await session(disk, async (shard) => {
    await append(shard, 0);
    await shard.flushHead();
    await append(shard, 6, 7);
    await shard.applyDeletions([{ matchers, fromMs: 0, toMs: beginMs + 6 * hourMs }], 1);
  });
  const record = disk.keys
    .filter((key) => kindOf(key) === 'L')
    .sort()
    .at(-1);
  assert.ok(disk.keys.some((key) => kindOf(key) === 'T'));
  assert.deepEqual(await session(without((key) => kindOf(key) === 'T' || key === record)), [7]);
  // As after a flush that truncates the deletion's record, but not the one before it.
  await session(disk, async (shard) => {
    disk.delete(record ?? '');
    await shard.applyDeletions([], 2);
  });
  assert.deepEqual(await session(without((key) => key === hex(flushedKey(number)))), [7]);
});

test('a sample that was deleted from a block does not return from the WAL when the flush state is lost', async () => {
  const disk = new MemoryDisk();
  const matchers = [Matcher.create(MatchType.Equal, '__name__', 'fresh')];
  const store = await openStore(disk, new LogSpy());
  const shard = await store.openShard(number);
  // The newer sample keeps the record in the WAL.
  await shard.append(batchOf([fresh, beginMs, 0], [fresh, nowMs, 1]), { epoch: 1, nowMs });
  await shard.maintain(nowMs);
  await shard.applyDeletions([{ matchers, fromMs: 0, toMs: beginMs }], 1);
  await store.close();
  for (const key of disk.keys) if (key === hex(flushedKey(number)) || kindOf(key) === 'H') disk.delete(key);
  const reopened = await openStore(disk, new LogSpy());
  const found = await (await reopened.openShard(number)).select(matchers, 0, nowMs);
  await reopened.close();
  assert.deepEqual(
    found.flatMap(({ values }) => [...values]),
    [1],
  );
});

/** The letter of a shard's key. */
function kindOf(key: string): string {
  return key.startsWith('ffff') ? 'store' : Buffer.from(key.slice(4, 6), 'hex').toString();
}
