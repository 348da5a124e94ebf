import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { FloatHistogram, HistogramColumn, type SeriesColumns } from '../../../lib/model/index.ts';
import { QueryTimeoutError } from '../../promql/index.ts';
import { exploreIn } from '../testing/in_memory.ts';
import { counter, seriesOf } from '../testing/series.ts';
import type { ChangesView } from '../types.ts';

const endMs = 1_800_000_000_000;
const pods = ['a', 'b', 'c', 'd', 'e', 'f'];

/** One series for each pod. */
const perPod = (
  name: string,
  valueAt: (ago: number, pod: string) => number | undefined,
  more = '',
  intervalMs = 15_000,
) =>
  pods.map((pod) =>
    seriesOf(`${name}{job="shop", instance="${pod}"${more}}`, (ago) => valueAt(ago, pod), {
      endMs,
      intervalMs,
    }),
  );

const quiet = [
  ...perPod('wave', (ago) => 100 + 50 * Math.sin(ago / 2)),
  ...perPod('uptime_seconds', counter(1)),
  ...perPod('rare_total', (ago, pod) => Number(pod === 'a' && ago < 5)),
];

function find(
  series: SeriesColumns[],
  options?: Parameters<typeof exploreIn>[2],
  types = new Map<string, string>(),
) {
  const task = { selector: '{job="shop"}', startMs: endMs - 900_000, endMs, limit: 20, types };
  return exploreIn<ChangesView>([...quiet, ...series], { kind: 'changes', ...task }, options);
}

const lines = ({ data }: { data: ChangesView }): string[] =>
  data.changes.map(
    ({ metric, measure, labels, before, after, similar }) =>
      `${measure} of ${metric}${JSON.stringify(labels)}: ${+before.toFixed(2)} to ${+after.toFixed(2)}${similar ? ` and ${similar} more` : ''}`,
  );

test('oscillation, steady growth and a single event are not reported as changes', async () => {
  const found = await find([]);
  assert.deepEqual(
    [found.data.changes, found.data.metrics, found.data.series, found.warnings],
    [[], 3, 18, []],
  );
});

test('errors that replace successes are found although the total stays, with a query that draws them', async () => {
  const found = await find([
    ...perPod('requests_total', (ago, pod) => counter(99, pod === 'c' ? 90 : 99)(ago), ', code="200"'),
    ...perPod('requests_total', (ago, pod) => counter(1, pod === 'c' ? 10 : 1)(ago), ', code="500"'),
  ]);
  assert.deepEqual(lines(found), ['rate of requests_total{"code":["500"],"instance":["c"]}: 1 to 10']);
  assert.equal(
    found.data.changes[0]?.query,
    'sum(rate(requests_total{job="shop", code="500", instance="c"}[1m30s]))',
  );
});

test('each metric type has its own measure, and a change in all pods names no pod', async () => {
  const series = [
    ...perPod('latency_seconds_count', counter(10)),
    ...perPod('latency_seconds_sum', (ago, pod) => counter(1, 'be'.includes(pod) ? 5 : 1)(ago)),
    ...perPod('latency_seconds_bucket', counter(10, 1), ', le="1"'),
    ...perPod('untyped_retransmits', counter(10, 30)),
    ...perPod('handles_total', (ago) => (ago < 10 ? 3 : 8)),
    ...perPod('process_start_time_seconds', (ago, pod) => 1.7e9 + (pod === 'f' && ago < 10 ? 5_000 : 0)),
    ...perPod('slow_total', counter(1, 4), '', 180_000),
  ];
  assert.deepEqual(lines(await find(series, {}, new Map([['handles_total', 'gauge']]))).sort(), [
    'mean of latency_seconds_sum{"instance":["b","e"]}: 0.1 to 0.5',
    'rate of slow_total{}: 6 to 24',
    'rate of untyped_retransmits{}: 60 to 180',
    'value of handles_total{}: 8 to 3',
    'value of process_start_time_seconds{"instance":["f"]}: 1700000000 to 1700005000',
  ]);
});

test('a native histogram is compared by its mean, also without metadata', async () => {
  const series = perPod('native_seconds', (ago) => ago).map(({ labels, timestamps, values }) => {
    const histograms = Array.from(values, (ago) => {
      const [count, sum] = [counter(10)(ago), counter(1, labels.get('instance') === 'b' ? 4 : 1)(ago)];
      return new FloatHistogram({ count, sum, zeroCount: count });
    });
    return { labels, timestamps, histograms: HistogramColumn.of(histograms), values: values.map(() => 0) };
  });
  for (const types of [new Map(), new Map([['native_seconds', 'histogram']])])
    assert.deepEqual(lines(await find(series, {}, types)), [
      'mean of native_seconds{"instance":["b"]}: 0.1 to 0.4',
    ]);
});

