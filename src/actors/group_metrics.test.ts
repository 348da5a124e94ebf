import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '../lib/base/index.ts';
import { MatchType, type SeriesScope } from '../lib/model/index.ts';
import { VirtualClock } from '../lib/runtime/testing/index.ts';
import { parsePolicy } from '../storage/policy/index.ts';
import { groupCounter } from './group_metrics.ts';
import { GroupQueryTime } from './query/group_query_time.ts';

const { seriesLimits = [] } = parsePolicy(
  `series_limits: [{match: '{team=~".+"}', per: [team], max_series: 10}, {match: '{job="db"}', max_series: 10}]`,
  'p.yml',
);
const valuesOf = async (registry: Registry) => (await registry.getMetricsAsJSON())[0]?.values ?? [];

test('a query is charged to the groups that its selectors or its user are confined to', async () => {
  const teams = (...names: string[]): SeriesScope =>
    names.map((value) => [{ type: MatchType.Equal, name: 'team', value }]);
  const cases: [expr: string, scope: SeriesScope | undefined, charged: string[]][] = [
    ['sum(rate(a{team="shop"}[5m])) / sum(b{x="y", team=~"shop"})', undefined, ['team shop']],
    ['a{job="db",team="shop"}', undefined, ['team shop', ' ']],
    ['a{team="shop"} / a{team="bank"}', undefined, []],
    ['a{team=~"s.*"} or a{team!="shop"} or a{subteam="shop"}', undefined, []],
    ['a{team="bank"}', teams('shop'), ['team shop']],
    ['a', teams('shop', 'bank'), []],
  ];
  for (const [expr, scope, charged] of cases) {
    const registry = new Registry();
    const time = new GroupQueryTime(() => seriesLimits, { registry, clock: new VirtualClock() });
    for (const seconds of [1, 2]) time.add({ expr, scope }, seconds);
    const found = (await valuesOf(registry)).map(({ labels, value }) => [
      `${labels['per']} ${labels['group']}`,
      value,
    ]);
    assert.deepEqual(
      found,
      charged.map((group) => [group, 3]),
      expr,
    );
  }
});

test('a counter has at most 1,000 groups, and one that is idle for an hour makes room', async () => {
  const [registry, clock, limit] = [new Registry(), new VirtualClock(), seriesLimits[0] ?? assert.fail()];
  const counter = groupCounter('c_total', 'A test.', { registry, clock });
  for (let i = 0; i < 1_100; i++) counter.add(`id\0${i}`, limit, 1);
  assert.equal((await valuesOf(registry)).length, 1_000);
  clock.advance(61 * 60_000);
  counter.add('id\x007', limit, 1);
  await valuesOf(registry);
  counter.add('id\0late', limit, 1);
  const found = (await valuesOf(registry)).map(({ labels, value }) => `${labels['group']} ${value}`);
  assert.deepEqual(found, ['7 2', 'late 1']);
});
