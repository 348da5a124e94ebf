import assert from 'node:assert/strict';
import test from 'node:test';
import { NodePaces } from './node_paces.ts';

const times = (count: number, run: () => number): number[] => Array.from({ length: count }, run);

test('a much slower node is avoided, for longer each time, until it is fast again', () => {
  const paces = new NodePaces();
  times(20, () => paces.note('quick', 2, 0));
  assert.deepEqual(
    times(8, () => paces.note('slow', 200, 0)),
    [0, 0, 0, 0, 0, 0, 0, 10_000],
  );
  assert.equal(paces.note('slow', 200, 5_000), 0, 'asked for what nobody else has');
  assert.equal(paces.note('slow', 200, 10_000), 20_000, 'one call is enough to see that it still is');
  assert.deepEqual(
    times(8, () => paces.note('slow', 3, 30_000)),
    [0, 0, 0, 0, 0, 0, 0, 0],
  );
  assert.equal(paces.note('slow', 300, 40_000), 0, 'one late answer is no reason');
  assert.equal(paces.note('slow', 300, 50_000), 10_000);
});

test('no node is avoided if all are slow', () => {
  const paces = new NodePaces();
  const notes = times(50, () => paces.note('a', 180, 0) + paces.note('b', 220, 0));

  assert.ok(notes.every((pauseMs) => pauseMs === 0));
});
