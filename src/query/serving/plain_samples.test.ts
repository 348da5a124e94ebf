import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import type { SeriesColumns } from '../../lib/model/index.ts';
import { dayMs, downsampled, originMs, sampledSeries } from '../../storage/tsdb/testing/history_store.ts';
import { plainSamplesFor } from './plain_samples.ts';

const increaseOf = ({ values }: SeriesColumns): number =>
  values.reduce((sum, value, i) => {
    const previous = values[i - 1] ?? value;
    return sum + (value < previous ? value : value - previous);
  }, 0);

test('a remote reader gets the increase and the extremes of the raw samples', () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = seededRandom(seed);
    let total = 0;
    const raw = sampledSeries({ a: 'b' }, originMs, originMs + dayMs, 60_000, () => {
      total = (random.below(seed * 5) === 0 ? 0 : total) + random.below(seed + 1);
      return total;
    });
    const points = downsampled(raw, 3_600_000);
    const counter = plainSamplesFor('increase', points);
    assert.equal(increaseOf(counter), increaseOf(raw), `seed ${seed}`);
    assert.ok(counter.timestamps.every((timeMs, i, all) => timeMs > (all[i - 1] ?? 0)));
    for (const extreme of ['min', 'max'] as const)
      assert.equal(
        Math[extreme](...plainSamplesFor(`${extreme}_over_time`, points).values),
        Math[extreme](...raw.values),
      );
    assert.equal(plainSamplesFor('avg_over_time', points), points);
  }
});
