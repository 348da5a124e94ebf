import assert from 'node:assert/strict';
import test from 'node:test';
import { CodedError, type Random, seededRandom, systemClock } from '../../lib/base/index.ts';
import { Labels, type SeriesColumns, StaleTableError } from '../../lib/model/index.ts';
import { QueryError, type QueryResult } from '../promql/index.ts';
import { GivenStorage } from '../promql/testing/storage.ts';
import type { CoordinatedResult } from './coordinated_result.ts';
import { type CoordinatedQuery, Coordinator } from './coordinator.ts';
import { IncompleteResultError } from './errors.ts';
import {
  MemoryCluster,
  placedAnew,
  type ShardReplicas,
  scatter,
  testEngine,
  testLimits,
} from './testing/memory_cluster.ts';

const startMs = 1_000_000;
const stepMs = 15_000;
const samples = 40;
const signal = new AbortController().signal;
const range = { startMs: startMs + 300_000, endMs: startMs + 540_000, stepMs: 60_000, instant: false };

/** Values of very different size, so that a sum that isn't compensated shows it. */
function seriesOf(name: string, labels: Record<string, string>, random: Random): SeriesColumns {
  const scale = 10 ** (random.below(18) - 6);
  let value = 0;
  return {
    labels: Labels.fromRecord({ __name__: name, ...labels }),
    timestamps: Float64Array.from({ length: samples }, (_, i) => startMs + i * stepMs),
    values: Float64Array.from({ length: samples }, () => {
      value = name.endsWith('_total') ? value + random.next() * scale : (random.next() - 0.5) * scale;
      return value;
    }),
  };
}

function dataset(random: Random): SeriesColumns[] {
  const list: SeriesColumns[] = [];
  for (let i = 0; i < 24; i++) {
    const labels = { job: `j${i % 3}`, instance: `i${i}` };
    list.push(seriesOf('requests_total', labels, random), seriesOf('temperature', labels, random));
    for (const le of ['0.1', '1', '+Inf']) list.push(seriesOf('latency_bucket', { ...labels, le }, random));
  }
  return list;
}

const queries = [
  'sum(temperature)',
  'sum by (job) (rate(requests_total[2m]))',
  'avg without (instance) (temperature)',
  'count by (job) (temperature > 0)',
  'min(temperature) - max by (job) (temperature) / on () group_left () count(temperature)',
  'group by (job) (requests_total)',
  'temperature{job="j1"}',
  'rate(requests_total[3m]) > 0',
  'topk(3, temperature)',
  'histogram_quantile(0.9, sum by (le) (rate(latency_bucket[5m])))',
  'sum(temperature) / scalar(count(temperature))',
  'max_over_time(sum(temperature)[5m:1m])',
  'sum(temperature) / max_over_time(sum(temperature)[3m:] offset 1m)',
  'min_over_time(deriv(sum by (job) (requests_total)[2m:20s])[3m:1m] @ start())',
  'sum by (digit) (label_replace(temperature, "digit", "$1", "instance", ".*(.)"))',
  'max(time() - timestamp(temperature))',
  'absent_over_time(temperature[1s]) or absent(temperature) or temperature',
  'sum(absent_metric) or vector(1)',
  'quantile(0.5, temperature)',
  'quantile by (job) (0.9, rate(requests_total[2m]))',
  'stddev by (job) (temperature)',
  'bottomk by (job) (2, -temperature)',
  'limitk(5, temperature) or limit_ratio(0.3, requests_total)',
  'count_values without (instance) ("v", temperature > bool 0)',
  'topk(time() / 300, temperature)',
  'sum(temperature offset 1m) by (job)',
  'rate(requests_total[2m]) / temperature',
  'sum by (job) (requests_total > temperature)',
  '-temperature * 2 and rate(requests_total[2m])',
  '-sum by (job) (temperature) / (sum by (job) (temperature) + sum by (job) (temperature))',
  'temperature * on (instance) group_left () rate(requests_total[2m])',
];

function coordinate(
  cluster: MemoryCluster,
  expr: string,
  changes: Partial<CoordinatedQuery> = {},
): Promise<CoordinatedResult> {
  const query = {
    expr,
    range,
    limits: testLimits,
    subqueryStepMs: 60_000,
    partialResponse: true,
    ...changes,
  };
  return new Coordinator(testEngine(), cluster, systemClock).run(query, signal);
}

