import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColumnPool } from './column_pool.ts';

test('columns are reused, and the surplus of a burst is freed', () => {
  const pool = new ColumnPool();
  const rush = new Set(Array.from({ length: 50 }, () => pool.take(1000)));
  for (const columns of rush) pool.give(columns);
  let known = 0;
  for (let i = 0; i < 5000; i++) {
    const columns = [pool.take(1000), pool.take(1000)];
    for (const one of columns) {
      if (rush.has(one)) known++;
      pool.give(one);
    }
  }
  assert.equal(known, 10_000);
  const left = Array.from({ length: 50 }, () => pool.take(1000)).filter((one) => rush.has(one));
  assert.equal(left.length, 2);
});
