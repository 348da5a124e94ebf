import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Matcher, MatchType } from '../index.ts';
import { quoteMeta } from './quote_meta.ts';

test('quoted text matches only itself', () => {
  const ascii = Array.from({ length: 128 }, (_, code) => String.fromCharCode(code));
  for (const character of [...ascii, 'é', '\u2028', '😀']) {
    // The digit class makes the engine run, instead of a string search.
    const matcher = Matcher.create(MatchType.Regexp, 'label', `${quoteMeta(`a${character}{2}`)}\\d`);
    assert.equal(matcher.matches(`a${character}{2}1`), true, character);
    assert.equal(matcher.matches('aü{2}1'), false, character);
  }
});

test('only metacharacters are escaped', () => {
  assert.equal(quoteMeta('node-1.example:9100/a b'), 'node-1\\.example:9100/a b');
});
