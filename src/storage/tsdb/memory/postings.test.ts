import assert from 'node:assert/strict';
import test from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { SlotList, slotsMax } from './postings.ts';

test('new series take their places in a long list without a look at most of its keys', () => {
  const random = seededRandom(1);
  const keys: number[] = [];
  let lookups = 0;
  const keyOf = (slot: number) => {
    lookups++;
    return keys[slot] as number;
  };
  const list = new SlotList();
  for (const added of [1, 2, 3, 50, 50, 10_000, 1, 2, 7, 300, 1]) {
    lookups = 0;
    for (let i = 0; i < added; i++) list.add(keys.push(random.below(32) * slotsMax + keys.length) - 1, keyOf);
    const { slots, from, to } = list.range(0, Number.POSITIVE_INFINITY, keyOf);
    assert.ok(lookups <= 32 * (added + 1), `${lookups} lookups for ${added} series`);
    assert.deepEqual(
      Array.from(slots.subarray(from, to), keyOf),
      keys.toSorted((a, b) => a - b),
    );
  }
});
