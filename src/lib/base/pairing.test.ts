import assert from 'node:assert/strict';
import test from 'node:test';
import { predecessors } from './pairing.ts';

test('exact matches pair first, wherever they are, and looser ones pair in order', () => {
  const found = predecessors(
    ['a1', 'a2', 'a3', 'b1'],
    ['a9', 'c1', 'a1', 'a8', 'a7'],
    (entry) => entry,
    (entry) => entry.slice(0, 1),
  );
  assert.deepEqual(found, ['a2', undefined, 'a1', 'a3', undefined]);
});