/** Keys and values of a range query's result. */
function rows({ value }: QueryResult): Map<string, Float64Array> {
  assert.equal(value.type, 'matrix');
  if (value.type !== 'matrix') return new Map();
  return new Map(value.series.map(({ labels, values }) => [labels.toString(), values]));
}

function assertSame(actual: QueryResult, expected: QueryResult, what: string): void {
  const [got, wanted] = [rows(actual), rows(expected)];
  assert.deepEqual([...got.keys()], [...wanted.keys()], what);
  for (const [key, values] of wanted) {
    const other = got.get(key) ?? new Float64Array(0);
    assert.equal(other.length, values.length, `${what} ${key}`);
    for (const [i, value] of values.entries()) {
      const difference = Math.abs((other[i] as number) - value);
      const allowed = Math.abs(value) * 4 * Number.EPSILON;
      assert.ok(
        difference <= allowed || Object.is(other[i], value),
        `${what} ${key}: ${other[i]} is not ${value}`,
      );
    }
  }
}

const whole = (series: readonly SeriesColumns[]): Promise<QueryResult>[] =>
  queries.map((expr) => testEngine().evaluate(expr, range, { storage: new GivenStorage(series) }, signal));

for (const [nodes, workers] of [
  [1, 1],
  [1, 3],
  [3, 1],
  [3, 2],
  [7, 4],
] as const) {
  test(`${nodes} nodes with ${workers} workers give the same result as one engine over all series`, async () => {
    for (let seed = 1; seed <= 4; seed++) {
      const random = seededRandom(seed * 1000 + nodes * 10 + workers);
      const series = dataset(random);
      const expected = await Promise.all(whole(series));
      const cluster = new MemoryCluster(scatter(series, { nodes, shards: 16, random }), workers);
      // The coordinator may or may not host some of the shards.
      if (seed % 2 === 0) cluster.nearNode = 'n0';
      cluster.combines = seed > 2;
      for (const [i, expr] of queries.entries()) {
        const response = await coordinate(cluster, expr);
        assert.deepEqual(response.warnings, [], expr);
        assert.equal(response.isUnsettled, false);
        assertSame(response, expected[i] as QueryResult, `seed ${seed}: ${expr}`);
      }
    }
  });
}

test('series that span two shards after a placement change count once, and later samples are pushed down', async () => {
  const sinceMs = range.startMs - testLimits.lookbackMs;
  for (let seed = 1; seed <= 6; seed++) {
    const random = seededRandom(seed);
    const series = dataset(random);
    const shards = scatter(series, { nodes: 3, shards: 16, random });
    // Before the earliest sample that any query reads, or inside the range.
    const cutMs = seed % 3 === 0 ? sinceMs - 600_000 : range.startMs + 60_000 * random.below(3);
    const cluster = new MemoryCluster(placedAnew(shards, 'j1', cutMs), 2);
    cluster.placed = { since: 5, mixed: [{ job: 'j1', labels: [], mixedUntilMs: cutMs }] };
    if (seed % 2 === 0) cluster.nearNode = 'n0';
    const expected = await Promise.all(whole(series));
    for (const [i, expr] of queries.entries()) {
      const response = await coordinate(cluster, expr);
      assertSame(response, expected[i] as QueryResult, `seed ${seed}: ${expr}`);
    }
    const isPushed = async (expr: string): Promise<boolean> => {
      cluster.calls.length = 0;
      await coordinate(cluster, expr);
      return cluster.calls.some((call) => call.includes(' partial '));
    };
    assert.equal(await isPushed('sum(temperature)'), cutMs < sinceMs);
    assert.equal(await isPushed('sum(temperature{job=~"j[02]"})'), true, 'other jobs are as they were');
  }
});

test('a thread that has all shards also merges series that span two, and does not read them in batches', async () => {
  const random = seededRandom(1);
  const series = dataset(random);
  const shards = scatter(series, { nodes: 1, shards: 32, random });
  const cutMs = range.startMs - 60_000;
  const cluster = new MemoryCluster(placedAnew(shards, 'j1', cutMs));
  cluster.nearNode = 'n0';
  cluster.placed = { since: 5, mixed: [{ job: 'j1', labels: [], mixedUntilMs: cutMs }] };
  for (const expr of ['temperature', 'max_over_time(temperature[4m])']) {
    const { value } = await coordinate(cluster, expr, { range: at });
    assert.equal(value.type === 'vector' ? value.values.length : 0, 24, expr);
  }
});

