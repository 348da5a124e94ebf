import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { SeriesTable } from './series_table.ts';

const pairsOf = (number: number): Uint32Array => Uint32Array.of(number);

test('references and lookups stay right while the table grows and slots are reused', () => {
  const [table, random] = [new SeriesTable(1), seededRandom(1)];
  const live: { number: number; slot: number; ref: number }[] = [];
  const gone: typeof live = [];
  for (let number = 0; number < 30_000; number++) {
    const slot = table.add(number % 32, pairsOf(number), 1);
    live.push({ number, slot, ref: table.refOf(slot) });
    if (random.below(3) > 0) continue;
    const [leaving] = live.splice(random.below(live.length), 1) as [(typeof live)[number]];
    table.remove(leaving.slot);
    table.free(leaving.slot);
    gone.push(leaving);
  }
  const found = ({ number, ref }: (typeof live)[number]) => [
    table.slotOf(ref),
    table.find(number % 32, pairsOf(number), 1),
  ];
  for (const series of live) assert.deepEqual(found(series), [series.slot, series.slot]);
  for (const series of gone) assert.deepEqual(found(series), [-1, -1]);
  assert.equal(table.slotOf(-1), -1);
});

test('the hash table grows by a small part at a time, and shrinks when its series leave', () => {
  const table = new SeriesTable(1);
  const pairs = pairsOf(0);
  let largestStep = 0;
  // A single table would double to 8 MB at 699,051 series, and that of references grows at 917,504.
  for (let number = 0; number < 750_000; number++) {
    const before = table.heldBytes;
    pairs[0] = number;
    table.add(0, pairs, 1);
    if (number > 500_000) largestStep = Math.max(largestStep, table.heldBytes - before);
  }
  assert.ok(largestStep < 2 ** 21, `${largestStep} bytes at once`);
  const full = table.heldBytes;
  for (let slot = 100; slot < 750_000; slot++) {
    table.remove(slot);
    table.free(slot);
  }
  assert.ok(table.heldBytes < full - 8e6);
  for (let number = 0; number < 200; number++)
    assert.equal(table.find(0, pairsOf(number), 1), number < 100 ? number : -1);
});

test('the reference of a series that is gone finds none of 5,000 successors in its slot', () => {
  const table = new SeriesTable(1);
  const first = table.refOf(table.add(0, pairsOf(0), 1));
  for (let number = 1; number <= 5_000; number++) {
    table.remove(0);
    table.free(0);
    assert.equal(table.add(0, pairsOf(number), 1), 0);
    assert.equal(table.slotOf(first), -1);
  }
});

test('a store holds more than 2^22 series, in the order of their shards', () => {
  const table = new SeriesTable(1);
  const pairs = pairsOf(0);
  let slot = -1;
  for (let number = 0; number <= 2 ** 22; number++) {
    pairs[0] = number;
    slot = table.add(number === 0 ? 1 : 0, pairs, 1);
  }
  assert.deepEqual([slot, table.slotOf(table.refOf(slot)), table.find(0, pairs, 1)], [2 ** 22, slot, slot]);
  assert.ok(table.keyOf(slot) < table.keyOf(0));
});
