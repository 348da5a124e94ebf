import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ChunkSlab } from './chunk_slab.ts';
import { TailTimes } from './tail_times.ts';

test('the series of a very large target share a few rows, which last until their last use', () => {
  const tails = new TailTimes(new ChunkSlab());
  const times = Float64Array.of(1_000, 2_000, 3_500);
  let rows = Array.from({ length: 150_000 }, () => tails.intern(times, 0, 1));
  for (const count of [1, 2]) rows = rows.map((row) => tails.extend(row, count, times, count));
  assert.equal(tails.rows, 3);
  const read = new Float64Array(3);
  for (const row of rows) {
    read.fill(0);
    tails.read(row, 3, read, 0);
    assert.equal(read.join(), '1000,2000,3500');
    tails.release(row);
  }
  assert.equal(tails.rows, 0);
});
