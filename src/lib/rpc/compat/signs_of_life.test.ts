import assert from 'node:assert/strict';
import test from 'node:test';
import { VirtualClock } from '../../runtime/testing/index.ts';
import { SilenceWatch, signOfLifeMs, withSignsOfLife } from './signs_of_life.ts';

test('long work yields heartbeats, and its result without delay', async () => {
  const clock = new VirtualClock();
  const work = Promise.withResolvers<string>();
  const signs = withSignsOfLife(work.promise, signOfLifeMs, clock);
  for (let i = 0; i < 3; i++) {
    const sign = signs.next();
    clock.advance(signOfLifeMs);
    assert.deepEqual(await sign, { done: false, value: undefined });
  }
  const last = signs.next();
  work.resolve('answer');
  assert.deepEqual(await last, { done: true, value: 'answer' });
  assert.equal(clock.pending, 0);
});

test('a failure is reported at once, and an interval of 0 yields no heartbeats', async () => {
  const clock = new VirtualClock();
  await assert.rejects(withSignsOfLife(Promise.reject(new Error('no')), signOfLifeMs, clock).next(), /no/);
  assert.deepEqual(await withSignsOfLife(Promise.resolve(1), 0, clock).next(), { done: true, value: 1 });
  assert.equal(clock.pending, 0);
});

test('a node that sends heartbeats is waited for, and a silent one is not', () => {
  const clock = new VirtualClock();
  const watch = new SilenceWatch(clock);
  for (let i = 0; i < 20; i++) {
    clock.advance(signOfLifeMs);
    watch.heard();
  }
  assert.equal(watch.signal.aborted, false);
  clock.advance(5_000);
  assert.equal((watch.signal.reason as { code?: string }).code, 'peer_silent');
  watch.stop();
  assert.equal(clock.pending, 0);
});
