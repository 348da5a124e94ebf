import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../../lib/base/index.ts';
import { compareBytes } from '../../../../lib/model/index.ts';
import { parseSelector } from '../../../../lib/promql/index.ts';
import { otherNames } from './name_patterns.ts';
import { selectorOf } from './protocol.ts';

test('each name that is not listed matches one selector, and each selector is short', () => {
  const random = seededRandom(1);
  const letters = [...'ab_.|\\]^-\nü\uffef😀'];
  const name = (): string =>
    Array.from({ length: 1 + random.below(12) }, () => letters[random.below(letters.length)]).join('');
  for (const count of [0, 3, 4000]) {
    const listed = new Set(Array.from({ length: count }, name));
    const texts = otherNames([...listed].sort(compareBytes)).map(selectorOf);
    assert.equal(texts.length > 2, count === 4000);
    assert.ok(texts.every((text) => Buffer.byteLength(text) < 16_000));
    const selectors = texts.map((text) => parseSelector(text));
    for (const one of Array.from({ length: 1000 }, name)) {
      const matching = selectors.filter((matchers) => matchers.every((matcher) => matcher.matches(one)));
      assert.equal(matching.length, listed.has(one) ? 0 : 1, one);
    }
  }
});
