import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClockSteps } from './clock_steps.ts';

test('a stall between the readings of the two clocks is no step', () => {
  let [elapsedMs, wallMs] = [0, 50_000];
  const stallsMs = [3_000];
  const monotonicMs = () => (elapsedMs += stallsMs.pop() ?? 0);
  const steps = new ClockSteps({ nowMs: () => wallMs + elapsedMs, monotonicMs } as never);
  assert.equal(steps.take(), 0);
  wallMs -= 2_000;
  assert.equal(steps.take(), -2_000);
});
