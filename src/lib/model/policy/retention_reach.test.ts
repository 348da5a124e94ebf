import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Labels } from '../labels/labels.ts';
import { Matcher, MatchType, matchesAll } from '../labels/matcher.ts';
import { exceededRetentionsMs, underRetentionEntry } from './retention_reach.ts';

const value = fc.constantFrom('', 'x', 'y');
const matcher = fc
  .tuple(fc.constantFrom(...Object.values(MatchType)), fc.constantFrom('a', 'b'), value)
  .map((words) => Matcher.create(...words));
const selector = fc.array(matcher, { maxLength: 2 });

test("the narrowed selector has all of an entry's series, and no others unless an earlier entry has several matchers", async () => {
  await fc.assert(
    fc.property(
      selector,
      fc.array(selector, { maxLength: 3 }),
      selector,
      value,
      value,
      (read, earlier, own, a, b) => {
        const retention = [...earlier, own].map((match) => ({ match, timeMs: 1 }));
        const has = (matchers?: Matcher[]): boolean =>
          matchers !== undefined && matchesAll(matchers, Labels.fromRecord({ a, b }));
        const applies = has(read) && has(own) && !earlier.some(has);
        if (applies || earlier.every(({ length }) => length < 2))
          assert.equal(has(underRetentionEntry(read, retention, earlier.length)), applies);
      },
    ),
    { numRuns: 2_000 },
  );
});

test('a read that is barely longer than a retention does not exceed it', () => {
  const retention = [1_000, 30, 200, 30].map((timeMs) => ({ match: [], timeMs }));
  assert.deepEqual(exceededRetentionsMs(retention, 1_005), [30, 200]);
});
