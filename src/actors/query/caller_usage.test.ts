import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '../../lib/base/index.ts';
import { CallerUsage } from './caller_usage.ts';

test('a steady sender shows its rate from the first minute, and leaves the list five minutes after it stops', () => {
  let nowMs = 0;
  const usage = new CallerUsage({ monotonicMs: () => nowMs }, new Registry());
  for (const untilMs of [30_000, 900_000]) {
    for (; nowMs < untilMs; nowMs += 5_000) usage.add({ caller: 'eu' }, { samples: 500 });
    assert.equal(usage.report()[0]?.samplesPerSecond, 100);
  }
  nowMs += 300_000;
  assert.deepEqual(usage.report(), []);
});
