import assert from 'node:assert/strict';
import test from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { Labels, matchesAll, type SeriesColumns } from '../../lib/model/index.ts';
import { abandonedSeries, replacedSeries, type Search } from './ended_series.ts';
import { heartbeatOf, type Writer } from './writer.ts';

const common = { id: 'w', intervalMs: 10_000, selector: [['job', ['j']]] } as const;
const heartbeat = heartbeatOf(Labels.fromRecord({ job: 'j' }));
const writers: Writer[] = [
  { ...common, kind: 'rule', phaseMs: 0, queryOffsetMs: 0 },
  { ...common, kind: 'target', job: 'j', heartbeat, isShared: false, tracksTimestamps: false },
];
const timestamps = Float64Array.of(10_000);
const series = Array.from({ length: 4096 }, (_, i) => ({
  labels: i === 0 ? Labels.fromSortedFlat(heartbeat) : Labels.fromRecord({ job: 'j', id: `${i}` }),
  timestamps,
  values: Float64Array.of(1),
}));

const searches = {
  removed: async (search: Search) => (await abandonedSeries(search, timestamps)).markers,
  replaced: (search: Search) => replacedSeries(search, { completedMs: 20_000, firstMs: 20_000 }),
};

for (const writer of writers) {
  for (const [what, find] of Object.entries(searches)) {
    test(`the search for the series of a ${what} ${writer.kind} pauses after every 1,024 of them`, async () => {
      let [seen, seenMax] = [0, 0];
      const counted = series.map((one) => ({
        ...one,
        get timestamps() {
          seenMax = Math.max(seenMax, ++seen);
          return timestamps;
        },
      }));
      let monotonicMs = 0;
      // Every slice is used up, and each pause sets a timer.
      const clock: Search['clock'] = {
        nowMs: () => 60_000,
        monotonicMs: () => (monotonicMs += 10),
        after: (_, run) => {
          seen = 0;
          const immediate = setImmediate(run);
          return { cancel: () => clearImmediate(immediate) };
        },
      };
      const markers = await find({
        writer,
        nowMs: 60_000,
        lookbackMs: 300_000,
        clock,
        signal: new AbortController().signal,
        read: async ({ isNewestOnly }) =>
          isNewestOnly
            ? counted
            : [{ ...(series[0] as SeriesColumns), timestamps: Float64Array.of(10_000, 20_000) }],
        isComplete: () => true,
        isRuleResult: () => false,
      });
      assert.equal(markers?.refs.length, 4096);
      // A series' timestamps are read up to twice in one pass.
      assert.ok(seenMax <= 2 * 1024, `${seenMax} reads without a pause`);
    });
  }
}

test('no staleness marker is written after a scrape that has been deleted', async () => {
  const markersWith = async (times: number[]): Promise<number> => {
    const search: Search = {
      writer: writers[1] as Writer,
      nowMs: 60_000,
      lookbackMs: 300_000,
      clock: systemClock,
      signal: new AbortController().signal,
      read: async () => {
        const timestamps = Float64Array.from(times);
        return [
          { labels: Labels.fromSortedFlat(heartbeat), timestamps, values: timestamps },
          ...series.slice(1, 2),
        ];
      },
      isComplete: () => true,
      isRuleResult: () => false,
    };
    return (await replacedSeries(search, { completedMs: 20_000, firstMs: 20_000 }))?.refs.length ?? 0;
  };
  assert.deepEqual([await markersWith([10_000, 20_000]), await markersWith([10_000])], [1, 0]);
});

test("the search for a target's series does not read the alerts that have its labels", async () => {
  const names = ['ALERTS', 'ALERTS_FOR_STATE', 'queue_length'];
  const stored = names.map((name) => Labels.fromRecord({ __name__: name, job: 'j' }));
  const selected: string[][] = [];
  for (const writer of writers) {
    const read: Search['read'] = async ({ matchers }) => {
      selected.push(stored.filter((labels) => matchesAll(matchers, labels)).map((one) => one.metricName));
      return [];
    };
    await abandonedSeries({ writer, read, nowMs: 60_000, lookbackMs: 300_000 } as Search, timestamps);
  }
  assert.deepEqual(selected, [names, ['queue_length']]);
});
