import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TextCache } from '../../../lib/model/index.ts';
import { ExemplarTexts } from './exemplar_texts.ts';

test('names are cached, and IDs are only checked and decoded', () => {
  const id = '0123456789abcdef\ufffd';
  const body = Uint8Array.of(0, ...Buffer.from(`trace_id${id}`), 0xff).subarray(1);
  const cache = new TextCache(1);
  const texts = new ExemplarTexts(body, cache);
  assert.equal(texts.text(body, 0, 8), 'trace_id');
  assert.deepEqual(
    [24, 27, 28].map((end) => texts.text(body, 8, end)),
    [id.slice(0, 16), id, undefined],
  );
  assert.equal(cache.size, 1);
});
