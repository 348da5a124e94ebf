import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  compileFilter,
  containsPhrase,
  formatMatchers,
  parseFilter,
  selectorOf,
  seriesName,
} from './matchers.ts';

test('formatted matchers parse back, whatever their names and values contain', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'an"\'\\\n\t{}=~!, ü') });
  const matcher = fc.record(
    { name: text, value: text, isRegex: fc.boolean(), isEqual: fc.boolean() },
    { noNullPrototype: true },
  );
  await fc.assert(
    fc.property(fc.array(matcher), (matchers) =>
      assert.deepEqual(parseFilter(`{${formatMatchers(matchers)}}`), { matchers, words: [] }),
    ),
    { seed: 1 },
  );
});

test('a filter combines anchored matchers and words', () => {
  const matches = (filter: string) =>
    compileFilter(filter)({ job: 'node', instance: 'db-1' }, 'Connection refused');
  for (const filter of [
    '',
    'job=node DB',
    '{job = "node", env=""}',
    'instance=~"db-\\d"',
    'job=~"(?i)NODE"',
    'refused',
    'constructor=""',
  ])
    assert.ok(matches(filter), filter);
  for (const filter of ['job=no', 'job=~no', 'job!=node', 'job!~"n.*"', 'node web', 'job=~"("'])
    assert.ok(!matches(filter), filter);
});

test('series names quote UTF-8 names', () => {
  assert.equal(seriesName({ __name__: 'job:up' }), 'job:up');
  assert.equal(
    seriesName({ __name__: 'http.requests', 'service.name': 'a' }),
    '{"http.requests", "service.name"="a"}',
  );
});

test('a quoted phrase is searched as a whole, without its quotes', () => {
  const matches = (filter: string) =>
    compileFilter(filter)({ job: 'team/a b&c', path: '{x,y}=1' }, "can't connect");
  for (const filter of ['"team/a b"', "'A B&' job=`team/a b&c`", '"{x,y}=1"', "can't", `"can't connect"`])
    assert.ok(matches(filter), filter);
  for (const filter of ['"b team/a"', '"b&c path"', "'team"]) assert.ok(!matches(filter), filter);
  for (const filter of ['"by (JOB)"', 'by (job) '])
    assert.ok(containsPhrase('sum by (job) (up)', filter), filter);
});

test('a selector takes one metric name, bare or quoted', () => {
  for (const text of ['{"my.dotted"}', "{'my.dotted'}", '{`my.dotted`}', 'my.dotted'])
    assert.equal(selectorOf(text, ''), '{__name__="my.dotted"}', text);
  assert.equal(selectorOf('{"a.b"="c", "größe, in m"}', ''), '{__name__="größe, in m", "a.b"="c"}');
  for (const text of ['{"a", "b"}', 'a{"b"}', '{""}', '{"a}', 'rate(a)', '{}'])
    assert.equal(selectorOf(text, ''), undefined, text);
});
