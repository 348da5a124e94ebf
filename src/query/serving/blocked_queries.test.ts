import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSelector } from '../../lib/promql/index.ts';
import { parsePolicy } from '../../storage/policy/index.ts';
import { assertReadAllowed } from './blocked_queries.ts';

const entriesOf = (fields: string) =>
  parsePolicy(`blocked_queries: [{${fields}}]`, 'policy.yml').blockedQueries ?? [];

test('a remote read is blocked if it meets all conditions, however its selector is written', () => {
  const query = { matchers: parseSelector('up{b="2", a=~"1"}'), fromMs: 0, toMs: 3_600_000 };
  for (const fields of [
    `pattern: 'up{a=~"1", b="2"}'`,
    `pattern: '{b="2", a=~"1", __name__="up"}'`,
    'pattern: up.*, regex: true, time_range_longer_than: 59m',
  ])
    assert.throws(
      () => assertReadAllowed(query, entriesOf(`${fields}, reason: Too big`)),
      /: Too big$/,
      fields,
    );
  for (const fields of [
    'pattern: up',
    'pattern: up, regex: true',
    'time_range_longer_than: 1h',
    'step_size_shorter_than: 1h',
  ])
    assert.doesNotThrow(() => assertReadAllowed(query, entriesOf(fields)), fields);
});

test('an entry without a condition, or with a pattern that can never match, is refused', () => {
  assert.throws(() => entriesOf('reason: x'), /one of pattern/);
  assert.throws(() => entriesOf('pattern: .*up.*'), /add "regex: true"/);
  assert.throws(() => entriesOf('pattern: "sum(", regex: true'), /missing closing/);
});
