import assert from 'node:assert/strict';
import test from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { StringListSchema } from '../../../proto/gen/torchring/v1/query_pb.ts';
import { atOnce, CodedError } from '../../lib/base/index.ts';
import { Labels, Matcher, MatchType, type SeriesColumns, setStaleNaN } from '../../lib/model/index.ts';
import { findExemplars } from './exemplars.ts';
import { findSeries, findStrings, selectSeries } from './lookup.ts';
import { mergeSeries } from './merge.ts';
import { formatShards } from './missing.ts';
import { decodeStrings, encodeStrings } from './payload.ts';
import { MemoryCluster, testEngine } from './testing/memory_cluster.ts';

const signal = new AbortController().signal;
const up = (instance: string): SeriesColumns => ({
  labels: Labels.fromRecord({ __name__: 'up', instance }),
  timestamps: Float64Array.of(1000),
  values: Float64Array.of(1),
});
const cluster = (): MemoryCluster =>
  new MemoryCluster([
    new Map([
      ['a', [up('z'), up('é')]],
      ['b', [up('z')]],
    ]),
    new Map([['b', [up('A')]]]),
  ]);
const budget = () => testEngine().budgetFor(signal);
const everything = { anyOf: [], fromMs: 0, toMs: 2000 };

test('series, names and values of all nodes come sorted by bytes and without repeats', async () => {
  const { values, warnings } = await findSeries(cluster(), everything, budget());
  assert.deepEqual(
    values.map((labels) => labels.get('instance')),
    ['A', 'z', 'é'],
  );
  assert.deepEqual(warnings, []);
  const names = await findStrings(cluster(), everything, undefined, budget());
  assert.deepEqual(names.values, ['__name__', 'instance']);
  const instances = await findStrings(cluster(), everything, 'instance', budget());
  assert.deepEqual(instances.values, ['A', 'z', 'é']);
});

test('the labels of the asking thread are read without a request, and its unreadable shards are named', async () => {
  const near = cluster();
  near.nearNode = 'a';
  assert.deepEqual((await findStrings(near, everything, 'instance', budget())).values, ['A', 'z', 'é']);
  assert.deepEqual(
    near.calls.filter((call) => call.startsWith('a ')),
    ['a near 0'],
  );
  near.unreadable.set('a', { shards: [0], kind: 'unreadable', reason: 'bad block' });
  assert.match((await findStrings(near, everything, undefined, budget())).warnings.join(), /bad block/);
});

test('a limit takes the first in order of all nodes, and tells that there are more', async () => {
  for (const [limit, expected, isCut] of [
    [1, ['A'], true],
    [2, ['A', 'z'], true],
    [3, ['A', 'z', 'é'], false],
  ] as const) {
    const request = { ...everything, limit };
    const series = await findSeries(cluster(), request, budget());
    assert.deepEqual(
      series.values.map((labels) => labels.get('instance')),
      expected,
    );
    assert.equal(series.isCut, isCut);
    const instances = await findStrings(cluster(), request, 'instance', budget());
    assert.deepEqual([instances.values, instances.isCut], [expected, isCut]);
  }
});

test('a limit that one node alone exceeds tells so, too', async () => {
  const alone = new MemoryCluster([new Map([['a', [up('x'), up('y')]]])]);
  const { values, isCut } = await findStrings(alone, { ...everything, limit: 1 }, 'instance', budget());
  assert.deepEqual([values, isCut], [['x'], true]);
});

test('exemplars of all nodes are grouped by series, without duplicates', async () => {
  const anyOf = [[Matcher.create(MatchType.Equal, '__name__', 'up')]];
  const { series, warnings } = await findExemplars(cluster(), { ...everything, anyOf }, budget());
  assert.deepEqual(
    series.map(({ seriesLabels }) => seriesLabels['instance']),
    ['A', 'z', 'é'],
  );
  assert.deepEqual(series[1]?.exemplars, [
    { labels: { __name__: 'up', instance: 'z' }, value: '1', timestamp: 1.5 },
  ]);
  assert.deepEqual(warnings, []);
});

test('several matcher sets are joined', async () => {
  const is = (value: string): Matcher[] => [Matcher.create(MatchType.Equal, 'instance', value)];
  const request = { ...everything, anyOf: [is('A'), is('z'), is('nobody')] };
  assert.equal((await findSeries(cluster(), request, budget())).values.length, 2);
});

test('a lookup names the node that did not answer', async () => {
  const broken = cluster();
  broken.failing.set('b', new CodedError('ask_deadline', 'late'));
  const { values, warnings } = await findStrings(broken, everything, 'instance', budget());
  assert.deepEqual(values, ['z', 'é']);
  assert.match(warnings[0] ?? '', /node b did not answer \(ask_deadline\).*shards 0-1 is missing/);
  const request = {
    matchers: [Matcher.create(MatchType.Equal, '__name__', 'up')],
    fromMs: 0,
    toMs: 2000,
    stepMs: 0,
  };
  const limits = { timeoutMs: 1000 };
  assert.equal((await selectSeries(broken, request, limits, budget())).isIncomplete, true);
  assert.equal((await selectSeries(cluster(), request, limits, budget())).series.length, 3);
  const little = { ...limits, memoryMax: 100 };
  await assert.rejects(selectSeries(cluster(), request, little, budget()), /more than 100 bytes of memory/);
});

test('merging is a bit-exact union by time, in any order of nodes', () => {
  const column = (times: number[], values: number[]): SeriesColumns => ({
    labels: Labels.fromRecord({ a: 'b' }),
    timestamps: Float64Array.from(times),
    values: Float64Array.from(values),
  });
  const stale = column([2, 4], [0, 4]);
  setStaleNaN(stale.values, 0);
  const [merged] = atOnce(mergeSeries([[column([1, 3, 4], [1, 3, 9])], [stale]]));
  assert.deepEqual([...(merged?.timestamps ?? [])], [1, 2, 3, 4]);
  const bits = new BigUint64Array(merged?.values.slice().buffer ?? new ArrayBuffer(0));
  assert.equal(bits[1], 0x7ff0_0000_0000_0002n);
  assert.equal(merged?.values[3], 9);
});

test('shards are named in ranges', () => {
  assert.equal(formatShards([7, 0, 2, 1, 3, 9]), '0-3, 7, 9');
  assert.equal(formatShards([]), '');
});

test('label values are encoded as the protobuf message that every version decodes', () => {
  const values = ['', 'up', 'Zürich 🙂', 'x'.repeat(64), 'y'.repeat(300)];
  for (const list of [values, []]) {
    const bytes = atOnce(encodeStrings(list));
    assert.deepEqual(fromBinary(StringListSchema, bytes).values, list);
    assert.deepEqual(atOnce(decodeStrings(bytes)), list);
  }
});
