import assert from 'node:assert/strict';
import test from 'node:test';
import { type ServedScrape, VirtualTargets } from './targets.ts';

function unstored(servedMs: number[], storedMs: number[]): number[] {
  const targets = new VirtualTargets(1, 5_000, { isConnected: () => true, fault: assert.fail });
  for (const startMs of servedMs) targets.served.push({ instance: 'target-0', startMs } as ServedScrape);
  const series = {
    metric: { instance: 'target-0:80' },
    values: storedMs.map((ms): [number, string] => [ms / 1000, '1']),
  };
  return targets.unstored([series]).map(({ startMs }) => startMs);
}

test('a scrape counts as stored by a sample at its own time, or at its scheduled time if it is slightly late', () => {
  assert.deepEqual(unstored([1_000, 6_000, 6_400, 13_000], [1_000, 6_000, 13_000]), []);
  assert.deepEqual(unstored([1_000, 6_000, 11_000], [1_000, 11_000]), [6_000]);
  assert.deepEqual(unstored([1_000, 6_000, 6_600], [1_000, 6_000]), [6_600]);
  assert.deepEqual(unstored([1_000, 6_000, 13_000, 13_400], [1_000, 6_000, 13_000]), [13_400]);
});