test('a query is run again if the placement rules change during it', async () => {
  const cluster = new MemoryCluster(threeNodes());
  let asked = 0;
  cluster.onExecute = () => {
    // From now on the first series is in two shards.
    if (asked++ > 0) return;
    cluster.placed = { since: 2, mixed: [{ job: '', labels: [], mixedUntilMs: Number.MAX_SAFE_INTEGER }] };
    cluster.move([...threeNodes(), shard(['a', [one as SeriesColumns]])]);
  };
  assert.equal(total(await coordinate(cluster, 'sum(m)', { range: at })), 3);
});

const [one, two, three] = ['i1', 'i2', 'i3'].map(
  (instance): SeriesColumns => ({
    labels: Labels.fromRecord({ __name__: 'm', instance }),
    timestamps: Float64Array.of(startMs + 290_000),
    values: Float64Array.of(1),
  }),
);
const at = { ...range, endMs: range.startMs, instant: true };

const shard = (...replicas: readonly [string, readonly SeriesColumns[]][]): ShardReplicas =>
  new Map(replicas);
const threeNodes = (): ShardReplicas[] => [
  shard(['a', [one as SeriesColumns]]),
  shard(['b', [two as SeriesColumns]]),
  shard(['c', [three as SeriesColumns]]),
  shard(['b', []]),
];

function total(response: QueryResult): number | undefined {
  return response.value.type === 'vector' ? response.value.values[0] : undefined;
}

test('aggregations are pushed down to whole shards, one call per node, and no raw series are returned', async () => {
  const cluster = new MemoryCluster(threeNodes());
  assert.equal(total(await coordinate(cluster, 'sum(m)', { range: at })), 3);
  assert.deepEqual(cluster.calls.sort(), ['a partial 0', 'b partial 1,3', 'c partial 2']);
});

/** A series on each of two nodes. */
function twoApart(labels: (i: number) => Record<string, string>): MemoryCluster {
  const random = seededRandom(1);
  return new MemoryCluster([0, 1].map((i) => new Map([[`n${i}`, [seriesOf('x', labels(i), random)]]])));
}

test('label_replace is pushed down unless it may make series of different shards equal', async () => {
  const expr = 'count(label_replace(x, "a", "same", "", ""))';
  for (const cluster of [twoApart((i) => ({ instance: `${i}`, a: 'a' })), twoApart((i) => ({ b: `${i}` }))]) {
    assert.equal(rows(await coordinate(cluster, expr)).get('{}')?.[0], 2);
    assert.deepEqual(cluster.calls, ['n0 partial 0', 'n1 partial 1']);
  }
  const spread = twoApart((i) => ({ instance: 'big', a: `${i}` }));
  spread.placed = { since: 1, mixed: [], rules: [{ job: 'big', labels: ['a'] }] };
  for (const cluster of [
    twoApart((i) => ({ a: `${i}` })),
    twoApart((i) => (i === 0 ? {} : { a: 'same' })),
    spread,
  ])
    await assert.rejects(coordinate(cluster, expr), /same labelset/);
});

test('stats report what each node did, and unused values are not sent', async () => {
  const cluster = twoApart((i) => ({ instance: `${i}` }));
  cluster.nearNode = 'n0';
  const asked = { tellsNodes: true, range: { ...range, stepMs: 10_000 } };
  const nodesOf = async (expr: string) => (await coordinate(cluster, expr, asked)).nodes ?? [];
  assert.partialDeepStrictEqual(await nodesOf('sum(x)'), [
    { node: 'n0', expr: 'sum(x)', pushedDown: true, series: 1, samples: 25, bytes: 0 },
    { node: 'n1', expr: 'sum(x)', pushedDown: true, series: 1, samples: 25 },
  ]);
  const [[, whole], [, bare]] = [
    await nodesOf('sum_over_time(x[1h])'),
    await nodesOf('count_over_time(x[1h])'),
  ];
  assert.equal(whole?.pushedDown, false);
  assert.equal(whole.bytes - (bare?.bytes ?? 0), 37 * 8);
});

