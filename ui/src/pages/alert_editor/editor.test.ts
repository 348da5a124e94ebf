import assert from 'node:assert/strict';
import { test } from 'node:test';
import { selectorsOf } from '../query/expression.ts';
import { rangeAdvice, sampleIntervalMs, suggestedThreshold } from './advice.ts';
import { draftOf, isSameRule, newDraft, readDraft, recordingRulesFor, withRule } from './draft.ts';

test('the threshold applies to the whole query, and a condition keeps its meaning', () => {
  for (const [query, expr] of [
    ['a / b', 'a / b > 5'],
    ['a or b', '(a or b) > 5'],
    ['a # why', 'a # why\n > 5'],
    ['1 > a', 'a < 5'],
    ['a > 1 and b', 'a > 1 and b'],
    ['a > on (x) b', 'a > on (x) b'],
    ['absent(a)', 'absent(a)'],
  ] as const)
    assert.equal(readDraft({ ...newDraft(query, ''), threshold: '5' }).rule?.expr, expr);
});

test('an edit keeps what it does not change', () => {
  for (const expr of ['# why\n(a)>1e3\n', 'a unless b']) {
    const rule = {
      alert: 'A',
      expr,
      for: '90s',
      labels: { 'a.b': '{{ "x", y }}\\' },
      annotations: { runbook: 'r', summary: 'a\nb' },
    };
    assert.ok(isSameRule(readDraft(draftOf(rule), rule).rule ?? assert.fail(), rule));
  }
});

test('mistyped fields give no rule', () => {
  const { errors, rule } = readDraft({ ...newDraft('a', ''), threshold: '5%', for: '5', labels: 'a=~b' });
  assert.deepEqual([Object.keys(errors).sort(), rule], [['for', 'labels', 'threshold'], undefined]);
});

test('saving keeps the rest of the group, and refuses a duplicate or a rule that has changed meanwhile', () => {
  const [a, b, edited] = [
    { alert: 'A', expr: 'a' },
    { alert: 'B', expr: 'b' },
    { alert: 'A', expr: 'c' },
  ];
  const group = { name: 'g', interval: '5s', rules: [b, a] };
  assert.deepEqual(withRule(group, edited, a), { ...group, rules: [b, edited] });
  assert.throws(() => withRule(group, edited), /already has/);
  assert.throws(() => withRule(group, a, edited), /was changed/);
});

test('a range is judged by the distance between samples and by its function', () => {
  const intervalMs =
    sampleIntervalMs([{ metric: {}, values: [0, 60.01, 120, 600].map((time) => [time, '1']) }]) ?? 0;
  const uses = selectorsOf('abs(rate(a[1m] offset 1h)) + rate(a[2m]) + rate(a[5m]) + max_over_time(a[2m])');
  assert.deepEqual(
    uses.map((use) => rangeAdvice(use, intervalMs)?.replace(/.*so /, '')),
    [
      'the range often holds too few. Use [4m] or more.',
      'one missed scrape leaves too few. Use [4m] or more.',
      undefined,
      undefined,
    ],
  );
});

test('the first threshold is a round number between the usual values and the outliers', () => {
  const values = [0.013, ...new Array(100).fill(0.31), 0.93];
  assert.deepEqual(
    [suggestedThreshold(values, '>'), suggestedThreshold(values, '<'), suggestedThreshold([0], '>')],
    ['0.6', '0.2', '0'],
  );
});

test('a preview includes the chain of recording rules that the alert reads', () => {
  const rules = [
    { record: 'a', expr: 'up' },
    { record: 'b', expr: 'sum(a)' },
    { record: 'c', expr: 'a' },
  ];
  assert.deepEqual(recordingRulesFor('b > 1', { name: 'g', rules }), rules.slice(0, 2));
});