test('a target that goes down ranks first, and the series that stop with it share one entry', async () => {
  const isDown = (ago: number, pod: string): boolean => pod === 'd' && ago < 8;
  const found = await find([
    ...perPod('scrape_samples_scraped', (ago, pod) => (isDown(ago, pod) ? 0 : 100)),
    ...perPod('up', (ago, pod) => (isDown(ago, pod) ? 0 : 1)),
    ...['x', 'y', 'z'].flatMap((name) => perPod(name, (ago, pod) => (isDown(ago, pod) ? undefined : 0))),
  ]);
  assert.deepEqual(lines(found), [
    'value of up{"instance":["d"]}: 1 to 0',
    'value of scrape_samples_scraped{"instance":["d"]}: 100 to 0',
    'series of x{"instance":["d"]}: 1 to 0 and 2 more',
  ]);
});

test('a replaced pod ranks below a new error code', async () => {
  const lives = (ago: number, pod: string): boolean => (pod === 'a' ? ago > 9 : pod !== 'b' || ago <= 9);
  const found = await find([
    ...perPod('memory', (ago, pod) => (lives(ago, pod) ? 5 : undefined)),
    ...perPod('calls_total', counter(1), ', code="200"'),
    ...perPod('calls_total', (ago) => (ago < 6 ? 0 : undefined), ', code="503"'),
  ]);
  assert.deepEqual(lines(found), [
    'series of calls_total{"code":["503"]}: 0 to 6',
    'series of memory{"instance":["a"]}: 1 to 0',
  ]);
});

test('what is not compared, or compared coarsely, is named in a warning', async () => {
  const large = ['1', '2', '3', '4', '5', '6', '7', '8'].flatMap((path) =>
    perPod('large', (ago, pod) => (pod === 'a' && ago < 10 ? 9 : 1), `, path="${path}"`),
  );
  const coarse = await find(large, { limits: { samplesMax: 2_000 } });
  assert.match(String(coarse.warnings), /large has too many series/);
  const onQuery = (expr: string): string[] => {
    if (expr.includes('(wave')) throw new QueryTimeoutError('expression evaluation');
    return [];
  };
  assert.deepEqual((await find([], { onQuery })).warnings, [
    '1 of 3 metrics were not compared (wave): the request reached --query.timeout',
  ]);
  const task = { selector: '{job="shop"}', startMs: endMs - 90 * 60_000, endMs, limit: 5, types: new Map() };
  const young = await exploreIn<ChangesView>(quiet, { kind: 'changes', ...task });
  assert.deepEqual(lines(young), []);
  assert.match(String(young.warnings), /too few samples before the range/);
});

test('no query starts after a cancellation', async () => {
  const abort = new AbortController();
  let later = 0;
  const onQuery = (expr: string): string[] => {
    if (abort.signal.aborted) later++;
    if (expr.includes('rare_total') && expr.startsWith('rate')) abort.abort(new Error('cancelled'));
    return [];
  };
  await assert.rejects(find([], { signal: abort.signal, onQuery }), /cancel/);
  assert.equal(later, 0);
});

/** Without the quiet metrics. */
function findIn(series: SeriesColumns[], minutes: number) {
  const task = {
    selector: '{job="shop"}',
    startMs: endMs - minutes * 60_000,
    endMs,
    limit: 20,
    types: new Map(),
  };
  return exploreIn<ChangesView>(series, { kind: 'changes', ...task });
}

test('errors that return two minutes after a repair rank first, with the time of the first incident', async () => {
  const errors = (ago: number): number =>
    counter(0, 3, 6)(ago) - counter(0, 3, 3)(ago) + counter(0, 3, 1)(ago);
  for (const isCreatedLate of [false, true]) {
    const series = [
      ...perPod('up', () => 1),
      ...perPod('scrape_duration_seconds', (ago) => (ago === 0.5 ? 0.2 : 0.01)),
      ...perPod('errors_total', (ago, pod) =>
        pod !== 'c' ? 0 : isCreatedLate && ago >= 6 ? undefined : errors(ago),
      ),
    ];
    for (const minutes of [1.5, 3, 5, 15]) {
      const found = await findIn(series, minutes);
      const { changes, step } = found.data;
      assert.deepEqual([changes[0]?.metric, changes[0]?.labels], ['errors_total', { instance: ['c'] }]);
      // Steps of 75 seconds are too long to tell the two apart.
      if (minutes < 15)
        assert.deepEqual(
          changes[0]?.alsoAt.map((time) => Math.abs(time - (endMs / 1000 - 360)) <= 2 * step),
          [true],
        );
    }
  }
});

