import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels } from '../../lib/model/index.ts';
import { ContinuedTotals } from './continued_totals.ts';

test('a total is remembered while its series is in the head, however many there are', () => {
  const labels = Labels.fromRecord({ __name__: 'm' });
  let ref = 0;
  const totals = new ContinuedTotals({ headRef: () => ref, isInHead: (one) => one !== 7 });
  for (; ref < 300_000; ref++) totals.note(labels, ref);
  const forgotten: number[] = [];
  for (ref = 0; ref < 300_000; ref++) if (totals.sinceMs(labels) !== ref) forgotten.push(ref);
  assert.deepEqual(forgotten.slice(0, 2), [7]);
});