test('a subexpression that occurs several times is requested once', async () => {
  const cluster = new MemoryCluster([new Map([['a', dataset(seededRandom(3))]])]);
  const expr = 'sum(temperature) / (sum(temperature) + sum(temperature))';
  const { value } = await coordinate(cluster, expr);
  assert.equal(value.type === 'matrix' && value.series[0]?.values[0], 0.5);
  assert.deepEqual(cluster.calls, ['a partial 0']);
});

test('raw series of a moving shard are merged, and a sample on both replicas counts once', async () => {
  const moving = [
    shard(['a', [one as SeriesColumns]], ['b', [one as SeriesColumns]]),
    ...threeNodes().slice(1),
  ];
  const cluster = new MemoryCluster(moving);
  assert.equal(total(await coordinate(cluster, 'sum(m)', { range: at })), 3);
  assert.ok(cluster.calls.includes('a select 0') && cluster.calls.includes('b select 0'));
});

test('a node reports the shards that it cannot read, and the rest is returned', async () => {
  for (const expr of ['sum(m)', 'm + 0']) {
    for (const near of ['b', undefined]) {
      const cluster = new MemoryCluster(threeNodes(), 2);
      cluster.nearNode = near;
      cluster.combines = true;
      cluster.unreadable.set('b', { shards: [3], kind: 'unreadable', reason: 'page 7 is damaged' });
      const response = await coordinate(cluster, expr, { range: at });
      assert.equal(response.isUnsettled, true);
      assert.deepEqual(response.warnings, [
        'incomplete answer: node b cannot read its disk (page 7 is damaged); its data for shard 3 is missing',
      ]);
    }
  }
});

test('whether rules wait for a shard follows from the kind of its fault, whatever the reason says', async () => {
  const waits = { unreadable: true, bucket: true, lost: false, doubt: false } as const;
  for (const kind of ['unreadable', 'bucket', 'lost', 'doubt'] as const) {
    const cluster = new MemoryCluster(threeNodes(), 2);
    cluster.combines = true;
    cluster.unreadable.set('b', { shards: [3], kind, reason: 'has yet to open a file' });
    assert.equal((await coordinate(cluster, 'sum(m)', { range: at })).isUnsettled, waits[kind], kind);
  }
});

test('a node that fails mid-query is named in a warning with its shards, and the rest is answered', async () => {
  for (const expr of ['sum(m)', 'm + 0']) {
    const cluster = new MemoryCluster(threeNodes());
    cluster.failing.set('b', new CodedError('transport_unavailable', 'connection refused'));
    const response = await coordinate(cluster, expr, { range: at });
    assert.equal(
      response.value.type === 'vector' && response.value.values.reduce((sum, one) => sum + one, 0),
      2,
    );
    assert.equal(response.isUnsettled, true);
    assert.equal(response.warnings.length, 1);
    assert.match(response.warnings[0] as string, /node b did not answer .*shards 1, 3 is missing/);
  }
});

test('a node that is down is named, and the current owner determines whether recent data is affected', async () => {
  for (const isSettled of [true, false]) {
    const cluster = new MemoryCluster(threeNodes());
    cluster.away.set('c', { isSettled });
    const response = await coordinate(cluster, 'sum(m)', { range: at });
    assert.equal(total(response), 2);
    assert.match(response.warnings[0] as string, /node c is down; its data for shard 2 is missing/);
    assert.deepEqual([response.isUnsettled, response.isIncomplete], [!isSettled, true]);
  }
});

test('partial_response=false turns an incomplete result into a retryable error', async () => {
  const cluster = new MemoryCluster(threeNodes());
  cluster.away.set('c', { isSettled: true });
  await assert.rejects(
    coordinate(cluster, 'sum(m)', { range: at, partialResponse: false }),
    (error) => error instanceof IncompleteResultError && error.errorType === 'unavailable',
  );
});

test('by default a query fails for data that is unreachable, and warns of a node whose shards are replicated', async () => {
  const cluster = new MemoryCluster(threeNodes());
  const options = { range: at, partialResponse: 'unlessUnreachable' } as const;
  cluster.away.set('c', { isSettled: true });
  await assert.rejects(
    coordinate(cluster, 'sum(m)', options),
    /incomplete: node c is down; its data for shard/,
  );
  const assignment = cluster.assignment.bind(cluster);
  let otherQuorum: string[] | undefined;
  cluster.assignment = (...given) => {
    const plain = assignment(...given);
    const missing = plain.missing.map((one) => ({ ...one, isMereDoubt: true }));
    return { ...plain, missing, lacksQuorum: true, otherQuorum };
  };
  assert.equal((await coordinate(cluster, 'sum(m)', options)).warnings.length, 2);
  otherQuorum = ['b', 'c'];
  await assert.rejects(
    coordinate(cluster, 'sum(m)', options),
    /nodes b, c may have a quorum without this node/,
  );
});

