import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { Labels, type SeriesColumns, setStaleNaN } from '../../../lib/model/index.ts';
import { overlapMs, type Range } from '../machine/state.ts';
import { labelsId, originsIn, type SeamSettings, targetId } from './origins.ts';
import { choose } from './seam.ts';

const every = (intervalMs: number, fromMs: number, toMs: number): number[] =>
  Array.from(
    { length: Math.max(0, Math.floor((toMs - fromMs) / intervalMs) + 1) },
    (_, i) => fromMs + i * intervalMs,
  );
const target = { id: targetId('app', 'a'), isTheirs: true } as const;
const rule = { id: 'm', rule: { metric: 'm', intervalMs: 30_000, phaseMs: 7 } };

interface Case extends Partial<SeamSettings> {
  readonly labels?: Record<string, string>;
  /** The timestamps of the target's `up`. By default they are those of the series. */
  readonly ups?: readonly number[];
  /** The timestamps of an `up` that was pushed with the series' labels. */
  readonly pushedUps?: readonly number[];
  readonly range?: Range;
  readonly staleMs?: number;
  /** Those of the stored samples that are staleness markers. */
  readonly markers?: number[];
}

/** The timestamps that an import adds. That of a marker which it makes is negative. */
function imported(theirs: readonly number[], stored: readonly number[], given: Case = {}): number[] {
  const { labels, ups = theirs, range = { minMs: 0, maxMs: 1e7 }, staleMs = -1 } = given;
  const within = (all: readonly number[], marginMs = 0): Float64Array =>
    Float64Array.from(
      all.filter((ms) => ms >= range.minMs - marginMs && ms <= range.maxMs + marginMs),
    ).sort();
  const seriesOf = (times: readonly number[], own: Case['labels']): SeriesColumns => ({
    labels: Labels.fromRecord({ __name__: 'm', job: 'app', instance: 'a', ...own }),
    timestamps: within(times),
    values: new Float64Array(within(times).length),
  });
  const series = seriesOf(theirs, labels);
  if (series.timestamps.length === 0) return [];
  if (series.timestamps.includes(staleMs)) setStaleNaN(series.values, series.timestamps.indexOf(staleMs));
  const settings: SeamSettings = {
    writers: [target],
    families: new Set(),
    scrapedJobs: new Set(['app']),
    listedFromMs: 0,
    isVersion2: false,
    beganMs: 0,
    takenOverMs: Infinity,
    heldFromMs: Infinity,
    ...given,
  };
  const all = [seriesOf(ups, { __name__: 'up' })];
  if (given.pushedUps) all.push(seriesOf(given.pushedUps, { ...labels, __name__: 'up' }));
  const origin = originsIn(all, settings)(series);
  if (origin === undefined) return [...series.timestamps];
  const { picks, marker } = choose(
    series,
    { times: [...within(stored, overlapMs)], markers: given.markers ?? [] },
    origin,
    range,
  );
  return picks.map((at, i) => (i === marker ? -1 : 1) * (series.timestamps[at] as number));
}

test("Prometheus' scrapes end at the cluster's first, without a gap, however they are read", () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = seededRandom(seed);
    const intervalMs = [5_000, 15_000, 30_000, 60_000][random.below(4)] as number;
    const [beganMs, endMs] = [1_000_000, 3_000_000];
    const theirs = every(intervalMs, 2 * random.below(intervalMs / 2), endMs);
    const firstMs = beganMs + 2 * random.below(200_000) + 1;
    const [ours, takenOverMs] = [every(intervalMs, firstMs, endMs), firstMs + random.below(1_000_000)];
    const added: number[] = [];
    // The importer divides a range where a block ends.
    const boundaryMs = beganMs + random.below(1_000_000);
    const read = (minMs: number, maxMs: number): void => {
      const ranges = [
        { minMs: Math.max(minMs, boundaryMs), maxMs },
        { minMs, maxMs: Math.min(maxMs, boundaryMs - 1) },
      ];
      for (const range of ranges) {
        // The newest scrape may not be stored yet.
        const stored = [...ours.filter((ms) => ms < maxMs - 10_000), ...added];
        const given = { range, beganMs, heldFromMs: maxMs - 60_000 };
        added.push(...imported(theirs, stored, maxMs < takenOverMs ? given : { ...given, takenOverMs }));
      }
    };
    read(0, beganMs);
    for (let nowMs = beganMs; nowMs < endMs; nowMs += 61_000) read(nowMs - overlapMs, nowMs + 61_000);
    read(0, endMs);
    const before = theirs.filter((ms) => ms < firstMs);
    const lastMs = before.at(-1) as number;
    // If a period begins with Prometheus' last sample, nothing shows whose the previous one is. The gap stays below two intervals.
    if (lastMs >= boundaryMs && lastMs - intervalMs < boundaryMs && !added.includes(lastMs)) before.pop();
    assert.deepEqual(
      added.sort((a, b) => a - b),
      before,
      `seed ${seed}`,
    );
  }
});

