import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../lib/base/index.ts';
import { StallWatch } from './stall_watch.ts';

/** The problems after a minute in which the thread is stopped for the first part of every period. */
function problemsAfter(periodMs: number, stoppedMs: number, untilMs = Number.POSITIVE_INFINITY): string[] {
  let nowMs = 0;
  let next = { dueMs: 0, run: (): void => undefined };
  const clock: Clock = {
    nowMs: () => nowMs,
    monotonicMs: () => nowMs,
    after(delayMs, run) {
      next = { dueMs: nowMs + delayMs, run };
      return { cancel: () => undefined };
    },
  };
  const watch = new StallWatch(clock);
  while (nowMs < 60_000) {
    nowMs = next.dueMs;
    if (nowMs < untilMs) nowMs += Math.max(0, stoppedMs - (nowMs % periodMs));
    next.run();
  }
  return watch.problems().map(({ message }) => message);
}

test('a thread that is stopped 80% of the time is reported, whatever the period', () => {
  for (const periodMs of [100, 250, 500, 1_000, 5_000, 10_000])
    assert.match(
      problemsAfter(periodMs, 0.8 * periodMs).join(),
      /about [678]0% of the last 30s/,
      `${periodMs}`,
    );
});

test('short delays, occasional pauses and past stalls are not', () => {
  assert.deepEqual(problemsAfter(20, 19), []);
  assert.deepEqual(problemsAfter(20_000, 5_000), []);
  assert.deepEqual(problemsAfter(1_000, 800, 35_000), []);
});