test('a query is retried with the new table after a table change, and every series counts exactly once', async () => {
  const asked = [undefined, 'a', 'c'].flatMap((near) =>
    ['sum(m)', 'count(m + 0)', 'sum(topk(3, m))', 'sum(abs(m or m))'].map((expr) => ({ expr, near })),
  );
  for (const { expr, near } of asked) {
    const cluster = new MemoryCluster(threeNodes());
    cluster.nearNode = near;
    let moves = 0;
    cluster.onExecute = (nodeId) => {
      if (nodeId !== 'c' || moves++ > 0) return;
      // The series of a have moved to c while the nodes are being asked.
      cluster.move([shard(['c', [one as SeriesColumns]]), ...threeNodes().slice(1)]);
    };
    const response = await coordinate(cluster, expr, { range: at });
    assert.equal(total(response), 3, expr);
    assert.deepEqual(response.warnings, []);
  }
});

test('shards of the coordinating thread are read directly, others by request', async () => {
  const cluster = new MemoryCluster(threeNodes(), 3);
  cluster.nearNode = 'b';
  assert.equal(total(await coordinate(cluster, 'sum(m)', { range: at })), 3);
  assert.deepEqual(cluster.calls.sort(), ['a partial 0', 'b near 3', 'b partial 1', 'c partial 2']);
});

test('many local shards are read in batches, and all are read again if the table changes between batches', async () => {
  const shards = Array.from({ length: 20 }, (_, i) => shard(['a', i === 17 ? [one as SeriesColumns] : []]));
  const cluster = new MemoryCluster(shards);
  cluster.nearNode = 'a';
  let reads = 0;
  cluster.onExecute = () => {
    if (++reads === 2) cluster.move(shards.with(0, shard(['a', [two as SeriesColumns]])));
  };
  const steps = { ...at, endMs: at.startMs + 2000, stepMs: 1000, instant: false };
  const { value } = await coordinate(cluster, 'count(m)', { range: steps });
  assert.ok(value.type === 'matrix');
  assert.deepEqual([...(value.series[0]?.values ?? [])], [2, 2, 2]);
  const again = ['a near 0,1,2,3,4,5,6,7', 'a near 8,9,10,11,12,13,14,15'];
  assert.deepEqual(cluster.calls, [...again, ...again, 'a near 16,17,18,19']);
});

test('an instant query over local series reads shards in batches that are opened under one table', async () => {
  const series = [two, one, three] as SeriesColumns[];
  const shards = Array.from({ length: 20 }, (_, i) =>
    shard(['a', i % 8 === 1 ? series.slice(i >> 3, (i >> 3) + 1) : []]),
  );
  for (const moves of [false, true]) {
    const cluster = new MemoryCluster(shards);
    cluster.nearNode = 'a';
    cluster.unreadable.set('a', { shards: [3], kind: 'unreadable', reason: 'page 7 is damaged' });
    let reads = 0;
    cluster.onExecute = () => {
      if (++reads === 2 && moves) cluster.move(shards);
    };
    const { value, warnings } = await coordinate(cluster, 'm', { range: at });
    const found = value.type === 'vector' && value.labels.map((labels) => labels.get('instance'));
    assert.deepEqual(found, ['i1', 'i2', 'i3']);
    assert.equal(warnings.length, 1);
    const few = ['a near 0,1,2,3,4,5,6,7', 'a near 8,9,10,11,12,13,14,15', 'a near 16,17,18,19'];
    const all = `a near ${shards.map((_, i) => i).join(',')}`;
    // After a move, the whole query is retried with the new table.
    assert.deepEqual(cluster.calls, moves ? [...few.slice(0, 2), all, all] : few);
  }
});

