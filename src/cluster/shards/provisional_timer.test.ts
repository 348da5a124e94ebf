import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { ProvisionalTimer } from './provisional_timer.ts';

/** A timer that counts how often it was time, on a clock that is moved by hand. */
function scene(): { timer: ProvisionalTimer; pass: (ms: number) => number } {
  const clock = new VirtualClock(0);
  let times = 0;
  const timer = new ProvisionalTimer(clock, () => times++);
  const pass = (ms: number): number => {
    clock.advance(ms);
    return times;
  };
  return { timer, pass };
}

test('the timer waits for an election while enough voters are up or may still start', () => {
  for (const unreachable of [['c'], []]) {
    const { timer, pass } = scene();
    timer.update(true, ['a', 'b', 'c'], unreachable);
    assert.equal(pass(4_999), 0);
    assert.equal(pass(1), 1);
  }
});

test('with most voters dead, the timer does not wait for an election, and counts from the loss of quorum', () => {
  const { timer, pass } = scene();
  timer.update(true, ['a', 'b'], []);
  assert.equal(pass(1_000), 0);
  timer.update(true, ['a', 'b'], ['b']);
  assert.equal(pass(999), 0);
  assert.equal(pass(1), 1);
  timer.update(true, ['a', 'b'], ['b']);
  assert.equal(pass(60_000), 1, 'once each time');
  timer.update(false, ['a', 'b'], []);
  timer.update(true, ['a', 'b'], []);
  assert.equal(pass(4_000), 1);
  timer.update(false, ['a', 'b'], []);
  assert.equal(pass(60_000), 1, 'a majority in time');
});
