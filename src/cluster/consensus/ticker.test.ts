import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { Ticker } from './ticker.ts';

function started() {
  const clock = new VirtualClock();
  const times: number[] = [];
  const pause = { ms: 0 };
  const monotonicMs = () => clock.monotonicMs() + pause.ms;
  const ticker = new Ticker({
    clock: { nowMs: monotonicMs, monotonicMs, after: (ms, run) => clock.after(ms, run) },
    tick: () => times.push(monotonicMs()),
    quietTicks: () => 5,
  });
  ticker.start();
  times.length = 0;
  return { clock, ticker, times, pause };
}

test('ticks keep their rate with a fifth of the wake-ups, and come singly after a change', () => {
  const { clock, ticker, times } = started();
  clock.advance(2_000);
  assert.deepEqual([times.length, new Set(times).size], [20, 4]);
  ticker.wake();
  clock.advance(300);
  assert.deepEqual(times.slice(20), [2_100, 2_200, 2_300]);
  ticker.stop();
  assert.equal(clock.pending, 0);
});

test('no time from before a message is counted after it', () => {
  const { clock, ticker, times } = started();
  const random = seededRandom(1);
  for (let message = 0; message < 500; message++) {
    clock.advance(random.below(900));
    if (random.below(20) === 0) ticker.wake();
    ticker.catchUp();
    assert.equal(times.length, Math.floor(clock.monotonicMs() / 100));
    ticker.plan();
  }
});

test('a pause of the thread counts as no more than the sleep that it interrupted', () => {
  const { clock, ticker, times, pause } = started();
  pause.ms = 60_000;
  ticker.catchUp();
  ticker.plan();
  assert.equal(times.length, 4);
  clock.advance(500);
  assert.equal(times.length, 5);
});