test('a selector for one target reads only its shard, and is complete while other nodes are down', async () => {
  for (const [expr, kind] of [
    ['sum(m{job="",instance="i2"})', 'partial'],
    ['m{job="",instance="i2"} * on () group_left () m{job="",instance="i2"}', 'select'],
  ] as const) {
    const cluster = new MemoryCluster(threeNodes());
    cluster.away.set('c', { isSettled: false });
    const response = await coordinate(cluster, expr, { range: at, partialResponse: false });
    assert.equal(total(response), 1);
    assert.deepEqual([...new Set(cluster.calls)], [`b ${kind} 1`]);
  }
  for (const expr of [
    'sum(m{instance="i2"})',
    'sum(m{job="",instance=~"i2"})',
    'sum(m{job="",instance=""})',
  ]) {
    const cluster = new MemoryCluster(threeNodes());
    await coordinate(cluster, expr, { range: at });
    assert.equal(cluster.calls.length, 3, expr);
  }
});

test('raw series of moving shards are also requested again with the new table', async () => {
  const series = [one as SeriesColumns];
  const cluster = new MemoryCluster([shard(['a', series], ['b', []])]);
  let moves = 0;
  cluster.onExecute = () => {
    if (moves++ === 0) cluster.move([shard(['b', series])]);
  };
  const response = await coordinate(cluster, 'sum(m)', { range: at });
  assert.equal(total(response), 1);
  assert.deepEqual(response.warnings, []);
});

test('a node that failed in an abandoned attempt leaves no gap in the result', async () => {
  const cluster = new MemoryCluster(threeNodes());
  cluster.failing.set('a', new CodedError('transport_unavailable', 'connection refused'));
  let moves = 0;
  cluster.onExecute = (nodeId) => {
    if (nodeId !== 'c' || moves++ > 0) return;
    cluster.move([shard(['c', [one as SeriesColumns]]), ...threeNodes().slice(1)]);
  };
  const response = await coordinate(cluster, 'sum(m)', { range: at, partialResponse: false });
  assert.equal(total(response), 3);
  assert.equal(response.isUnsettled, false);
});

test('a table that keeps changing fails the query with a retryable error', async () => {
  const cluster = new MemoryCluster(threeNodes());
  cluster.onExecute = () => cluster.move(threeNodes());
  for (const expr of ['sum(m)', 'm']) {
    await assert.rejects(coordinate(cluster, expr, { range: at }), StaleTableError);
  }
  assert.ok(cluster.calls.length < 100);
});

test("the query's own errors are not treated as gaps, wherever they occur", async () => {
  const cluster = new MemoryCluster(threeNodes());
  const isOwn =
    (type: string) =>
    (error: unknown): boolean =>
      error instanceof QueryError && error.errorType === type;
  await assert.rejects(coordinate(cluster, 'sum(m'), isOwn('bad_data'));
  const limits = { ...testLimits, samplesMax: 0 };
  for (const combines of [false, true]) {
    cluster.combines = combines;
    await assert.rejects(coordinate(cluster, 'sum(m)', { range: at, limits }), isOwn('execution'));
  }
});

test('an explained query tells what each node did for it', async () => {
  const series = dataset(seededRandom(4));
  const shards = series.map((one, i): ShardReplicas => new Map([[`n${i % 3}`, [one]]]));
  const cluster = new MemoryCluster(shards);
  cluster.nearNode = 'n0';
  const text = 'sum(temperature) + on () group_left () count(scalar(temperature) * temperature)';
  const { explain = '' } = await coordinate(cluster, text, { explains: true });
  const lines = explain.slice(explain.indexOf('\n\n') + 2).split('\n');
  const shown = lines
    .filter((line) => line.startsWith('node'))
    .map((line) => line.replaceAll(/(bytes|ms|work)=[\d.]+/g, '$1'));
  assert.deepEqual(shown, [
    'node n0  sum(temperature)  shards=40 series=8 samples=40 work here',
    'node n0  {__name__="temperature"}  shards=40 here',
    'node n1  sum(temperature)  shards=40 series=8 samples=40 work bytes ms',
    'node n1  {__name__="temperature"}  shards=40 bytes ms',
    'node n2  sum(temperature)  shards=40 series=8 samples=40 work bytes ms',
    'node n2  {__name__="temperature"}  shards=40 bytes ms',
  ]);
});

