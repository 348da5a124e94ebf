import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from './random.ts';
import { SortedPage } from './read_budget.ts';
import { atOnce } from './steps.ts';

test('a page has the first distinct items after its start, and is charged for what it holds', () => {
  const random = seededRandom(1);
  for (let round = 0; round < 30; round++) {
    const items = Array.from({ length: random.below(8000) }, () => random.below(5000));
    const [limit, after] = [random.below(3) * random.below(1000), random.below(500)];
    let [held, peak] = [0, 0];
    const charge = (bytes: number): void => {
      held += bytes;
      peak = Math.max(peak, held);
    };
    const page = new SortedPage<number>(
      (a, b) => a - b,
      () => 1,
      { limit, after, charge },
    );
    atOnce(page.add(items));
    const expected = [...new Set(items)]
      .filter((item) => item > after)
      .sort((a, b) => a - b)
      .slice(0, limit || undefined);
    assert.deepEqual([atOnce(page.sorted()), held], [expected, expected.length]);
    assert.ok(peak <= 2 * held + 1025);
  }
});
