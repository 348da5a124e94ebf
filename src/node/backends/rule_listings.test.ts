import assert from 'node:assert/strict';
import test from 'node:test';
import { rulesCall } from '../../actors/index.ts';
import { listGroup, viewParts } from '../../alerts/rules/index.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from '../../alerts/rules/testing/world.ts';
import { atOnce, systemClock } from '../../lib/base/index.ts';
import type { Gathered } from '../../lib/calls/index.ts';
import { CallNetwork } from '../../lib/calls/testing/index.ts';
import { jsonInSteps } from './json_in_steps.ts';
import { RuleListings } from './rule_listings.ts';

type Alerts = { alerts: { labels: { instance: string } }[] };

const signal = new AbortController().signal;
const all = { ruleNames: [], ruleGroups: [], files: [], excludeAlerts: false, match: [] };
const counts = [2500, 0, 1024, 3];
const textOf = (bytes?: Uint8Array) => new TextDecoder().decode(bytes);
const instances = (count: number) => Array.from({ length: count }, (_, i) => `${i}`);
const instancesOf = ({ alerts }: Alerts) => alerts.map(({ labels }) => labels.instance);
const byGroup = (groups: { rules: Alerts[] }[]) => groups.map(({ rules }) => rules.slice(1).map(instancesOf));
const expected = [counts.map(instances), counts.map(instances)];

async function nodeWithAlerts() {
  const world = new RuleWorld();
  for (const count of counts)
    world.answers.set(`m${count}`, vector(...instances(count).map((instance) => [{ instance }, 1] as const)));
  const alerting = counts.map((count) => ruleConfig({ alert: `A${count}`, expr: `m${count}` }));
  const rules = [ruleConfig({ record: 'r', expr: 'm0' }), ...alerting];
  const groups = ['g', 'h'].map((name) => world.group(groupConfig(rules, { name })));
  for (const group of groups) await world.at(group, 60_000);
  const chunkSizes: number[] = [];
  const { calls, worker } = new CallNetwork().add('a');
  worker.handle(rulesCall, ({ alerts }) =>
    viewParts(groups.map((group) => listGroup(group, alerts !== 'none'))),
  );
  const serve = calls.serve.bind(calls);
  calls.serve = async (...args) => {
    const chunks = await serve(...args);
    chunkSizes.push(...chunks.map(({ length }) => length));
    return chunks;
  };
  const parts = {
    calls,
    rules: { withLocalPaths: <T>(views: readonly T[]) => [...views] },
    ruleCatalog: { groups: new Map() },
  };
  return { chunkSizes, listings: new RuleListings(() => parts, systemClock) };
}

test('thousands of alerts travel in small chunks, and each is listed with its rule', async () => {
  const { listings, chunkSizes } = await nodeWithAlerts();
  for (const { data } of await Promise.all(Array.from({ length: 6 }, () => listings.rules(all, signal))))
    assert.deepEqual(byGroup(JSON.parse(textOf(data)).groups), expected);
  assert.deepEqual(instancesOf(JSON.parse(textOf((await listings.alerts(signal)).data))), expected.flat(2));
  assert.ok(Math.max(...chunkSizes) < 300_000, `${chunkSizes}`);
});

test('workers do not send alerts that the request excludes', async () => {
  const { listings, chunkSizes } = await nodeWithAlerts();
  const { data } = await listings.rules({ ...all, excludeAlerts: true }, signal);
  assert.partialDeepStrictEqual(JSON.parse(textOf(data)).groups[0].rules[1], {
    state: 'firing',
    alerts: null,
  });
  assert.ok(Math.max(...chunkSizes) < 10_000, `${chunkSizes}`);
});

test('a caller that fills its queue is refused, and others are still served', async () => {
  const report = Promise.withResolvers<Gathered<never>>();
  const parts = {
    calls: { all: () => report.promise },
    rules: { withLocalPaths: () => [] },
    ruleCatalog: { groups: new Map() },
  };
  const listings = new RuleListings(() => parts, systemClock);
  const flood = Array.from({ length: 1010 }, () =>
    listings.alerts(new AbortController().signal, { consumer: 'a' }).then(
      () => 'served',
      ({ code }) => code,
    ),
  );
  const others = [
    listings.rules({ ...all, consumer: 'b' }, signal),
    listings.alerts(signal, { consumer: 'c' }),
  ];
  report.resolve({ results: [], failures: new Map(), warnings: [] });
  await Promise.all(others);
  assert.deepEqual([...new Set(await Promise.all(flood))], ['served', 'unavailable']);
});

test('a long response is encoded in steps, with the same result as JSON.stringify', () => {
  const b = instances(30_000).map((i) => ({ i, text: '"\u{1f525}' }));
  const value = { absent: undefined, a: [{ x: 1, b, y: [] }, { b: null }, { b: [] }, {}], b, z: 'end' };
  assert.equal(textOf(atOnce(jsonInSteps(value, ['a', 'b']))), JSON.stringify(value));
  assert.ok([...jsonInSteps(value, ['a', 'b'])].length > 3);
});
