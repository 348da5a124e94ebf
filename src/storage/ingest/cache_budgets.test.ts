import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cacheBudget } from './cache_budgets.ts';

test('a series cache stops growing where the room for new series ends, and keeps what it holds', () => {
  const budgetAt = (usedBytes: number): number =>
    cacheBudget('pushed', 30, { use: { limitBytes: 1_000, usedBytes }, workers: 2 });
  assert.deepEqual([500, 900, 950].map(budgetAt), [75, 40, 30]);
});
