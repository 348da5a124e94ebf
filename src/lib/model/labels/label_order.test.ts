import assert from 'node:assert/strict';
import test from 'node:test';
import { atOnce, seededRandom } from '../../base/index.ts';
import { sortByLabels } from './label_order.ts';
import { Labels } from './labels.ts';

test('sorting label sets again is stable and finds repeats, whatever earlier sorts have ranked', () => {
  const random = seededRandom(1);
  const all = Array.from({ length: 400 }, (_, id) => {
    const value = 1000 + (id % 300);
    return { id, value, labels: Labels.fromRecord({ a: `${value}` }) };
  });
  for (let run = 0; run < 40; run++) {
    const items = all.slice(0, 100 + random.below(301));
    if (run % 4 > 0) items.sort(() => random.next() - 0.5);
    const expected = items.toSorted((a, b) => a.value - b.value).map(({ id }) => id);
    let repeats = 0;
    const sorted = atOnce(
      sortByLabels(
        items,
        ({ labels }) => labels,
        () => repeats++,
      ),
    );
    assert.deepEqual(
      sorted.map(({ id }) => id),
      expected,
    );
    assert.equal(repeats > 0, items.length > 300);
  }
});
