import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { atOnce } from '../../../lib/base/index.ts';
import { Folds, Labels } from '../../../lib/model/index.ts';
import type { Grid } from '../eval/grid.ts';
import { KahanSum } from '../eval/kahan.ts';
import { SampleCounts } from '../eval/sample_counts.ts';
import { StepWindowsCache } from '../eval/step_windows.ts';
import { type RangeShape, runWindows, type Window, type WindowKernel } from '../eval/windows.ts';
import {
  type ColumnKernel,
  countColumn,
  extrapolatedColumn,
  extremumColumn,
  lastColumn,
  lastTwoColumn,
  resetsWithoutNaN,
  sumColumn,
} from './column_kernels.ts';
import { extrapolated, ofLastTwo } from './extrapolation.ts';
import { foldKernels } from './fold_kernels.ts';

const shift = { atMs: undefined, offsetMs: 5_000 };

function ofWindow(compute: (values: Float64Array) => number): WindowKernel {
  return (window: Window) => {
    window.result = compute(window.values.subarray(window.from, window.to));
    return true;
  };
}

const plainSum = (values: Float64Array): number => values.reduce((a, b) => a + b, 0);
const better =
  (isMax: boolean) =>
  (a: number, b: number): number =>
    (isMax ? b > a : b < a) || Number.isNaN(a) ? b : a;
const marked = (values: Float64Array, from: number, to: number): number =>
  plainSum(values.subarray(from, to));

const kernels: readonly (readonly [name: string, column: ColumnKernel, windows: WindowKernel])[] = [
  ['rate', extrapolatedColumn(true, true), extrapolated(true, true)],
  ['increase', extrapolatedColumn(true, false), extrapolated(true, false)],
  ['delta', extrapolatedColumn(false, false), extrapolated(false, false)],
  ['irate', lastTwoColumn(true), ofLastTwo(true)],
  ['idelta', lastTwoColumn(false), ofLastTwo(false)],
  ['min', extremumColumn(false), ofWindow((values) => values.reduce(better(false)))],
  ['max', extremumColumn(true), ofWindow((values) => values.reduce(better(true)))],
  ['count', countColumn, ofWindow(({ length }) => length)],
  ['last', lastColumn, ofWindow((values) => values.at(-1) as number)],
];

const value = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: -50, max: 1000 }) },
  { weight: 1, arbitrary: fc.constantFrom(Number.NaN, Number.POSITIVE_INFINITY, 1e308, -1e308, 0, -0, 1e17) },
);
const gapMs = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: 1, max: 40_000 }) },
  { weight: 1, arbitrary: fc.integer({ min: 1, max: 1_000_000 }) },
);
const series = fc.array(fc.tuple(gapMs, value), { maxLength: 60 });
const grids = fc.record({
  startMs: fc.integer({ min: 0, max: 100_000 }),
  stepMs: fc.integer({ min: 1, max: 60_000 }),
  steps: fc.integer({ min: 0, max: 60 }),
});

function columnsOf(list: readonly [number, number][]): { timestamps: Float64Array; values: Float64Array } {
  let atMs = 0;
  const timestamps = Float64Array.from(list, ([gap]) => {
    atMs += gap;
    return atMs;
  });
  return { timestamps, values: Float64Array.from(list, ([, one]) => one) };
}

function compute(kernel: ColumnKernel, cache: StepWindowsCache, list: [number, number][], { steps }: Grid) {
  const { timestamps, values } = columnsOf(list);
  const windows = cache.of(timestamps);
  const { present, count } = windows.withAtLeast(kernel.samplesMin);
  assert.equal(count, plainSum(Float64Array.from(present)));
  const results = new Float64Array(steps);
  kernel.fill(values, windows, results, windows.firstStep, kernel.scan?.(values));
  // The value of a step without a result is unspecified, so it is not compared.
  return { values: results.map((one, i) => (present[i] === 1 ? one : 0)), present };
}

test('column kernels match per-window kernels, also when series share cached windows', async () => {
  await fc.assert(
    fc.property(
      fc.array(series, { maxLength: 4 }),
      grids,
      fc.integer({ min: 1, max: 200_000 }),
      (all, grid, rangeMs) => {
        const range: RangeShape = { shift, rangeMs, lookbackMs: 0 };
        for (const [name, column, windows] of kernels) {
          const cache = new StepWindowsCache(grid, shift, rangeMs);
          // Repeat the timestamps, as a target's series do: consecutively, then interleaved until cached.
          for (const list of [...all.flatMap((one) => [one, one]), ...Array(5).fill(all).flat()]) {
            const expected = { values: new Float64Array(grid.steps), present: new Uint8Array(grid.steps) };
            atOnce(
              runWindows({ labels: Labels.empty, ...columnsOf(list) }, range, grid, windows, [], {
                ...expected,
                counts: new SampleCounts(),
              }),
            );
            const { values, present } = compute(column, cache, list, grid);
            assert.deepEqual({ values, present }, expected, name);
          }
        }
      },
    ),
    { numRuns: 150 },
  );
});

