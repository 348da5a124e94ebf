import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { Labels, setStaleNaN } from '../../../lib/model/index.ts';
import { choose, neighbourMsMax, type SeamRules } from './seam.ts';

const never = Number.POSITIVE_INFINITY;
const every = (intervalMs: number, fromMs: number, toMs: number): number[] =>
  Array.from(
    { length: Math.max(0, Math.floor((toMs - fromMs) / intervalMs) + 1) },
    (_, i) => fromMs + i * intervalMs,
  );

/** The timestamps that an import of `range` adds. */
function imported(
  theirs: readonly number[],
  stored: readonly number[],
  given: Partial<SeamRules>,
  staleMs?: number,
): number[] {
  const rules = {
    range: { minMs: 0, maxMs: 1e6 },
    nowMs: 1e9,
    isScraped: true,
    pushedFromMs: never,
    schedules: [],
    ownRulesFromMs: never,
    ...given,
  };
  const within = (all: readonly number[], marginMs: number): Float64Array =>
    Float64Array.from(
      all.filter((ms) => ms >= rules.range.minMs - marginMs && ms <= rules.range.maxMs + marginMs),
    ).sort();
  const timestamps = within(theirs, 0);
  const values = new Float64Array(timestamps.length);
  if (staleMs !== undefined) setStaleNaN(values, timestamps.indexOf(staleMs));
  const { picks } = choose(
    { labels: Labels.empty, timestamps, values },
    within(stored, neighbourMsMax),
    rules,
  );
  return picks.map((at) => timestamps[at] as number);
}

test('a series that both systems scrape has neither a hole nor doubled samples, however it is read', () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = seededRandom(seed);
    const intervalMs = [5_000, 15_000, 30_000, 60_000][random.below(4)] as number;
    const [beganMs, endMs] = [1_000_000, 3_000_000];
    const theirs = every(intervalMs, random.below(intervalMs), endMs);
    const holeMs = beganMs + 300_000 + random.below(600_000);
    const holeEndMs = holeMs + random.below(200_000);
    const ours = every(intervalMs, beganMs + random.below(intervalMs), endMs).filter(
      (ms) => ms < holeMs || ms > holeEndMs,
    );
    const added: number[] = [];
    // The importer divides a range where a block ends.
    const boundaryMs = beganMs + random.below(1_000_000);
    const read = (minMs: number, maxMs: number): void => {
      const isDivided = minMs < boundaryMs && boundaryMs <= maxMs;
      for (const range of isDivided
        ? [
            { minMs: boundaryMs, maxMs },
            { minMs, maxMs: boundaryMs - 1 },
          ]
        : [{ minMs, maxMs }]) {
        // The newest scrape may not be stored yet.
        const stored = [...ours.filter((ms) => ms < maxMs - intervalMs / 2), ...added];
        added.push(...imported(theirs, stored, { range, nowMs: maxMs }));
      }
    };
    read(0, beganMs);
    for (let nowMs = beganMs; nowMs < endMs; nowMs += 60_000) read(nowMs - 300_000, nowMs + 60_000);
    const all = [...ours, ...added].sort((a, b) => a - b);
    const distances = all.slice(1).map((ms, i) => ms - (all[i] as number));
    assert.deepEqual(
      all.filter((ms) => ms < beganMs - intervalMs),
      theirs.filter((ms) => ms < beganMs - intervalMs),
      `seed ${seed}`,
    );
    assert.ok(Math.max(...distances) <= 2 * intervalMs, `seed ${seed} has a hole`);
    // A scrape that is not stored yet can get a neighbour at the start, after the hole and after the boundary.
    assert.ok(all.length <= theirs.length + 4, `seed ${seed} has ${all.length} samples for ${theirs.length}`);
  }
});

test('an irregular series loses nothing beside a period that is imported already', () => {
  const theirs = [100_000, 400_000, 700_000, 999_990, 1_000_010];
  assert.deepEqual(imported(theirs, [1_000_010], {}), theirs.slice(0, 4));
});

test('after the takeover, a sender may alternate between the systems', () => {
  const [theirs, ours] = [every(30_000, 0, 900_000), every(30_000, 615_000, 900_000)];
  assert.deepEqual(imported(theirs, ours, { isScraped: false, pushedFromMs: 600_000 }), theirs);
  // Before it, the cluster can only have scraped the series, as with honor_labels.
  assert.equal(imported(theirs, ours, { isScraped: false }).at(-1), 570_000);
});

test("Prometheus' rule results end at the takeover with their marker, but pushed ones of that name go on", () => {
  const rules = { schedules: [{ intervalMs: 30_000, phaseMs: 7 }], ownRulesFromMs: 500_000 };
  const [results, pushed] = [every(30_000, 400_000 - 10_000 + 7, 700_000), every(30_000, 400_000, 700_000)];
  assert.deepEqual(imported(results, [], rules, 570_007), [390_007, 420_007, 450_007, 480_007, 570_007]);
  assert.deepEqual(imported(pushed, [], rules), pushed);
});

test('the other server of a pair adds its pushed samples to the imported time, but no scrapes or rule results', () => {
  const covered = { scrapes: { minMs: 60_000, maxMs: 90_000 }, results: { minMs: 60_000, maxMs: 120_000 } };
  const times = every(30_000, 30_000, 150_000);
  const schedules = [{ intervalMs: 30_000, phaseMs: 0 }];
  assert.deepEqual(imported(times, [], { covered }), [30_000, 120_000, 150_000]);
  assert.deepEqual(imported(times, [], { covered, schedules, isScraped: false }), [30_000, 150_000]);
  assert.deepEqual(imported(times, [], { covered, isScraped: false }), times);
});

test("the newest sample waits for the cluster's first scrape, which may double it", () => {
  const theirs = every(30_000, 0, 600_000);
  assert.equal(imported(theirs, [], { nowMs: 601_000, awaitsScrapes: true }).at(-1), 510_000);
  assert.equal(imported(theirs, [602_000], { nowMs: 640_000, awaitsScrapes: true }).at(-1), 570_000);
});

test('a first scrape that takes its whole interval, and is stored seconds later, is not doubled', () => {
  for (const intervalMs of [2_000, 15_000, 60_000]) {
    const firstMs = 600_000 + 0.7 * intervalMs;
    const nowMs = firstMs + intervalMs + 9_000;
    const added = imported(every(intervalMs, 0, nowMs), [], { nowMs, awaitsScrapes: true });
    assert.equal(added.at(-1), 600_000 - intervalMs);
  }
});
