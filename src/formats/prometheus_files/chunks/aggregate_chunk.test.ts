import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { damageText } from '../errors.ts';
import { readAggregateChunk } from './aggregate_chunk.ts';

test('a raw chunk in a downsampled block is read, and any other bytes are only damage', async () => {
  const oneSample = Uint8Array.of(0, 1, 10, 0x3f, 0xf0, 0, 0, 0, 0, 0, 0);
  assert.deepEqual(readAggregateChunk(1, oneSample, 0, oneSample.length).windows, [
    { timeMs: 5, count: 1, sum: 1, min: 1, max: 1, total: 1 },
  ]);
  const inner = fc.constantFrom([0], [oneSample.length, 1, ...oneSample], [2, 1, 0, 0], [9, 3, 0, 1]);
  const chunks = fc.oneof(
    fc.uint8Array(),
    fc.array(inner, { maxLength: 6 }).map((parts) => Uint8Array.from(parts.flat())),
  );
  const isRead = fc.property(chunks, (bytes) => {
    try {
      readAggregateChunk(0xff, bytes, 0, bytes.length);
    } catch (error) {
      damageText(error);
    }
  });
  await fc.assert(isRead, { seed: 1, numRuns: 1000 });
});
