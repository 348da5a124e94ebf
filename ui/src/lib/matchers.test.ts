import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { compileFilter, formatMatchers, parseFilter, seriesName } from './matchers.ts';

test('formatted matchers parse back, whatever their names and values contain', () => {
  const text = fc.string({ unit: fc.constantFrom(...'an"\'\\\n\t{}=~!, ü') });
  const matcher = fc.record(
    { name: text, value: text, isRegex: fc.boolean(), isEqual: fc.boolean() },
    { noNullPrototype: true },
  );
  fc.assert(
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
