import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noise } from '../../bench/kubernetes/support/series.ts';
import { compare, median } from '../../bench/release/support/statistics.ts';

const steady = [100, 101, 99, 102, 98, 100.5, 99.5];
const times = (factor: number, values = steady): number[] => values.map((value) => value * factor);

/** Seven values that vary by a fifth, as times do on a shared machine. */
const drawn = (seed: number): number[] => steady.map((_, i) => 90 + 20 * noise(seed, i));

test('the median is the middle value, or the mean of the two in the middle', () => {
  assert.equal(median([10, 9, 100]), 10);
  assert.equal(median([4, 1, 30, 2]), 3);
});

test('a clear difference counts, in either direction', () => {
  assert.equal(compare(times(1.06), steady).verdict, 'worse');
  assert.equal(compare(times(0.94), steady).verdict, 'better');
  assert.equal(compare(times(2), steady).change, 1);
});

test('a certain difference below the floor is a tie', () => {
  assert.equal(compare(times(1.045), steady).verdict, 'same');
  assert.equal(compare(times(1.15), steady, 0.2).verdict, 'same');
});

test('constant values differ, though every relabelling differs as much', () => {
  assert.equal(compare(Array(7).fill(20), Array(7).fill(10)).verdict, 'worse');
});

test('one slow phase changes nothing', () => {
  assert.equal(compare([...steady.slice(1), 900], steady).verdict, 'same');
});

test('a difference that relabellings give as well is noise', () => {
  const scattered = [40, 60, 80, 100, 120, 140, 160];
  assert.equal(compare(times(1.15, scattered), scattered).verdict, 'noisy');
  assert.equal(compare(scattered, scattered).verdict, 'noisy');
});

test('the noise is what 95 % of all relabellings stay within', () => {
  // There are 20 ways to split 1 to 6 into two triples. Their medians differ by 1 in 12 of them, by 2 in 4, and by 3 in 4.
  assert.equal(compare([1, 3, 5], [2, 4, 6]).noise, 3 / 4);
});

test('a build rarely differs from itself, and a third more is always found', () => {
  const seeds = Array.from({ length: 40 }, (_, i) => 2 * i);
  const verdicts = (factor: number): string[] =>
    seeds.map((seed) => compare(times(factor, drawn(seed)), drawn(seed + 1)).verdict);
  // Two are expected at a confidence of 95 %, and more than five have a chance of about 1 %.
  assert.ok(verdicts(1).filter((verdict) => verdict === 'worse' || verdict === 'better').length <= 5);
  assert.deepEqual(new Set(verdicts(4 / 3)), new Set(['worse']));
});

test('a missing value or a baseline of zero is an error, not a tie', () => {
  assert.throws(() => compare([...steady.slice(1), Number.NaN], steady), /Cannot compare/);
  assert.throws(() => compare(steady, times(0)), /Cannot compare/);
  assert.throws(() => compare([], steady), /Cannot compare/);
});
