import assert from 'node:assert/strict';
import test from 'node:test';
import type { WriteBatch } from '../../lib/model/index.ts';
import type { RuleConfig } from './config.ts';
import { PartialWriteError, ResultsRefusedError } from './errors.ts';
import type { RuleGroupDeps } from './group_deps.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';
import type { BatchQueryFunc, QueryResponse } from './types.ts';

/** An expression is the name of the metric that it reads; `any` has no name, and `large` reads many samples. `stale-9` finds nine stale series. */
function responseTo(expr: string): QueryResponse {
  if (expr.startsWith('stale-')) return { ...responseTo('none'), seriesRead: Number(expr.slice(6)) };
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
  assert.equal(await next(), '[a none] write [r] write [ALERTS] write [any b large] write');
  assert.equal(await next(), '[a none?] write [r] write [ALERTS] write [any b] write large write');
});

test('stale series count towards the size of a batch, and are not looked for before the query reads them again', async () => {
  const { next } = setUp([
    { alert: 'A', expr: 'none' },
    { alert: 'B', expr: 'stale-9' },
    { alert: 'C', expr: 'stale-80000' },
  ]);
  await next();
  assert.equal(await next(), '[none? stale-9] stale-80000');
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

test("a template's query sees the results of the earlier rules of its batch", async () => {
  const { next } = setUp([
    { record: 'r', expr: 'a' },
    { alert: 'A', expr: 'b', annotations: { text: '{{ query "r" | len }}' } },
    { record: 's', expr: 'c' },
  ]);
  assert.equal(await next(), '[a b c] write r write');
});

/** Three independent rules with a limit of two series. `next` takes the label values of each rule's series. */
function layer(deps: Partial<RuleGroupDeps> = {}) {
  const world = new RuleWorld();
  let results: string[] = [];
  const query = async (expr: string): Promise<QueryResponse> => ({
    ...responseTo(expr),
    vector: [...(results[Number(expr)] ?? '')].flatMap((i) => vector([{ i }, Number(expr)])),
  });
  const queryBatch: BatchQueryFunc = (queries) => Promise.all(queries.map(({ expr }) => query(expr)));
  const rules = ['r', 's', 't'].map((record, i) => ruleConfig({ record, expr: `${i}` }));
  const group = world.group(
    groupConfig(rules, { limit: 2 }),
    {},
    { query, queryBatch, metricsRead: () => [], ...deps },
  );
  const next = async (...values: string[]): Promise<string> => {
    results = values;
    return (await world.at(group, world.nowMs + 60_000)).join(' ').replaceAll(/@\d+|[{"}]|i=/g, '');
  };
  return { world, next, errors: () => group.rules.map(({ status }) => status.lastError) };
}

test('rules that are written together have their own limits and staleness markers', async () => {
  const { next, errors } = layer();
  assert.equal(await next('ab', 'a', 'ab'), 'ra=0 rb=0 sa=1 ta=2 tb=2');
  assert.equal(await next('b', 'bcd', 'a'), 'rb=0 ra=stale ta=2 tb=stale');
  assert.deepEqual(errors(), ['', 'exceeded limit of 2 with 3 series', '']);
  assert.equal(await next('b', '', 'a'), 'rb=0 sa=stale ta=2');
});

test('a write fails only the rules whose samples were not stored', async () => {
  const stored: number[] = [];
  const { world, next, errors } = layer({ onStored: (index) => void stored.push(index) });
  await next('a', 'a', 'a');
  const byRange = new Map([
    ['0-2', new ResultsRefusedError('limit')],
    ['3-5', new Error('down')],
  ]);
  world.appendError = new PartialWriteError((from, to) => byRange.get(`${from}-${to}`));
  await next('b', 'a', 'b');
  assert.deepEqual(errors(), ['limit', '', 'down']);
  assert.deepEqual(stored, [0, 1, 2, 1]);
  world.appendError = undefined;
  assert.equal(await next('', 'a', ''), 'rb=stale sa=1 ta=stale');
});

test("a joint batch keeps its series and the store's references", async () => {
  const batches: WriteBatch[] = [];
  const { next } = layer({
    append: async (batch) => {
      if (batches.push(batch) === 1) batch.storeRefs?.set([7, 8, 9]);
    },
  });
  await next('a', 'a', 'a');
  await next('a', 'a', 'a');
  await next('a', 'ab', 'a');
  assert.equal(batches[1]?.series, batches[0]?.series);
  assert.deepEqual(batches[2]?.storeRefs, Int32Array.of(7, 8, -1, 9));
});
