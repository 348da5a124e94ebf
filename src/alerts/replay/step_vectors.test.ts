import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Labels } from '../../lib/model/index.ts';
import { stepVectors } from './step_vectors.ts';

const steps = Array.from({ length: 20 }, (_, step) => step);

test('only steady steps with unchanged series are skipped, and the others keep their values', async () => {
  const someSteps = fc.array(fc.nat(steps.length - 1), { maxLength: 5 });
  let skipped = 0;
  const property = fc.property(fc.array(someSteps, { maxLength: 3 }), someSteps, (gaps, unsteady) => {
    const series = gaps.map((missing, i) => {
      const values = Float64Array.from(steps.filter((step) => !missing.includes(step)));
      return {
        labels: Labels.fromRecord({ i: `${i}` }),
        timestamps: values.map((step) => 7 + 10 * step),
        values,
      };
    });
    const presentAt = (step: number): number[] =>
      gaps.flatMap((missing, i) => (missing.includes(step) ? [] : i));
    let step = 0;
    for (const vector of stepVectors(series, 7, 10, steps.length, () => !unsteady.includes(step))) {
      if (vector === undefined) {
        skipped++;
        assert.ok(step > 0 && !unsteady.includes(step));
        assert.deepEqual(presentAt(step), presentAt(step - 1));
      } else
        assert.deepEqual(
          vector.map(({ labels, value }) => `${labels.get('i')} ${value}`).sort(),
          presentAt(step).map((i) => `${i} ${step}`),
        );
      step++;
    }
    assert.equal(step, steps.length);
  });
  await fc.assert(property, { seed: 1 });
  assert.ok(skipped > 0);
});
