import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inversions, type Outcome, type WorkClass } from '../../bench/cluster/support/overload/classes.ts';

const at = (startMs: number, work: WorkClass, isServed: boolean): Outcome => ({
  work,
  isServed,
  startMs,
  endMs: startMs + 5,
});

test('a query that is served between two refusals of new series is an inversion', () => {
  const query = at(10, 'large queries', true);
  assert.deepEqual(inversions([at(0, 'new series', false), query, at(20, 'new series', false)]), [
    'large queries before new series',
  ]);
  assert.deepEqual(inversions([at(0, 'new series', false), query, at(20, 'new series', true)]), []);
  assert.deepEqual(inversions([at(8, 'new series', false), query, at(20, 'new series', false)]), []);
});

test('a rule that is served between two refusals of new series is in order', () => {
  assert.deepEqual(
    inversions([at(0, 'new series', false), at(10, 'rules', true), at(20, 'new series', false)]),
    [],
  );
});
