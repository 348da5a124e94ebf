import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Extents } from './extents.ts';

test("a user's many results evict their own, not another's", () => {
  const extents = new Extents(4_000);
  const extent = { marks: new Map(), startMs: 0, endMs: 0, series: [], infos: [] };
  extents.set('first', extent, 'bank');
  for (let i = 0; i < 100; i++) extents.set(`q${i}`, extent, 'shop');
  assert.deepEqual(
    ['first', 'q0', 'q99'].map((key) => extents.get(key)),
    [extent, undefined, extent],
  );
});