test('a relapse ranks first from its first scrape on, and names the only pod that has the error code', async () => {
  const errors = (ago: number): number =>
    counter(0, 3, 7.25)(ago) - counter(0, 3, 2.25)(ago) + counter(0, 3, 0.25)(ago);
  for (const intervalMs of [5_000, 15_000]) {
    const series = [
      ...perPod('scrape_duration_seconds', (ago) => (ago === 0.5 ? 0.2 : 0.01), '', intervalMs),
      ...perPod(
        'requests_total',
        (ago, pod) => counter(10)(ago) - (pod === 'c' ? errors(ago) : 0),
        ', code="200"',
        intervalMs,
      ),
      seriesOf(
        'requests_total{job="shop", instance="c", code="500"}',
        (ago) => (ago < 7.25 ? errors(ago) : undefined),
        { endMs, intervalMs },
      ),
    ];
    const [first] = (await findIn(series, 1.25)).data.changes;
    assert.deepEqual(
      [first?.labels, first?.before, first?.alsoAt.length],
      [{ code: ['500'], instance: ['c'] }, 0, 1],
    );
  }
});

test('a job that runs every quarter of an hour is not a change', async () => {
  assert.deepEqual(lines(await find(perPod('busy', (ago) => Number((ago + 10) % 15 < 5)))), []);
});

test('a short job that ran once in the baseline is only a slight change', async () => {
  const found = await findIn(
    perPod('busy', (ago) => Number((ago + 35) % 40 < 1)),
    15,
  );
  assert.deepEqual(
    [lines(found), found.data.slightChanges.map(({ metric, alsoAt }) => [metric, alsoAt.length])],
    [[], [['busy', 1]]],
  );
});

test('a wave that falls to a third is listed, like one that triples', async () => {
  for (const factor of [3, 1 / 3]) {
    const load = perPod('load', (ago) => (100 + 35 * Math.sin(ago)) * (ago < 10 ? factor : 1));
    assert.deepEqual(
      (await find(load)).data.changes.map(({ metric }) => metric),
      ['load'],
    );
  }
});

test('an availability that falls from a constant 100 to 97 or 99.5 is listed', async () => {
  for (const low of [97, 99.5]) {
    const found = await find(perPod('availability', (ago, pod) => (pod === 'b' && ago < 5 ? low : 100)));
    assert.deepEqual(lines(found), [`value of availability{"instance":["b"]}: 100 to ${low}`]);
  }
});

test('a latency that stays at ten times its value ranks above a gauge that leaves 0 once', async () => {
  const random = seededRandom(1);
  const series = [
    ...perPod('blip', (ago, pod) => (pod === 'a' && ago === 2 ? 0.5 : 0), '', 60_000),
    ...perPod('latency', (ago, pod) => (pod === 'b' && ago < 3 ? 10 : 1) * (0.5 + random.next()), '', 60_000),
  ];
  const { changes, slightChanges } = (await findIn(series, 4)).data;
  assert.deepEqual([changes.map(({ metric }) => metric), slightChanges[0]?.metric], [['latency'], 'blip']);
});

test('one stray value that is over stands out only in most pods at once, or as a failed scrape', async () => {
  const dip = (hit: string) => (ago: number, pod: string) => (hit.includes(pod) && ago === 1 ? 0 : 1);
  const series = [...perPod('one', dip('a')), ...perPod('all', dip('abcdef')), ...perPod('up', dip('b'))];
  assert.deepEqual(lines(await findIn(series, 3)), [
    'value of up{"instance":["b"]}: 1 to 0',
    'value of all{}: 1 to 0',
  ]);
});

test('an outage of an hour is listed in a range of a day, where it fills less than one step', async () => {
  const ready = seriesOf('ready{job="shop"}', (ago) => Number(ago < 270 || ago >= 330), {
    endMs,
    intervalMs: 60_000,
    minutes: 7_200,
  });
  assert.deepEqual(lines(await findIn([ready], 1_440)), ['value of ready{}: 1 to 0.5']);
});

test('memory that creeps on a little faster is not a change, but its doubling is', async () => {
  const memory = (factor: number) =>
    perPod('memory', (ago) => (1_000 - ago / 4 + Math.sin(ago)) * (ago < 10 ? factor : 1));
  assert.deepEqual(lines(await find(memory(1.05))), []);
  assert.match(String(lines(await find(memory(2)))), /^value of memory{}: [\d.]+ to [\d.]+$/);
});

