import assert from 'node:assert/strict';
import { test } from 'node:test';
import { selectorsOf } from '../query/expression.ts';
import { rangeAdvice, sampleIntervalMs, suggestedThreshold } from './advice.ts';
import { draftOf, isSameRule, newDraft, readDraft, recordingRulesFor, withRule } from './draft.ts';
import { readThreshold } from './thresholds.ts';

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

test('an edit preserves the fields that it does not change', () => {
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

test('a threshold with a unit is stored in seconds or bytes, unless the metric has another unit', () => {
  const texts = ['500ms', '2GiB', '1.5 kB', '2min', '3M', '1e3', '-0.7ms', '5x', 'ms', '1constructor'];
  assert.deepEqual(
    texts.map((text) => readThreshold(text, 'a').number),
    ['0.5', '2147483648', '1500', '120', '3000000', '1e3', '-0.0007', undefined, undefined, undefined],
  );
  const draft = (query: string) => readDraft({ ...newDraft(query, ''), threshold: '500ms' });
  assert.equal(draft('a_seconds').rule?.expr, 'a_seconds > 0.5');
  assert.match(draft('rate(a_milliseconds_sum[5m])').errors.threshold ?? '', /is in milliseconds/);
  assert.match(draft('a_bytes').errors.threshold ?? '', /is in bytes, not seconds/);
  assert.match(readThreshold('2GiB', 'a_seconds').error ?? '', /is in seconds, not bytes/);
  assert.equal(readThreshold('2kB', 'rate(a_bytes_total[5m])').number, '2000');
});

test('a recording rule keeps a comparison in its expression, and has no fields of an alert', () => {
  const rule = { record: 'job:a:rate5m', expr: 'a > 1', labels: { team: 'shop' } };
  assert.deepEqual(readDraft(draftOf(rule)).rule, rule);
  assert.ok(readDraft({ ...draftOf(rule), name: 'a b' }).errors.name);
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
  assert.deepEqual(withRule(group, undefined, a), { ...group, rules: [b] });
  assert.throws(() => withRule(group, undefined, edited), /was changed/);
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
