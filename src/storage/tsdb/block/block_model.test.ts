/**
 * Compares a shard's blocks with a plain array under flushes, transfers, deletions, compaction, retention, restarts,
 * exports, overlays, crashes, and a disk that fails or returns wrong data. Reads may fail while the disk misbehaves;
 * afterwards everything acknowledged is correct.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Matcher, MatchType } from '../../../lib/model/index.ts';
import type { KeyOperation, StoreEngine } from '../engine.ts';
import { engineLayout } from '../testing/engine_layout.ts';
import { diskError, FaultyDisk } from '../testing/faulty_disk.ts';
import { MemoryDisk } from '../testing/memory_engine.ts';
import type { BlockSet } from './block_set.ts';
import type { FlushSeries } from './format/block_writer.ts';
import { blockRangeMs, compactedBlockRangeMs } from './limits.ts';
import {
  ArrayModel,
  type Block,
  columnsOf,
  distinct,
  isIn,
  type Layer,
  printColumns,
  printExport,
  type Row,
  seriesOf,
} from './testing/array_model.ts';
import { copyBlocks, everything, openSet, storedSeries } from './testing/fixtures.ts';

const names = ['a', 'b', 'c'];
const bitPatterns = [0n, 0x8000000000000000n, 0x3ff0000000000000n, 0x7ff0000000000002n, 0x7ff8000000000001n];
const dayBlocks = compactedBlockRangeMs / blockRangeMs;
/** A key that each flush writes in the same batch as its block. */
const alongsideKey = new Uint8Array([0, 3, 0x4d, 1]);

interface Deletion {
  readonly matchers: readonly Matcher[];
  readonly fromMs: number;
  readonly toMs: number;
}

interface BlockFlush {
  readonly kind: 'seal';
  readonly startMs: number;
  readonly epoch: number;
  readonly rows: readonly Row[];
  /** A deletion that is applied halfway through the flush. */
  readonly deletion: Deletion | undefined;
}

/** A block from another replica, which compacted it from these parts. */
interface Receiving {
  readonly kind: 'receive';
  readonly startMs: number;
  readonly parts: readonly { readonly epoch: number; readonly rows: readonly Row[] }[];
}

type Change =
  | BlockFlush
  | Receiving
  | ({ readonly kind: 'delete' } & Deletion)
  | { readonly kind: 'compact' | 'expire'; readonly nowMs: number }
  | { readonly kind: 'dropOldest' };

/** A change during which the disk fails. Afterwards the set is either reopened or used as it is. */
interface Trouble {
  readonly kind: 'trouble';
  readonly change: Change;
  /**
   * The number of writes that succeed before the disk fails. With `lands`, the first failed write still takes
   * effect.
   */
  readonly writes: number;
  readonly lands: boolean;
  readonly after: 'goesOn' | 'isKilled' | 'losesPower';
}

/** Reads of some keys return damaged values, or none, during a few queries and one change. */
interface Lie {
  readonly kind: 'lie';
  readonly salt: number;
  readonly change: Change;
}

type Command = Change | Trouble | Lie | { readonly kind: 'reopen' };

const block = fc.oneof(fc.integer({ min: 0, max: 2 * dayBlocks }), fc.constantFrom(0, 1));
const offset = fc.constantFrom(0, 1, 2, 3, 5_000, blockRangeMs - 1);
const row: fc.Arbitrary<Row> = fc
  .record({
    name: fc.constantFrom(...names),
    zone: fc.constantFrom('', 'x', 'y'),
    t: offset,
    bits: fc.constantFrom(...bitPatterns),
    start: fc.constantFrom(0, 0, 7, 8),
    histogram: fc.constantFrom(0, 0, 0, 1, 2),
  })
  .map((one) => (one.histogram > 0 ? { ...one, bits: 0n } : one));
const matcher = fc
  .record({
    type: fc.constantFrom(...Object.values(MatchType)),
    name: fc.constantFrom('__name__', 'zone'),
    value: fc.constantFrom('a', 'x', '', 'a|b', '.+'),
  })
  .map(({ type, name, value }) => Matcher.create(type, name, value));
const time = fc.tuple(block, offset).map(([at, ms]) => at * blockRangeMs + ms);
const deletion: fc.Arbitrary<Deletion> = fc
  .tuple(fc.array(matcher, { minLength: 1, maxLength: 2 }), time, time)
  .map(([matchers, x, y]) => ({ matchers, fromMs: Math.min(x, y), toMs: Math.max(x, y) }));
