import assert from 'node:assert/strict';
import test from 'node:test';
import { systemClock } from '../../../lib/base/index.ts';
import { StoreTime } from './store_time.ts';

test('what a store retains follows its present limits, and what it has expired stays', () => {
  const rules = { retentionMs: 100 };
  const time = new StoreTime({ ...systemClock, nowMs: () => 1000, monotonicMs: () => 0 }, rules);
  time.start(1000);
  time.noteExpired(900);
  assert.equal(time.retainedFromMs(0), 900);
  rules.retentionMs = 800;
  assert.deepEqual([time.retainedFromMs(0), time.expiredBeforeMs], [200, 900]);
  time.noteExpiredEarly(950, 5000);
  assert.deepEqual(
    [5000, 4000, 6000, 0].map((bytes) => time.retainedFromMs(bytes)),
    [950, 950, 200, 200],
  );
  time.noteExpiredEarly(500, 6000);
  assert.deepEqual([time.retainedFromMs(6000), time.expiredBeforeMs], [500, 950]);
  time.noteExpiredEarly(700);
  assert.equal(time.retainedFromMs(0), 700);
});
