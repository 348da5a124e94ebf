import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseExpr } from '../../../lib/promql/index.ts';
import { monotoneReads } from './monotone.ts';

const readsOf = (text: string) => monotoneReads(parseExpr(text), 300_000);

test('a monotone expression names its reach, and whether a result has its inputs in one shard', () => {
  for (const [text, seconds, isPerSeries] of [
    ['up == 0', 0, true],
    ['time() - last_success > 3600', 0, true],
    ['free / size < 0.1 and readonly == 0', 0, true],
    ['rate(errors[5m] offset 1m) > 1 or (rate(errors[1h]) > 0.1)', 3600, true],
    ['max_over_time(rate(errors[1m])[10m:]) > 1', 960, true],
    ['label_replace(up == 0, "instance", "$1", "instance", "(.*):.*")', 0, false],
    ['(up == 0) * on (instance) group_left (team) owner', 0, false],
  ] as const)
    assert.deepEqual(readsOf(text), { reachMs: seconds * 1000, isPerSeries }, text);
});

test('an expression whose results further series can remove or change is not monotone', () => {
  for (const text of [
    'sum(up) == 0',
    'topk(1, heat)',
    'absent(up)',
    'absent_over_time(up[5m])',
    'up == 0 unless maintenance',
    '(a or b) > 0',
    'a or on (job) b',
    'a > scalar(b)',
    'histogram_quantile(0.9, rate(bucket[5m])) > 1',
    'count_over_time((a and on (job) b)[5m:]) < 3',
    'up @ 100 == 0',
    'vector(1)',
    '1',
  ])
    assert.equal(readsOf(text), undefined, text);
});