test('running sums give exact sums and means for small integers', async () => {
  await fc.assert(
    fc.property(series, grids, fc.integer({ min: 1, max: 200_000 }), (list, grid, rangeMs) => {
      const cache = new StepWindowsCache(grid, shift, rangeMs);
      const { values } = compute(sumColumn(false, marked), cache, list, grid);
      const { values: means } = compute(sumColumn(true, marked), cache, list, grid);
      const { from, to } = cache.of(columnsOf(list).timestamps);
      const samples = columnsOf(list).values;
      for (let step = 0; step < grid.steps; step++) {
        const window = samples.subarray(from[step], to[step]);
        // The values are integers, so the plain sum is exact unless one is huge.
        if (window.some((one) => !(Math.abs(one) < 1e6))) continue;
        assert.equal(values[step], plainSum(window) + 0);
        if (window.length > 0 && values[step] !== 0 && samples.every((one) => Math.abs(one) < 1e6)) {
          assert.equal(means[step], plainSum(window) / window.length);
        }
      }
    }),
    { numRuns: 500 },
  );
});

test('a window is summed directly if the running sum would be inexact', () => {
  const told: number[] = [];
  const remember = (_values: Float64Array, from: number): number => {
    told.push(from);
    return 7;
  };
  const grid = { startMs: 1000, stepMs: 1000, steps: 5 };
  const timestamps = Float64Array.of(1000, 2000, 3000, 4000, 5000);
  const samples = Float64Array.of(1e30, 1, 0, Number.NaN, 2);
  const windows = new StepWindowsCache(grid, { atMs: undefined, offsetMs: 0 }, 1000).of(timestamps);
  const values = new Float64Array(5);
  sumColumn(false, remember).fill(samples, windows, values, 0);
  // After 1e30, a running sum loses the small values to rounding.
  assert.deepEqual([...values], [1e30, 7, 7, 7, 7]);
  assert.deepEqual(told, [1, 2, 3, 4]);
});

test('increase corrects counter resets in time order, so a huge value does not absorb a small one', () => {
  const grid = { startMs: 3000, stepMs: 1000, steps: 1 };
  const timestamps = Float64Array.of(1000, 2000, 3000);
  const windows = new StepWindowsCache(grid, { atMs: undefined, offsetMs: 0 }, 3000).of(timestamps);
  const values = new Float64Array(1);
  extrapolatedColumn(false, false).fill(Float64Array.of(1e300, 5, 0), windows, values, 0);
  assert.equal(values[0], -1e300 * 1.5);
  extrapolatedColumn(true, false).fill(Float64Array.of(1e300, 5, 0), windows, values, 0);
  assert.equal(values[0], 5 * 1.5);
});

test('resets are found in one pass, unless any value is NaN', () => {
  const { NaN: nan } = Number;
  assert.deepEqual(resetsWithoutNaN(Float64Array.of(1, 2, 0, 0, 5, 4)), [2, 5]);
  assert.deepEqual(resetsWithoutNaN(new Float64Array(0)), []);
  for (const values of [[nan], [nan, 1], [1, nan], [2, 1, nan, 3]])
    assert.equal(resetsWithoutNaN(Float64Array.from(values)), undefined);
});

test('scan returns undefined if any sample is NaN', async () => {
  const kernels = [extrapolatedColumn(true, true), sumColumn(false, () => 0)];
  const samples = fc.array(fc.oneof(fc.integer(), fc.double({ noNaN: true })), { maxLength: 20 });
  await fc.assert(
    fc.property(samples, fc.nat(), (values, place) => {
      const column = Float64Array.from(values.toSpliced(place % (values.length + 1), 0, Number.NaN));
      for (const { scan } of kernels) assert.equal(scan?.(column), undefined);
    }),
  );
  for (const { scan } of kernels) assert.notEqual(scan?.(Float64Array.of(0.1, 0.2, 3)), undefined);
});

/** Prices and ratios: their sums are seldom exact in a float. */
const decimal = fc.integer({ min: 1, max: 10_000 }).map((cents) => cents / 100);

test("a sum of decimals equals Prometheus' to the last bit, wherever its window begins", async () => {
  const decimals = fc.array(fc.tuple(gapMs, decimal), { maxLength: 60, size: 'max' });
  await fc.assert(
    fc.property(decimals, grids, (list, grid) => {
      const cache = new StepWindowsCache(grid, shift, 200_000);
      const { values } = compute(sumColumn(false, marked), cache, list, grid);
      const { timestamps, values: samples } = columnsOf(list);
      const { from, to } = cache.of(timestamps);
      for (const [step, sum] of values.entries()) {
        const expected = new KahanSum();
        for (const sample of samples.subarray(from[step], to[step])) expected.add(sample);
        assert.equal(sum, expected.total);
      }
    }),
  );
});

test('the mean of a constant is that constant, so that `x > avg_over_time(x[1h])` does not fire', async () => {
  await fc.assert(
    fc.property(decimal, fc.array(gapMs, { maxLength: 60, size: 'max' }), grids, (constant, gaps, grid) => {
      const list = gaps.map((gap): [number, number] => [gap, constant]);
      const cache = new StepWindowsCache(grid, shift, 200_000);
      const { values, present } = compute(sumColumn(true, marked), cache, list, grid);
      for (const [step, mean] of values.entries()) if (present[step] === 1) assert.equal(mean, constant);
    }),
  );
});

test('so is its mean over a long window, which is joined from folds', async () => {
  await fc.assert(
    fc.property(decimal, fc.integer({ min: 1, max: 3000 }), (constant, count) => {
      const [part, whole] = [new Folds('sum', 1), new Folds('sum', 1)];
      const { timestamps, values } = columnsOf(Array(count).fill([1000, constant]));
      part.addSamples(0, timestamps, values, undefined);
      for (let parts = 0; parts < 3; parts++) whole.addFold(0, part, 0);
      assert.equal(foldKernels.get('avg_over_time')?.result(whole, 0, {} as Window), constant);
    }),
  );
});