const rowsAnywhere = fc
  .array(fc.tuple(block, row), { maxLength: 6 })
  .map((all) => distinct(all.map(([at, one]) => ({ ...one, t: at * blockRangeMs + one.t }))));
const epoch = fc.integer({ min: 1, max: 3 });
const flushing: fc.Arbitrary<BlockFlush> = fc
  .record({
    at: block,
    epoch,
    rows: fc.array(row, { maxLength: 10 }),
    deletion: fc.option(deletion, { nil: undefined, freq: 4 }),
  })
  .map(({ at, rows, ...rest }) => {
    const startMs = at * blockRangeMs;
    const inBlock = distinct(rows.map((one) => ({ ...one, t: startMs + one.t })));
    return { kind: 'seal' as const, startMs, rows: inBlock, ...rest };
  });
const receiving: fc.Arbitrary<Receiving> = fc
  .record({
    at: block,
    parts: fc.array(fc.record({ epoch, rows: fc.array(row, { maxLength: 6 }) }), { maxLength: 3 }),
  })
  .map(({ at, parts }) => {
    const startMs = at * blockRangeMs;
    const inBlock = parts.map((part) => ({
      ...part,
      rows: distinct(part.rows.map((one) => ({ ...one, t: startMs + one.t }))),
    }));
    return { kind: 'receive' as const, startMs, parts: inBlock };
  });
const nowMs = fc.integer({ min: 2, max: 5 * dayBlocks }).map((at) => at * blockRangeMs);
const change: fc.Arbitrary<Change> = fc.oneof(
  { weight: 6, arbitrary: flushing },
  { weight: 3, arbitrary: receiving },
  { weight: 2, arbitrary: deletion.map((one) => ({ kind: 'delete' as const, ...one })) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('compact' as const), nowMs }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('expire' as const), nowMs: time }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('dropOldest' as const) }) },
);
const command: fc.Arbitrary<Command> = fc.oneof(
  { weight: 10, arbitrary: change },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('reopen' as const) }) },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('trouble' as const),
      writes: fc.integer({ min: 0, max: 3 }),
      lands: fc.boolean(),
      after: fc.constantFrom('goesOn' as const, 'isKilled' as const, 'losesPower' as const),
      change,
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('lie' as const), salt: fc.nat({ max: 1000 }), change }),
  },
);
const question = fc.record({
  matchers: fc.array(matcher, { maxLength: 2 }),
  fromMs: time,
  toMs: time,
  overlays: fc.array(fc.record({ epoch, rows: rowsAnywhere }), { maxLength: 2 }),
});
type Question = typeof question extends fc.Arbitrary<infer T> ? T : never;

/** Puts the deletion between two series. */
async function* interrupted(
  series: readonly FlushSeries[],
  interrupt: () => Promise<void>,
): AsyncGenerator<FlushSeries> {
  const middle = series.length >> 1;
  yield* series.slice(0, middle);
  await interrupt();
  yield* series.slice(middle);
}

class World {
  readonly disk = new MemoryDisk();
  readonly faults: FaultyDisk = new FaultyDisk(this.disk.openEngine);
  readonly layout = engineLayout();
  readonly model = new ArrayModel();
  #engine: StoreEngine | undefined;
  #set: BlockSet | undefined;
  /** The value of `alongsideKey` in the latest flush. */
  #alongside = 0;
  /** The operations of deletions that the disk refused. */
  readonly #outOfOrder: KeyOperation[] = [];

  async set(): Promise<BlockSet> {
    this.#set ??= await this.#open();
    return this.#set;
  }

