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

test('many new series are put in order also when they have reused slots', () => {
  const keyOf = (slot: number): number => (slot % 5) * slotsMax + slot;
  const list = new SlotList();
  const added = Array.from({ length: 3_000 }, (_, i) => (i * 7) % 3_000);
  for (const slot of added) list.add(slot, keyOf);
  const { slots, from, to } = list.range(0, Number.POSITIVE_INFINITY, keyOf);
  assert.deepEqual(
    [...slots.subarray(from, to)],
    added.toSorted((a, b) => keyOf(a) - keyOf(b)),
  );
});

test('counting the series of some shards sorts nothing, and looks at few keys of a long list', () => {
  const random = seededRandom(2);
  const keys: number[] = [];
  const listed = new Set<number>();
  let lookups = 0;
  const keyOf = (slot: number) => {
    lookups++;
    return keys[slot] as number;
  };
  const list = new SlotList();
  for (let round = 0; round < 60; round++) {
    for (let left = random.below(2) === 0 ? random.below(20) : 5000; left > 0; left--) {
      listed.add(keys.length);
      list.add(keys.push(random.below(40) * slotsMax + keys.length) - 1, keyOf);
    }
    const isSplit = round % 20 === 19;
    if (isSplit) {
      for (const slot of listed) if (slot % 2 === 0) keys[slot] = (keys[slot] as number) + 40 * slotsMax;
      list.forgetOrder();
    }
    const shards = new Set(Array.from({ length: 10 }, () => random.below(80)));
    const { unsortedCount } = list;
    lookups = 0;
    const expected = [...listed].filter((slot) => shards.has(Math.floor((keys[slot] as number) / slotsMax)));
    assert.equal(list.countIn(shards, keyOf), expected.length);
    assert.ok(isSplit || lookups < 3500, `${lookups} lookups for ${listed.size} series`);
    assert.equal(list.unsortedCount, unsortedCount);
    if (isSplit || random.below(4) === 0)
      list.remove(
        0,
        Number.POSITIVE_INFINITY,
        keyOf,
        (slot) => slot % 7 === round % 7 && listed.delete(slot),
      );
  }
});
