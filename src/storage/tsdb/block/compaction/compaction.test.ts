import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Matcher, MatchType } from '../../../../lib/model/index.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { covers, type Tombstone } from '../format/tombstone.ts';
import { blockRangeMs, compactedBlockRangeMs } from '../limits.ts';
import { planCompaction as plan } from './compaction_plan.ts';

interface Planned {
  readonly header: BlockHeader;
}

const perDay = compactedBlockRangeMs / blockRangeMs;

function planCompaction(
  all: readonly Planned[],
  deletions: readonly Tombstone[],
  nowMs: number,
  isBlocked: (one: Planned) => boolean = () => false,
  lengthMaxMs: number = compactedBlockRangeMs,
): Planned[] {
  const isDirty = ({ header }: Planned): boolean => deletions.some((one) => covers(one, header));
  return plan(all, { nowMs, isDirty, isBlocked, lengthMaxMs: () => lengthMaxMs });
}

function blockOf(startMs: number, lengthMs: number, epoch: number, sequence: number): Planned {
  const range = { startMs, lengthMs, minTimeMs: startMs, maxTimeMs: startMs + lengthMs - 1 };
  const counts = { series: 1, samples: 1, names: 1, pairs: 1, pages: 1, pageBytes: 1, indexBytes: 1 };
  const none = { firstChunk: 1, firstItems: [] };
  const sections = { 1: none, 2: none, 3: none, 4: none, 5: none };
  return { header: { ...range, ...counts, epoch, sequence, generation: sequence, sections, checksum: 1 } };
}

const blocks = fc
  .array(
    fc.record({
      day: fc.nat({ max: 3 }),
      at: fc.nat({ max: perDay - 1 }),
      length: fc.integer({ min: 1, max: perDay }),
      epoch: fc.integer({ min: 1, max: 3 }),
    }),
    { maxLength: 16 },
  )
  .map((all) =>
    all.map(({ day, at, length, epoch }, i) => {
      const startMs = day * compactedBlockRangeMs + at * blockRangeMs;
      return blockOf(startMs, Math.min(length, perDay - at) * blockRangeMs, epoch, i + 1);
    }),
  );
const tombstones = fc.array(
  fc.record({
    from: fc.nat({ max: 4 * perDay }),
    length: fc.nat({ max: perDay }),
    throughSequence: fc.nat({ max: 16 }),
  }),
  { maxLength: 2 },
);
const nowAt = fc.nat({ max: 6 * perDay });

function tombstoneOf(from: number, length: number, throughSequence: number, number: number): Tombstone {
  const matchers = [Matcher.create(MatchType.Equal, 'a', 'b')];
  const fromMs = from * blockRangeMs;
  return {
    spared: new WeakSet(),
    number,
    matchers,
    fromMs,
    toMs: fromMs + length * blockRangeMs,
    throughSequence,
  };
}

const endOf = ({ header }: Planned): number => header.startMs + header.lengthMs;
const overlap = (a: Planned, b: Planned): boolean =>
  a.header.startMs < endOf(b) && b.header.startMs < endOf(a);
const dayOf = ({ header }: Planned): number => Math.floor(header.startMs / compactedBlockRangeMs);

function joined(group: readonly Planned[], sequence: number): Planned {
  const startMs = Math.min(...group.map(({ header }) => header.startMs));
  const epoch = Math.max(...group.map(({ header }) => header.epoch));
  return blockOf(startMs, Math.max(...group.map(endOf)) - startMs, epoch, sequence);
}

test('each compaction stays within one day and includes every block that overlaps its sources', async () => {
  const property = fc.property(blocks, tombstones, nowAt, (all, deletions, at) => {
    const nowMs = at * blockRangeMs;
    // A tombstone can only cover blocks that already exist.
    const active = deletions.map((one, i) =>
      tombstoneOf(one.from, one.length, Math.min(one.throughSequence, all.length), i),
    );
    let left: Planned[] = all;
    let rounds = 0;
    for (;;) {
      const group = planCompaction(left, active, nowMs);
      if (group.length === 0) break;
      assert.ok(rounds++ < all.length + 1, 'compaction ends');
      assert.equal(new Set(group.map(dayOf)).size, 1);
      const others = left.filter((one) => !group.includes(one));
      for (const one of group) assert.ok(!others.some((other) => overlap(one, other)));
      left = [...left.filter((one) => !group.includes(one)), joined(group, all.length + rounds)];
    }
    for (const [i, a] of left.entries()) {
      assert.ok(!active.some((one) => covers(one, a.header)), 'no deletion is left to be done');
      for (const b of left.slice(i + 1)) {
        if (dayOf(a) !== dayOf(b)) continue;
        assert.ok(!overlap(a, b));
        assert.ok(
          (dayOf(a) + 1) * compactedBlockRangeMs + blockRangeMs > nowMs,
          'a day that is over is one block',
        );
      }
    }
  });
  await fc.assert(property, { numRuns: 500 });
});

test('blocks that can not be read hold up their own group only, and the oldest group comes first', () => {
  const [a, b, c, d] = [
    blockOf(0, blockRangeMs, 1, 1),
    blockOf(0, blockRangeMs, 1, 2),
    blockOf(blockRangeMs, blockRangeMs, 1, 3),
    blockOf(blockRangeMs, blockRangeMs, 1, 4),
  ] as const;
  assert.deepEqual(planCompaction([d, c, b, a], [], 0), [b, a]);
  assert.deepEqual(
    planCompaction([d, c, b, a], [], 0, (one) => one === a),
    [d, c],
  );
  assert.deepEqual(
    planCompaction([a, b, c, d], [], 0, (one) => one === a || one === c),
    [],
  );
});
