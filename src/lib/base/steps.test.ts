import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from './random.ts';
import { inSlices, sortInSteps } from './steps.ts';

test('a long sort is stable, and pauses after a bounded number of comparisons', async () => {
  const random = seededRandom(1);
  const keys = [() => random.below(500), (at: number) => at, (at: number) => -at];
  for (const [length, keyAt] of [0, 5, 4097, 50_001].flatMap((length) =>
    keys.map((key) => [length, key] as const),
  )) {
    const items = Array.from({ length }, (_, at) => ({ key: keyAt(at), at }));
    const expected = items.toSorted((a, b) => a.key - b.key);
    let compared = 0;
    const steps = sortInSteps(items, (a, b) => {
      assert.ok(++compared < 60_000);
      return a.key - b.key;
    });
    const pause = async (): Promise<void> => {
      compared = 0;
    };
    assert.deepEqual(await inSlices(steps, { due: true, pause }), expected);
  }
});
