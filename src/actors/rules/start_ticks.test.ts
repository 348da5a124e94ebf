import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { StartTicks } from './start_ticks.ts';

test('a group starts at once, unless it closely follows another', async () => {
  const clock = new VirtualClock();
  const ticks = new StartTicks(clock, () => true);
  clock.advance(200 - (clock.nowMs() % 200));
  const originMs = clock.nowMs();
  const dueMs = [30, 450, 500, 590, 610, 1_050];
  const startsMs: number[] = [];
  for (let ms = 0; ms < 1_400; ms += 10) {
    if (dueMs.includes(ms))
      void Promise.resolve(ticks.next(15_000)).then(() => startsMs.push(clock.nowMs() - originMs));
    await new Promise(setImmediate);
    clock.advance(10);
  }
  assert.deepEqual(startsMs, [30, 450, 600, 600, 800, 1_050]);
});
