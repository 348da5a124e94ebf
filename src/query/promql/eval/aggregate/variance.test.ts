import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../../lib/base/index.ts';
import { Labels } from '../../../../lib/model/index.ts';
import type { StepSeries } from '../../types.ts';
import type { Finish } from './group_state.ts';
import { VarianceState } from './variance.ts';

const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);

test('values that differ in their last bits have an accurate stddev in any partition, and equal ones have 0', () => {
  const random = seededRandom(1);
  for (let round = 0; round < 5_000; round++) {
    const [base, spread] = [1 + random.below(900) / 1000, 1 + random.below(20)];
    const ulps = Array.from({ length: 2 + random.below(8) }, () => random.below(spread));
    const [total, ...parts] = [0, 1, 2, 3].map(() => new VarianceState('stddev', { steps: 1 }));
    for (const offset of ulps) {
      const values = Float64Array.of(base + offset * Number.EPSILON);
      parts[random.below(parts.length)]?.add({ values, present: Uint8Array.of(1) } as StepSeries);
    }
    for (const part of parts) total?.merge(part);
    const got = total?.finish({ labels: Labels.empty } as Finish)[0]?.values[0] ?? Number.NaN;
    const { length } = ulps;
    const exact =
      (Math.sqrt(length * sum(ulps.map((x) => x * x)) - sum(ulps) ** 2) / length) * Number.EPSILON;
    assert.ok(Math.abs(got - exact) <= 1e-12 * exact, `${base} + [${ulps}] ulps: ${got}, not ${exact}`);
  }
});
