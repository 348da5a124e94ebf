import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rankOfCause } from '../../../bench/explore/hit_rate.ts';
import { incidentKinds } from '../../../bench/workload/incidents.ts';

/** A brief or small change may rank below a lasting one. To a young job, every cron job and sawtooth is new as well. */
const ranksMax: Record<string, number> = { spike: 2, 'small drop': 2, 'young job': 20 };

for (const [index, kind] of incidentKinds.entries()) {
  const rankMax = ranksMax[kind] ?? 1;
  test(`a generated ${kind} has rank ${rankMax} or better among 3,000 noisy series`, async () => {
    for (const seed of [100 + 8 * index, 101 + 8 * index]) {
      const { rank, isExact, description } = await rankOfCause(seed, kind);
      assert.ok(rank <= rankMax, `seed ${seed}: ${description} has rank ${rank}`);
      // A few minutes are too short to tell which of a pod's series changed.
      assert.ok(isExact || kind === 'young job', `seed ${seed}: ${description} has other labels`);
    }
  });
}
