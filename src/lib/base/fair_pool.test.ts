import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairPool, type PoolLimits } from './fair_pool.ts';
import { silentLogger } from './log.ts';
import { Registry } from './metrics.ts';
import { refusalReporter } from './pool_refusals.ts';
import { Problems } from './problems.ts';

/** Each consumer in turn takes all that it can. */
function shares(limits: PoolLimits, consumers: readonly string[]): number[] {
  const pool = new FairPool<object>();
  return consumers.map((consumer) => {
    let taken = 0;
    while (pool.take(limits, {}, consumer)) taken++;
    return taken;
  });
}

test('the first consumer stops at the limit, and each further one leaves half of the reserve', () => {
  assert.deepEqual(shares({ limit: 160 }, ['a', 'b', 'c', 'a', 'b']), [160, 20, 10, 0, 0]);
  assert.deepEqual(shares({ limit: 1 }, ['a', 'b', 'c']), [1, 1, 0]);
});

test('a ceiling shortens the reserve, but not the limit', () => {
  assert.deepEqual(shares({ limit: 100, ceiling: 110 }, ['a', 'b', 'c', 'd', 'e']), [100, 5, 3, 1, 1]);
  assert.deepEqual(shares({ limit: 100, ceiling: 100 }, ['a', 'b']), [100, 0]);
});

test('the second largest consumer is admitted although it holds more than the reserve', () => {
  const pool = new FairPool<string>();
  pool.set('x', 'shop', 70);
  pool.set('y', 'root', 30);
  assert.deepEqual(
    ['shop', 'root'].map((consumer) => pool.admits({ limit: 100 }, 'z', consumer)),
    [false, true],
  );
});

test('an item over a lowered limit may be replaced, but not grow', () => {
  const pool = new FairPool<string>();
  pool.set('x', 'a', 10);
  assert.deepEqual(
    [10, 11].map((size) => pool.admits({ limit: 4 }, 'x', 'a', size)),
    [true, false],
  );
});

test('the largest consumer loses its oldest item, and equal consumers go by age', () => {
  const pool = new FairPool<string>();
  for (const key of ['a1', 'b1', 'b2', 'b3', 'c1', 'b1']) pool.set(key, key.charAt(0));
  assert.deepEqual(pool.evictTo(0), ['b2', 'b3', 'a1', 'c1', 'b1']);
});

test('a refusal stays in the status for five minutes, even while another pool refuses many consumers', () => {
  let nowMs = 0;
  const registry = new Registry();
  const refuse = refusalReporter({ registry, log: silentLogger, clock: { monotonicMs: () => nowMs } });
  refuse('silences', 'shop');
  for (let i = 0; i < 100; i++) refuse('requests', `user${i}`);
  assert.match(
    Problems.of(registry).list()[0]?.message ?? '',
    /^"shop" was refused at the limit of silences/,
  );
  nowMs += 5 * 60_000;
  assert.deepEqual(Problems.of(registry).list(), []);
});
