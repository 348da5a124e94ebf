import assert from 'node:assert/strict';
import test from 'node:test';
import { Labels } from '../../../lib/model/index.ts';
import { decodeSide, encodeSide } from './side.ts';

const steps = 1000;
const range = { startMs: 0, endMs: steps - 1, stepMs: 1 };
const timestamps = Float64Array.from({ length: steps }, (_, i) => i);
const ones = timestamps.map(() => 1);
const twos = timestamps.map(() => 2);
const restarts = timestamps.map((time) => (time < 500 ? 0 : 1));

function sideOf(length: number, valuesOf: (pod: number) => Float64Array) {
  const series = Array.from({ length }, (_, pod) => ({
    labels: Labels.fromRecord({ pod: `p${pod}` }),
    timestamps,
    values: valuesOf(pod),
  }));
  return encodeSide({ type: 'matrix', series }, range);
}

test('a side is broadcast up to the same decoded size, so an info metric may have more series', () => {
  for (const [count, valuesOf] of [
    [17_992, () => ones],
    [2000, () => restarts],
    [2000, (pod: number) => (pod % 2 === 0 ? ones : twos)],
  ] as const) {
    assert.equal(sideOf(count + 1, valuesOf)?.length, undefined);
    const { series } = decodeSide(
      sideOf(count, valuesOf) ?? assert.fail(`${count} series are refused`),
      range,
    );
    assert.deepEqual(series[count - 1]?.values, valuesOf(count - 1));
    const columns = new Set(series.flatMap(({ values, present }) => [values, present]));
    assert.equal(
      [...columns].reduce((sum, { byteLength }) => sum + byteLength, 0),
      18e6,
    );
  }
});