  async #open(): Promise<BlockSet> {
    this.#engine = await this.faults.openEngine('');
    this.#set = await openSet(this.disk, { engine: this.#engine, engineLayout: this.layout });
    return this.#set;
  }

  async run(step: Command): Promise<void> {
    const set = await this.set();
    if (step.kind === 'reopen') {
      await set.settle();
      await this.#open();
      this.model.follow((await this.set()).blocks(), []);
    } else if (step.kind === 'trouble') await this.#inTrouble(set, step);
    else if (step.kind === 'lie') await this.#lying(set, step);
    else {
      const before = this.model.blocks;
      await this.#change(set, step);
      await this.#follow(step, before, true);
    }
  }

  async #change(set: BlockSet, step: Change): Promise<void> {
    switch (step.kind) {
      case 'seal': {
        const { startMs, epoch: under, rows, deletion: gone } = step;
        const all = seriesOf(rows);
        const interrupt = async (): Promise<void> => {
          if (gone !== undefined) await this.#delete(set, gone);
        };
        const value = new Uint8Array([++this.#alongside & 0xff]);
        const alongside = [{ type: 'put' as const, key: alongsideKey, value }];
        await set.flush({ startMs, epoch: under, series: interrupted(all, interrupt), alongside });
        return;
      }
      case 'receive':
        return receive(set, await replicaOf(step));
      case 'delete':
        return this.#delete(set, step);
      case 'compact':
        await set.compact(step.nowMs);
        return;
      case 'expire':
        await set.dropBefore(step.nowMs);
        return;
      case 'dropOldest':
        await set.dropOldest();
        return;
    }
  }

  /** As the store's group commit writes: what the disk refuses is written when the trouble ends. */
  #delete(
    set: BlockSet,
    { matchers, fromMs, toMs }: Pick<Deletion, 'matchers' | 'fromMs' | 'toMs'>,
  ): Promise<void> {
    const engine = this.#engine as StoreEngine;
    return set.delete(matchers, fromMs, toMs, async (operations) => {
      this.#outOfOrder.push(...operations);
      await engine.write(operations, true);
      this.#outOfOrder.length = 0;
    });
  }

  /**
   * Updates the model after a change. With `isWhole` the change succeeded; otherwise it failed, and was
   * applied fully or not at all.
   */
  async #follow(step: Change, before: readonly Block[], isWhole: boolean): Promise<void> {
    const set = await this.set();
    const come = comeBy(step);
    const { gone, hasCome } = this.model.follow(set.blocks(), come);
    checkGone(step, before, gone, isWhole);
    if (step.kind === 'receive' && isWhole && come.length > 0) assert.ok(hasCome || before.length > 0);
    if (step.kind === 'seal' && (hasCome || isWhole)) {
      assert.deepEqual(await this.#engine?.get(alongsideKey), new Uint8Array([this.#alongside & 0xff]));
      if (step.rows.length > 0) assert.ok(hasCome);
    } else if (step.kind === 'seal' && step.rows.length > 0) {
      assert.notDeepEqual(await this.#engine?.get(alongsideKey), new Uint8Array([this.#alongside & 0xff]));
    }
    const deleted = step.kind === 'seal' ? step.deletion : step.kind === 'delete' ? step : undefined;
    if (deleted === undefined) return;
    if (!isWhole) {
      const now = printColumns(await set.select([], ...everything));
      if (now.join() === this.model.print([], ...everything).join()) return;
    }
    this.model.delete(deleted.matchers, deleted.fromMs, deleted.toMs);
  }

  async #inTrouble(set: BlockSet, step: Trouble): Promise<void> {
    const before = this.model.blocks;
    let left = step.writes;
    // Every write passes the gate first.
    Object.defineProperty(this.faults, 'gate', {
      configurable: true,
      get: () => {
        if (left-- > 0) return undefined;
        if (step.lands && left === -1) this.faults.tearAfter = Number.POSITIVE_INFINITY;
        else this.faults.refusal = diskError('ENOSPC');
        return undefined;
      },
    });
    let isWhole = false;
    try {
      await this.#change(set, step.change);
      isWhole = true;
    } catch (error) {
      assert.match(String(error), /No space|Input\/output/);
    }
    await set.settle();
    Object.defineProperty(this.faults, 'gate', { configurable: true, value: undefined, writable: true });
    this.faults.refusal = undefined;
    this.faults.tearAfter = undefined;
    if (step.after === 'losesPower') this.disk.cutPower();
    // What a killed process had written reaches the disk some time later.
    if (step.after === 'isKilled') this.disk.apply([], true);
    if (step.after === 'goesOn') await this.#engine?.write(this.#outOfOrder, true);
    this.#outOfOrder.length = 0;
    if (step.after !== 'goesOn') await this.#open();
    // A change that does nothing, to make the set reload its state from the disk.
    else await set.dropBefore(Number.NEGATIVE_INFINITY);
    await this.#follow(step.change, before, isWhole);
  }

  async #lying(set: BlockSet, step: Lie): Promise<void> {
    const before = this.model.blocks;
    this.faults.damage = (key, value) => {
      const kind = key[2];
      const hash = (key.reduce((sum, byte) => sum * 31 + byte, step.salt) >>> 3) % 4;
      if ((kind !== 0x49 && kind !== 0x50) || hash > 0) return value;
      const isHeader = kind === 0x49 && key.subarray(10).every((byte) => byte === 0);
      if (step.salt % 2 === 1 && !isHeader) return undefined;
      const damaged = value.slice();
      damaged[step.salt % value.length] = (damaged[step.salt % value.length] as number) ^ 0x10;
      return damaged;
    };
    this.faults.damageFile = (_, bytes) => {
      const at = step.salt % bytes.length;
      return (bytes.length + step.salt) % 4 > 0 ? bytes : bytes.with(at, (bytes[at] as number) ^ 0x10);
    };
    const expected = this.model.print([], ...everything);
    await this.#refusedOr(async () =>
      assert.deepEqual(printColumns(await set.select([], ...everything)), expected),
    );
    await this.#refusedOr(async () => assert.deepEqual(await printExport(storedSeries(set)), expected));
    const isWhole = await this.#refusedOr(() => this.#change(set, step.change));
    this.faults.damage = undefined;
    this.faults.damageFile = undefined;
    await this.#follow(step.change, before, isWhole);
  }

  async #refusedOr(run: () => Promise<void>): Promise<boolean> {
    try {
      await run();
      return true;
    } catch (error) {
      assert.equal((error as { code?: string }).code, 'window_damaged', String(error));
      return false;
    }
  }

  async check({ matchers, fromMs, toMs, overlays }: Question): Promise<void> {
    const set = await this.set();
    const expected = this.model.print([], ...everything);
    assert.deepEqual(printColumns(await set.select([], ...everything)), expected);
    const over = overlays.map(({ rows, ...rest }) => {
      return { ...rest, rows: rows.filter((one) => isIn(one, matchers, fromMs, toMs)) };
    });
    const layers = over.map((one): Layer => ({ ...one, sequence: Number.POSITIVE_INFINITY }));
    const asked = over.map(({ rows, ...rest }) => ({ ...rest, columns: columnsOf(rows) }));
    const found = await set.select(matchers, fromMs, toMs, asked);
    assert.deepEqual(printColumns(found), this.model.print(matchers, fromMs, toMs, layers));
    assert.deepEqual(await printExport(storedSeries(set)), expected);
  }
}

