import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { BoundedRegExp } from './bounded_regexp.ts';

test('matches and replacements are those of the native engine', async () => {
  const { pattern } = fc.letrec<{ pattern: string; atom: string }>((tie) => ({
    pattern: fc
      .array(fc.tuple(tie('atom'), fc.constantFrom('', '', '', '*', '+', '?', '*?', '{2}', '{0,2}?', '|')), {
        maxLength: 3,
      })
      .map((parts) => parts.flat().join('')),
    atom: fc.oneof(
      { maxDepth: 2 },
      fc.constantFrom('a', 'b', '.', '(.*)', '[^a]', '\\w', '\\b', '^', '$', '\\1'),
      fc
        .tuple(fc.constantFrom('', '', '?:', '?<n>', '?=', '?!', '?<=', '?<!'), tie('pattern'))
        .map(([kind, inner]) => `(${kind}${inner})`),
    ),
  }));
  const isValid = (source: string): boolean => {
    try {
      // V8 accepts some repeated names that the standard forbids.
      return !/<n>.*<n>/.test(new RegExp(source).source);
    } catch {
      return false;
    }
  };
  const texts = fc.string({ unit: fc.constantFrom(...'aabA \n'), maxLength: 6 });
  const property = fc.property(
    pattern.filter(isValid),
    fc.constantFrom('', 'g', 'gi', 'ms', 'y'),
    texts,
    (source, flags, text) => {
      const [ours, native] = [BoundedRegExp, RegExp].map((Kind) => [
        new Kind(source, flags).exec(text),
        text.replace(new Kind(source, flags), '<$&|$1|$<n>>'),
      ]);
      assert.deepEqual(ours, native);
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 1_000 });
});

test('endless backtracking ends with a message, and ordinary patterns still work after it', () => {
  for (const source of ['^(\\w+_?)+_total$', '(?=(\\w|\\w)*!)', `${'.*'.repeat(12)}!`, '(?:|){60}!'])
    assert.throws(
      () => new BoundedRegExp(source).test('prometheus_rule_group_last_evaluation_timestamp_seconds'),
      /takes too long/,
    );
  const series = `up{note="${'x'.repeat(20_000)}", pod="web"}`;
  assert.equal(new BoundedRegExp('.*pod="(?!kube)([^"]*).*').exec(series)?.[1], 'web');
  assert.equal(new BoundedRegExp('.*node="(.*?)"').test(series), false);
});
