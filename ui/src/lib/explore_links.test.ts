import assert from 'node:assert/strict';
import { test } from 'node:test';
import { alertPeriod, targetFilter } from './explore_links.ts';

test('the job and instance come from the labels, and else from the expression', () => {
  const expr = 'sum(rate(a{subjob="x", job=~"shop|cart", code="500"}[5m]))';
  assert.deepEqual(
    [
      targetFilter({ instance: 'a:1' }, expr),
      targetFilter({ job: 'b', pod: 'p' }, expr),
      targetFilter({ pod: 'p' }),
      targetFilter({ team: 't' }),
    ],
    ['job=~"shop|cart" instance="a:1"', 'job="b"', 'pod="p"', ''],
  );
});

test("an alert's period starts one range before the alert, and ends ten minutes after it or now", () => {
  assert.deepEqual(alertPeriod(600_000, 'rate(a[5m]) > 1', 9e9), [900_000, 1_200_000]);
  assert.deepEqual(alertPeriod(600_000, 'up == 0', 620_500), [80_000, 620_000]);
});
