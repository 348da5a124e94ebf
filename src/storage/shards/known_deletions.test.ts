import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deletionsPerGeneration, KnownDeletions } from './known_deletions.ts';

const entry = (number: number, timeMs: number) => ({
  number,
  selectors: ['up'],
  fromMs: timeMs,
  toMs: timeMs,
});
const timesAfter = (known: KnownDeletions, last: number) => known.after(last).map(({ fromMs }) => fromMs);

test('data gets exactly the deletions after its number', () => {
  const known = new KnownDeletions({
    last: 30,
    entries: [entry(10, 1), entry(20, 2), { ...entry(30, 3), toMs: 2 }],
  });
  assert.deepEqual(
    [9, 10, 20, 30].map((last) => timesAfter(known, last)),
    [[1, 2], [2], [], []],
  );
  const sources = [undefined, {}, { lastDeletion: 10 }, { lastDeletion: 40 }];
  assert.deepEqual(
    sources.map((source) => known.appliedTo(source)),
    [30, 0, 10, 30],
  );
});

test('a deletion that a recovery committed again spares only data that has had it in its own generation', () => {
  const [second, last] = [deletionsPerGeneration, 3 * deletionsPerGeneration];
  const known = new KnownDeletions({
    last,
    entries: [{ ...entry(last, 1), formerNumbers: [10, 2 * second] }],
  });
  assert.deepEqual(
    [9, 10, 11, second].map((one) => timesAfter(known, one)),
    [[1], [], [], [1]],
  );
});
