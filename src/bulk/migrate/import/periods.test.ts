import assert from 'node:assert/strict';
import { test } from 'node:test';
import { periodsOf } from './periods.ts';
import { dayMs, groupCount } from './source.ts';

const cluster = { nowMs: 67.5 * dayMs, retentionMs: 0, retentionBytes: 0, ruleAgesMs: [] as number[] };

/** The periods' lengths in days, oldest first, for days 20 to 67 with samples in one group. */
function lengths(info: Parameters<typeof periodsOf>[1], samplesOn = (_: number) => 1): number[] {
  const days = Array.from({ length: 48 }, (_, i) => ({
    number: 67 - i,
    samples: new Float64Array(groupCount).fill(samplesOn(67 - i), 5, 6),
  }));
  return periodsOf(days, info)
    .map(({ span }) => span.lengthMs / dayMs)
    .reverse();
}

test('small days are joined within the finished ranges of compaction', () => {
  assert.deepEqual(lengths(cluster), [7, 27, 9, 3, 1, 1]);
  assert.deepEqual(
    lengths(cluster, (day) => (day === 27 ? 5e6 : 1)),
    [7, 1, 1, 1, 3, 3, 9, 9, 9, 3, 1, 1],
  );
});

test('retention and pending rules limit the length of a period', () => {
  assert.equal(Math.max(...lengths({ ...cluster, retentionMs: 90 * dayMs })), 9);
  assert.equal(Math.max(...lengths({ ...cluster, retentionBytes: 1 })), 3);
  assert.deepEqual(lengths({ ...cluster, ruleAgesMs: [30 * dayMs] }).slice(0, 4), [7, 9, 3, 3]);
});