test('a target that both systems have dropped gains no scrape, wherever a read begins', () => {
  const ours = [...every(5_000, 101_000, 131_000), 147_000];
  for (const lastMs of [134_000, 139_000]) {
    const theirs = [...every(5_000, 4_000, lastMs), lastMs + 11_000];
    const given = { beganMs: 90_000, takenOverMs: 160_000, staleMs: lastMs + 11_000, markers: [147_000] };
    for (let minMs = 100_000; minMs < 150_000; minMs += 500) {
      const range = { minMs, maxMs: minMs + 60_000 };
      const added = imported(theirs, ours, { ...given, range, heldFromMs: minMs });
      assert.deepEqual(added, [], `from ${minMs}`);
    }
  }
});

test('a target that Prometheus drops later than the cluster gains no scrape, wherever a repeated read begins', () => {
  // A series with timestamps of its own gets no marker.
  for (const markers of [[123_000], []]) {
    const ours = [...every(5_000, 101_000, 121_000), ...markers];
    for (const lagMs of [1_000, 11_000, 41_000]) {
      const lastMs = 123_000 + lagMs;
      const theirs = every(5_000, 4_000, lastMs + 5_000);
      const given = { beganMs: 90_000, takenOverMs: 200_000, staleMs: lastMs + 5_000, markers };
      for (let minMs = 100_000; minMs < 180_000; minMs += 500) {
        const range = { minMs, maxMs: minMs + 300_000 };
        const added = imported(theirs, ours, { ...given, range, decidedUntilMs: minMs + 60_000 });
        assert.deepEqual(added, [], `${lagMs} ms later, from ${minMs}`);
      }
    }
  }
});

test('a marker that Prometheus writes right after a scrape, as at a reload, adds nothing wherever a read begins', () => {
  const [ours, staleMs] = [every(5_000, 100_700, 300_000), 174_785];
  for (const lastMs of [175_000, 300_000]) {
    const theirs = [...every(5_000, 4_769, lastMs), staleMs];
    for (let minMs = 169_000; minMs < 176_000; minMs += 10) {
      const range = { minMs, maxMs: minMs + 63_000 };
      assert.deepEqual(imported(theirs, ours, { beganMs: 90_000, staleMs, range }), [], `from ${minMs}`);
    }
  }
});

test('a target that only Prometheus scrapes continues after an imported marker', () => {
  const theirs = every(30_000, 120_000, 240_000);
  const given = { beganMs: 0, markers: [90_000], range: { minMs: 100_000, maxMs: 400_000 } };
  assert.deepEqual(imported(theirs, [60_000, 90_000], given), theirs);
  assert.deepEqual(
    imported(theirs, [60_000, 90_000], { ...given, decidedUntilMs: 160_000 }),
    theirs.slice(2),
  );
});

test('the samples of a target that the cluster lacks end at the takeover, with a marker once they are old', () => {
  const theirs = every(30_000, 0, 150_000);
  assert.deepEqual(imported(theirs, [], { takenOverMs: 50_000 }), [0, 30_000, -60_000]);
  assert.deepEqual(imported(theirs, [], { takenOverMs: 50_000, heldFromMs: 55_000 }), [0, 30_000]);
  assert.deepEqual(imported(theirs, [170_000], { takenOverMs: 50_000 }), [0, 30_000]);
  assert.deepEqual(imported(theirs, [], { heldFromMs: 40_000 }), [0, 30_000]);
});