test("nodes do not send more than the query's memory limit", async () => {
  const series = dataset(seededRandom(3));
  const shards = series.map((one, i): ShardReplicas => new Map([[`n${i % 3}`, [one]]]));
  const cluster = new MemoryCluster(shards);
  const execute = cluster.execute.bind(cluster);
  let sent = 0;
  cluster.execute = async (...request) => {
    const responses = await execute(...request);
    for (const { length } of responses) sent += length;
    return responses;
  };
  const raw = 'sort(temperature)';
  const limited = (memoryMax: number): Promise<unknown> =>
    coordinate(cluster, raw, { limits: { ...testLimits, memoryMax } });
  await limited(1e6);
  const all = sent;
  const tooMuch = { code: 'execution', message: /more than \d+ bytes of memory/ };
  sent = 0;
  await assert.rejects(limited(1_000), tooMuch);
  assert.ok(sent < all / 3, `${sent} bytes of ${all}`);
  // Each node has less than that, all together have more.
  await assert.rejects(limited(all - 100), tooMuch);
});

test('a cancelled query ends at once, also while a node keeps it waiting', async () => {
  const cluster = new MemoryCluster(threeNodes());
  const abort = new AbortController();
  cluster.execute = () => new Promise<never>(() => undefined);
  const query = {
    expr: 'sum(m)',
    range: at,
    limits: testLimits,
    subqueryStepMs: 60_000,
    partialResponse: true,
  };
  const running = new Coordinator(testEngine(), cluster, systemClock).run(query, abort.signal);
  abort.abort(new Error('gone'));
  await assert.rejects(running, (error) => error instanceof QueryError && error.errorType === 'canceled');
});

test('a subquery without a step takes the global evaluation interval', async () => {
  const cluster = new MemoryCluster(threeNodes());
  const count = async (subqueryStepMs: number): Promise<number> => {
    const { value } = await coordinate(cluster, 'count_over_time(vector(1)[1m:])', {
      range: at,
      subqueryStepMs,
    });
    return value.type === 'vector' ? (value.values[0] ?? 0) : 0;
  };
  assert.equal(await count(10_000), 6);
  assert.equal(await count(60_000), 1);
});

test('remote nodes also use the global evaluation interval for subqueries without a step', async () => {
  const cluster = new MemoryCluster(threeNodes());
  const expr = 'sum(count_over_time(m[1m:]))';
  assert.equal(total(await coordinate(cluster, expr, { range: at, subqueryStepMs: 5_000 })), 9);
  assert.equal(total(await coordinate(cluster, expr, { range: at, subqueryStepMs: 60_000 })), undefined);
});

test('annotations of the nodes have their positions in the whole query, each once', async () => {
  const random = seededRandom(1);
  const series = dataset(random);
  const cluster = new MemoryCluster(scatter(series, { nodes: 3, shards: 16, random }), 2);
  const text = '1 +\n  quantile(2, rate(temperature[5m]))';
  const { warnings, infos } = await coordinate(cluster, text);
  assert.deepEqual(warnings, ['PromQL warning: quantile value should be between 0 and 1, got 2 (2:12)']);
  assert.deepEqual(infos, [
    'PromQL info: metric might not be a counter, name does not end in _total/_sum/_count/_bucket: "temperature" (2:20)',
  ]);
  assert.ok(cluster.calls.some((call) => call.includes('partial')));
});

test('of several failures, a query reports the one that a single engine would hit first', async () => {
  const random = seededRandom(3);
  const series = dataset(random);
  const smoothed = 'double_exponential_smoothing(temperature{instance="i1"}[5m], 0, 0.5)';
  const texts = [
    `count_values ("", limitk(1, ${smoothed}))`,
    `label_join(${smoothed}, "", "", "job")`,
    `topk(1e20, ${smoothed})`,
    `limit_ratio(NaN, ${smoothed})`,
    `${smoothed} + on () count_values("", temperature)`,
    `count_values("", temperature) + on () ${smoothed}`,
  ];
  for (const expr of texts) {
    const told = (run: Promise<QueryResult>): Promise<unknown> =>
      run.then(
        () => 'an answer',
        (error: unknown) => (error instanceof QueryError ? error.message : error),
      );
    const whole = await told(
      testEngine().evaluate(expr, range, { storage: new GivenStorage(series) }, signal),
    );
    const cluster = new MemoryCluster(scatter(series, { nodes: 3, shards: 16, random }), 2);
    assert.equal(await told(coordinate(cluster, expr)), whole, expr);
  }
});
