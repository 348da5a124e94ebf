import assert from 'node:assert/strict';
import test from 'node:test';
import type { RuleConfig } from './config.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';
import type { BatchQueryFunc, QueryResponse } from './types.ts';

/** An expression is the name of the metric that it reads; `any` has no name, and `large` reads many samples. */
function responseTo(expr: string): QueryResponse {
  const samplesRead = expr === 'large' ? 1e6 : Number(expr !== 'none');
  return {
    vector: expr === 'none' ? [] : vector([{ of: expr }, 1]),
    incomplete: false,
    warnings: [],
    samplesRead,
  };
}

/** Returns a function that evaluates the next slot and lists its requests and writes. */
function setUp(
  rules: readonly Partial<RuleConfig>[],
  inBatch: (expr: string) => QueryResponse | undefined = responseTo,
) {
  const world = new RuleWorld();
  let events: string[] = [];
  const queryBatch: BatchQueryFunc = async (queries) => {
    events.push(`[${queries.map(({ expr, wasEmpty }) => `${expr}${wasEmpty ? '?' : ''}`).join(' ')}]`);
    return queries.map(({ expr, isNew }) => (isNew ? responseTo(expr) : inBatch(expr)));
  };
  const query = async (expr: string): Promise<QueryResponse> => {
    events.push(expr);
    return responseTo(expr);
  };
  const append = async (): Promise<void> => void events.push('write');
  const group = world.group(
    groupConfig(rules.map(ruleConfig)),
    {},
    { query, queryBatch, append, metricsRead: (expr) => (expr === 'any' ? undefined : [expr]) },
  );
  const next = async (): Promise<string> => {
    events = [];
    await world.at(group, world.nowMs + 60_000);
    return events.join(' ');
  };
  return { group, next };
}

test('rules share a request from their first evaluation on, and still see what earlier rules wrote', async () => {
  const { next } = setUp([
    { record: 'r', expr: 'a' },
    { alert: 'A', expr: 'none' },
    { alert: 'B', expr: 'r' },
    { alert: 'C', expr: 'ALERTS' },
    { alert: 'D', expr: 'any' },
    { alert: 'E', expr: 'b' },
    { alert: 'F', expr: 'large' },
  ]);
  assert.equal(await next(), '[a none] write [r] write [ALERTS] write [any b large] write write write');
  assert.equal(await next(), '[a none?] write [r] write [ALERTS] write [any b] write write large write');
});

test("queries that a batch did not evaluate run alone, as do templates' queries", async () => {
  const rules = [
    { alert: 'A', expr: 'a', annotations: { text: '{{ query "a" | len }}' } },
    { alert: 'B', expr: 'b' },
  ];
  const some = setUp(rules, (expr) => (expr === 'b' ? undefined : responseTo(expr)));
  await some.next();
  assert.equal(await some.next(), '[a b] a write b write');
  const none = setUp(rules, () => assert.fail('the worker is restarting'));
  await none.next();
  assert.equal(await none.next(), '[a b] a a write b write');
});

test('an incomplete answer from a batch holds the rule', async () => {
  const incomplete = { ...responseTo('none'), incomplete: true };
  const { group, next } = setUp([{ alert: 'A', expr: 'a' }], () => incomplete);
  await next();
  assert.equal(await next(), '[a]');
  assert.deepEqual([group.alertingRules[0]?.state, group.rules[0]?.status.health], ['firing', 'err']);
});
