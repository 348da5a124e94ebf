import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { wellFormedJson, wellFormedJsonBytes } from './well_formed_json.ts';

const text = fc.string({ unit: fc.constantFrom('\ud83d', '\ude00', '\\', 'ud83d', '"', 'é') });

test('half surrogate pairs become U+FFFD, and nothing else changes', async () => {
  await fc.assert(
    fc.property(text, (given) => {
      const json = JSON.stringify(given);
      assert.equal(JSON.parse(wellFormedJson(json)), given.toWellFormed());
      const bytes = Buffer.from(json);
      assert.equal(JSON.parse(Buffer.from(wellFormedJsonBytes(bytes)).toString()), given.toWellFormed());
      assert.equal(bytes.toString(), json);
    }),
  );
});

test('an escaped pair stays, in either case', () => {
  assert.equal(JSON.parse(wellFormedJson('"\\uD83D\\uD83D\\uDE00\\ud83d\\ude00"')), '\ufffd😀😀');
});
