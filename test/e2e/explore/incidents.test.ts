import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rankOfCause } from '../../../bench/explore/hit_rate.ts';
import { incidentKinds } from '../../../bench/workload/incidents.ts';

for (const [index, kind] of incidentKinds.entries()) {
  test(`a generated ${kind} ranks first among 3,000 noisy series, with its label values`, async () => {
    for (const seed of [100 + 8 * index, 101 + 8 * index]) {
      const { rank, isExact, description } = await rankOfCause(seed, kind);
      assert.deepEqual({ rank, isExact }, { rank: 1, isExact: true }, `seed ${seed}: ${description}`);
    }
  });
}
