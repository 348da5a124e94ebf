import assert from 'node:assert/strict';
import test from 'node:test';
import { type Random, seededRandom, systemClock } from '../../lib/base/index.ts';
import { HistogramColumn, Labels, type SeriesColumns } from '../../lib/model/index.ts';
import { growingHistograms } from '../../lib/model/testing/growing_histograms.ts';
import type { QueryResult } from '../promql/index.ts';
import { GivenStorage } from '../promql/testing/storage.ts';
import type { CoordinatedResult } from './coordinated_result.ts';
import { Coordinator } from './coordinator.ts';
import { MemoryCluster, scatter, testEngine, testLimits } from './testing/memory_cluster.ts';

const { signal } = new AbortController();
const steps = { startMs: 0, endMs: 1_800_000, stepMs: 120_000, instant: false };
const instant = { startMs: 900_000, endMs: 900_000, stepMs: 1, instant: true };

/** Small whole numbers, so that sums are exact, over a part of the range. */
function seriesOf(
  labels: Record<string, string>,
  random: Random,
  from = random.below(8),
  to = 31,
): SeriesColumns {
  const timestamps = Float64Array.from({ length: to - from }, (_, i) => (from + i) * 60_000);
  return { labels: Labels.fromRecord(labels), timestamps, values: timestamps.map(() => random.below(3)) };
}

function histogramsOf(labels: Record<string, string>, random: Random): SeriesColumns {
  const series = seriesOf(labels, random);
  const histograms = HistogramColumn.of(Array.from(series.values, growingHistograms(random)));
  return { ...series, values: series.values.fill(0), histograms };
}

function dataset(random: Random): SeriesColumns[] {
  const all = [0, 1, 2, 3, 4, 5].flatMap((i) => {
    const instance = `i${i}`;
    return [
      ...['a', 'b', 'c'].map((queue) =>
        seriesOf({ __name__: 'x', job: `j${i % 2}`, instance, queue }, random),
      ),
      histogramsOf({ __name__: 'h', instance }, random),
      // An upgrade: two series of one instance, at different times.
      seriesOf({ __name__: 'info', instance, version: `v${i % 2}` }, random, 0, 8),
      seriesOf({ __name__: 'info', instance, version: `v${(i % 2) + 1}` }, random, 14),
      seriesOf({ __name__: 'recorded', version: `old${i}` }, random),
      seriesOf({ __name__: 'y', job: `j${i}`, instance: 'i1' }, random),
    ];
  });
  return [...all, seriesOf({ __name__: 'zone', job: 'j1', zone: 'z' }, random)];
}

const pushed = [
  'sum by (version) (x * on (instance) group_left (version) info)',
  'max by (version, queue) (info - on (instance) group_right (version) delta(x[5m]))',
  'count(x > ignoring (queue) group_left avg without (queue) (x))',
  'sum(abs(-(x + on (instance) group_left info) * 2))',
  'sum by (zone, version) (x * on (instance) group_left (version) info * on (job) group_left (zone) zone)',
  'topk(2, x * 2 > bool on (instance) group_left (version) info)',
  'count(x and on (instance) info > 0) + count(x unless on (job) zone)',
  'sum(x * on () group_left sum(y * on (instance) group_left info))',
  'sum(x * on (instance) group_left nothing)',
  'sum(x and on () vector(time()) > 600)',
  'sum(h * on (instance) group_left max by (instance) (info))',
  'sum(h unless on (instance) info > 0)',
  'sum by (queue) (x * on (instance) group_left h)',
];

const others = [
  // These fail, though no shard has both of the series that collide.
  'sum(y * on (instance) info)',
  'sum(y * on (instance) group_left (job) info)',
  'sum(recorded * on () group_left (version) topk(1, info))',
  'sum(y * on (instance) group_left x)',
  // The side has an annotation.
  'sum(x * on (instance) group_left sum by (instance) (rate(x[5m])))',
  'histogram_count(sum(x * on (instance) group_left h))',
  'sum(x or on (instance) info)',
  'max_over_time(sum(x * on (instance) group_left info)[10m:1m])',
];

const outcomeOf = (result: Promise<QueryResult>): Promise<unknown> =>
  result.then(({ value, warnings, infos, stats }) => {
    const rows =
      value.type === 'matrix'
        ? value.series.map(
            ({ labels, timestamps, values, histograms }) =>
              `${labels} ${timestamps} ${values} ${histograms?.toArray()}`,
          )
        : value.type === 'vector' &&
          value.labels.map((labels, i) => `${labels} ${value.histograms?.[i] ?? value.values[i]}`).sort();
    return { rows, warnings, infos, samples: stats.samples.totalSamples };
  }, String);

function coordinate(
  cluster: MemoryCluster,
  expr: string,
  range = steps,
  explains = false,
): Promise<CoordinatedResult> {
  const query = { expr, range, limits: testLimits, subqueryStepMs: 60_000, partialResponse: true, explains };
  return new Coordinator(testEngine(), cluster, systemClock).run(query, signal);
}

test('joins give the results, annotations, sample counts and errors of one engine', async () => {
  for (const [seed, nodes] of [1, 3, 3].entries()) {
    const random = seededRandom(seed);
    const series = dataset(random).sort((a, b) => a.labels.compare(b.labels));
    const cluster = new MemoryCluster(scatter(series, { nodes, shards: 32, random }), nodes === 1 ? 1 : 2);
    if (seed < 2) cluster.nearNode = 'n0';
    for (const expr of [...pushed, ...others]) {
      for (const range of [steps, instant]) {
        const expected = testEngine().evaluate(expr, range, { storage: new GivenStorage(series) }, signal);
        assert.deepEqual(
          ...(await Promise.all([outcomeOf(coordinate(cluster, expr, range)), outcomeOf(expected)])),
          expr,
        );
      }
    }
  }
});

test('the many side of a join stays on its nodes, once all of them support that', async () => {
  const random = seededRandom(1);
  const cluster = new MemoryCluster(scatter(dataset(random), { nodes: 3, shards: 8, random }));
  for (const expr of pushed) {
    const { explain = '' } = await coordinate(cluster, expr, steps, true);
    assert.match(explain, /^ +broadcast$/m, expr);
    assert.doesNotMatch(explain, /not pushed down/, expr);
  }
});