/** The set of another replica, with one block. */
async function replicaOf({ startMs, parts }: Receiving): Promise<BlockSet> {
  const set = await openSet();
  for (const { epoch: under, rows } of parts)
    await set.flush({ startMs, epoch: under, series: seriesOf(rows) });
  while (await set.compact(startMs));
  return set;
}

/** Retries once, because a set that recovers from a failed write discards the block that it is receiving. */
async function receive(set: BlockSet, from: BlockSet): Promise<void> {
  try {
    await copyBlocks(from, set);
  } catch (error) {
    if ((error as { code?: string }).code !== 'window_unreadable') throw error;
    await copyBlocks(from, set);
  }
}

/** The rows that a change may add. */
function comeBy(step: Change): readonly Row[] {
  if (step.kind === 'seal') return step.rows;
  if (step.kind !== 'receive') return [];
  return new ArrayModel().rows(step.parts.map((part, sequence) => ({ ...part, sequence })));
}

/** Checks which blocks went away, once the model has followed. */
function checkGone(step: Change, before: readonly Block[], gone: readonly Block[], isWhole: boolean): void {
  const oldestMs = Math.min(...before.map(({ endMs }) => endMs));
  const isDue = ({ endMs }: Block): boolean =>
    step.kind === 'expire' ? endMs <= step.nowMs : step.kind === 'dropOldest' && endMs === oldestMs;
  if (step.kind === 'compact') return;
  const due = before.filter(isDue);
  if (isWhole || gone.length > 0) assert.deepEqual(gone, due);
}

test('a block set matches an array model through all changes, crashes and disk faults', async () => {
  const steps = fc.array(fc.tuple(command, question), { maxLength: 24 });
  const property = fc.property(steps, fc.integer({ min: -10, max: 10 }), async (all, upgradeAt) => {
    const world = new World();
    for (const [i, [step, asked]] of all.entries()) {
      world.layout.isOn = i < upgradeAt;
      await world.run(step);
      await world.check(asked);
    }
    const set = await world.set();
    await set.dropAll();
    await set.settle();
    const alongside = Buffer.from(alongsideKey).toString('hex');
    assert.deepEqual(
      world.disk.everything.filter((key) => key !== alongside),
      [],
    );
  });
  await fc.assert(property, {
    numRuns: Number(process.env['TORCHRING_MODEL_RUNS'] ?? 150),
  });
});