test('pushed samples are imported whole, whatever their labels, also if a sender alternates between the systems', () => {
  const [theirs, ours, ups] = [
    every(30_000, 1, 900_000),
    every(30_000, 15_001, 900_000),
    every(30_000, 0, 900_000),
  ];
  for (const labels of [{ job: 'sender' }, { instance: 'far' }, {}])
    assert.deepEqual(
      imported(theirs, ours, { labels, ups, takenOverMs: 0, writers: [target, rule] }),
      theirs,
    );
  const moved = imported(ups, [], { takenOverMs: 0, writers: [{ ...target, goneMs: 860_000 }] });
  assert.deepEqual(moved, [870_000, 900_000], 'an agent has taken the place of the target');
});

test("another Prometheus' series are pushed ones, although a target has their job, instance and metric", () => {
  const [theirs, ups] = [every(30_000, 1, 900_000), every(30_000, 0, 900_000)];
  const writers = [{ ...target, labelIds: [labelsId(Labels.fromRecord({ job: 'app', instance: 'a' }))] }];
  const common = { ups, writers, families: new Set(['m']), takenOverMs: 100_000 };
  assert.deepEqual(imported(theirs, [], { ...common, labels: { site: 'edge' }, pushedUps: theirs }), theirs);
  assert.deepEqual(imported(ups, [45_000], common), [0, 30_000]);
});

test('a series that was backfilled before its target was first scraped still ends', () => {
  const [backfilled, ups] = [every(30_000, 7, 90_007), every(30_000, 120_000, 300_000)];
  assert.deepEqual(imported([...backfilled, ...ups], [130_000], { ups }), [...backfilled, 120_000]);
});

test('scrapes are recognized behind honor_labels, and with timestamps of their own', () => {
  const [theirs, ours] = [every(30_000, 0, 900_000), every(30_000, 45_000, 900_000)];
  const honored = { labels: { job: 'batch', instance: '' }, writers: [{ ...target, jobs: ['batch'] }] };
  assert.deepEqual(imported(theirs, ours, honored), [0, 30_000]);
  assert.deepEqual(imported(theirs, ours, { ...honored, ups: [5] }), theirs);
  const former = { id: 'former', jobs: ['batch'], goneMs: 0 };
  assert.deepEqual(
    imported(theirs, ours, { ...honored, writers: [former, ...honored.writers] }),
    [0, 30_000],
  );
  assert.deepEqual(
    imported(theirs, ours, { ...honored, writers: [{ ...target, isRead: false }] }),
    [0, 30_000],
  );
  assert.deepEqual(imported(theirs, ours, { ups: [5], families: new Set(['m']) }), [0, 30_000]);
});

test('the time between two runs of the cluster is imported, also for a target that nothing lists any more', () => {
  const theirs = every(30_000, 0, 300_000);
  const ours = [...every(30_000, 40_000, 100_000), ...every(30_000, 250_000, 300_000)];
  const between = [0, 30_000, 150_000, 180_000, 210_000, 240_000];
  assert.deepEqual(imported(theirs, ours, { beganMs: 255_000 }), between);
  assert.deepEqual(imported(theirs, ours, { writers: [], listedFromMs: 400_000 }), between);
});

test("Prometheus' rule results end just after the takeover, and are never held before it", () => {
  const given = { writers: [rule], takenOverMs: 57_000, heldFromMs: 0 };
  const results = every(30_000, 7, 150_000);
  assert.deepEqual(imported(results, [], given), [7, 30_007]);
  assert.deepEqual(imported(results, [], { ...given, heldFromMs: 70_000 }), [7, 30_007, 60_007]);
  assert.deepEqual(imported(results, [58_000], given), [7, 30_007]);
  assert.deepEqual(imported(results, [], { ...given, staleMs: 120_007 }), [7, 30_007, -90_007]);
});

test('the other server of a pair adds its pushed samples to the imported time, but no scrapes or rule results', () => {
  const covered = { scrapes: { minMs: 60_000, maxMs: 90_007 }, results: { minMs: 60_000, maxMs: 120_007 } };
  const times = every(30_000, 30_007, 150_007);
  assert.deepEqual(imported(times, [], { covered }), [30_007, 120_007, 150_007]);
  assert.deepEqual(imported(times, [], { covered, writers: [rule] }), [30_007, 150_007]);
  assert.deepEqual(imported(times, [], { covered, labels: { job: 'sender' } }), times);
});
