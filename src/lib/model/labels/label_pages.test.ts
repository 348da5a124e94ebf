import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atOnce, seededRandom } from '../../base/index.ts';
import { labelTextBytes, textPage } from './label_pages.ts';
import { compareBytes } from './labels.ts';

test('lists are merged in byte order without duplicates, and only retained strings count as memory', () => {
  const random = seededRandom(72);
  const listOf = (length: number, letters: readonly string[]): string[] =>
    Array.from({ length }, () => `${letters[random.below(letters.length)]}${random.below(3000)}`);
  const plain = [9000, 0, 3, 700, 5000].map((length) => listOf(length, ['', 'a', 'é', '\uffee']));
  // In UTF-16, but not in UTF-8, the emoji sorts before U+FFEE.
  for (const lists of [[], plain, [...plain, listOf(50, ['😀', '\uffee']), ...plain]]) {
    const distinct = [...new Set(lists.flat())].sort(compareBytes);
    for (const limit of [0, 1, 5000]) {
      let bytes = 0;
      const charge = (more: number) => {
        bytes += more;
      };
      const page = textPage({ limit, charge });
      for (const list of lists) atOnce(page.add(list));
      const expected = distinct.slice(0, limit || undefined);
      assert.deepEqual(atOnce(page.sorted()), expected);
      assert.equal(
        bytes,
        expected.reduce((sum, text) => sum + labelTextBytes(text), 0),
      );
    }
  }
});