test('a replaced pod does not make the average of constant series a change', async () => {
  const lives = (ago: number, pod: string): boolean => (pod === 'a' ? ago > 9 : pod !== 'b' || ago <= 9);
  const limits = perPod('limit', (ago, pod) => (lives(ago, pod) ? (pod === 'b' ? 110 : 100) : undefined));
  assert.deepEqual(lines(await find(limits)), ['series of limit{"instance":["a"]}: 1 to 0']);
});

test('sporadic spikes are not listed, but a fault among them is', async () => {
  const topScore = async (seed: number, factor: number): Promise<number> => {
    const random = seededRandom(seed);
    const series = Array.from({ length: 20 }, (_, path) => {
      const valueAt = (ago: number, pod: string): number =>
        random.next() < 0.02 ? 50 : path === 0 && pod === 'a' && ago < 4 ? factor : 1;
      return perPod('spiky', valueAt, `, path="${path}"`, 60_000);
    });
    return (await findIn(series.flat(), 4)).data.changes[0]?.score ?? 0;
  };
  for (const seed of [1, 2, 3, 4, 5]) {
    const [calm, broken] = [await topScore(seed, 1), await topScore(seed, 50)];
    assert.ok(calm === 0 && broken > 6, `seed ${seed}: ${calm} and ${broken}`);
  }
});

test('a target that is five minutes old is compared with its first half, and a warning says so', async () => {
  const aged = (minutes: number) => [
    ...perPod('up', (ago) => (ago > minutes ? undefined : 1)),
    ...perPod('errors_total', (ago) => (ago > minutes ? undefined : counter(1, 10, 2)(ago))),
  ];
  const agesOf = ({ baselineStart, start, end }: ChangesView): number[] => [end - baselineStart, end - start];
  for (const minutes of [15, 1_440]) {
    const found = await findIn(aged(5), minutes);
    assert.deepEqual([lines(found), agesOf(found.data)], [['rate of errors_total{}: 6 to 60'], [300, 150]]);
    assert.match(String(found.warnings), /its last 2m30s are compared with the time since they began/);
  }
  const older = await findIn(aged(20), 15);
  assert.deepEqual([lines(older).length, agesOf(older.data), older.warnings], [1, [1_200, 900], []]);
  const newborn = await findIn(aged(0.5), 15);
  assert.deepEqual(newborn.data.changes, []);
  assert.match(String(newborn.warnings), /too few samples to compare/);
});

test('metrics of one pod that change together form a group, and a lesser change of another pod is listed too', async () => {
  const rising = (factors: Record<string, number>) => (ago: number, pod: string) =>
    ago < 8 ? (factors[pod] ?? 1) : 1;
  const found = await find([
    ...perPod('latency', rising({ a: 20, e: 3 })),
    ...perPod('cpu', rising({ e: 10 })),
    seriesOf('only_here{job="shop", instance="e"}', (ago) => (ago < 8 ? 2 : 1), { endMs }),
  ]);
  assert.equal(lines(found)[0], 'value of latency{"instance":["a"]}: 1 to 20');
  assert.deepEqual(
    found.data.groups.map(({ label, value, metrics }) => `${label}=${value}: ${metrics}`),
    ['instance=e: cpu,latency,only_here'],
  );
});

test('a slow tail that leaves the mean unchanged is found in classic and native histograms', async () => {
  const [all, sum] = [counter(100), counter(9)];
  const fast = (ago: number, pod: string): number => counter(100, pod === 'd' ? 95 : 100)(ago);
  const native = perPod('native', (ago) => ago).map(({ labels, timestamps, values }) => {
    const histograms = Array.from(values, (ago) => {
      const below = fast(ago, labels.get('instance'));
      return new FloatHistogram({
        schema: -53,
        count: all(ago),
        sum: sum(ago),
        customValues: Float64Array.of(0.1, 2),
        positiveSpans: [{ offset: 0, length: 2 }],
        positiveBuckets: Float64Array.of(below, all(ago) - below),
      });
    });
    return { labels, timestamps, histograms: HistogramColumn.of(histograms), values: values.map(() => 0) };
  });
  const found = await find([
    ...native,
    ...perPod('classic_count', all),
    ...perPod('classic_sum', sum),
    ...perPod('classic_bucket', fast, ', le="0.1"'),
    ...['2', '+Inf'].flatMap((le) => perPod('classic_bucket', all, `, le="${le}"`)),
  ]);
  assert.deepEqual(lines(found), [
    'percentile of classic_bucket{"instance":["d"]}: 0.1 to 1.62',
    'percentile of native{"instance":["d"]}: 0.1 to 1.62',
  ]);
  assert.equal(
    found.data.changes[0]?.query,
    'histogram_quantile(0.99, sum by (le) (rate(classic_bucket{job="shop", instance="d"}[1m30s])))',
  );
});
