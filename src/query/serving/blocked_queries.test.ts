import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseExpr, parseSelector } from '../../lib/promql/index.ts';
import { parsePolicy } from '../../storage/policy/index.ts';
import { assertQueryAllowed, assertReadAllowed } from './blocked_queries.ts';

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

test('a window counts as it is written, without the lookback', () => {
  const spec = {
    startMs: 0,
    endMs: 0,
    stepMs: 1,
    instant: true,
    blocked: entriesOf('time_range_longer_than: 7d'),
  };
  const check = (expr: string) => () => assertQueryAllowed({ ...spec, expr } as never, { parse: parseExpr });
  for (const expr of ['x[7d]', 'x[7d:1m]', 'max_over_time(rate(x[5m])[7d:1m] offset 1d)'])
    assert.doesNotThrow(check(expr), expr);
  for (const expr of ['x[7d1s:1m]', 'rate(x[8d])[1h:]', 'max_over_time(x[4d:])[4d:]'])
    assert.throws(check(expr), /longer than 1w/, expr);
});
