import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyRange } from '../engine.ts';
import { joinedRanges } from './joined_ranges.ts';

/** In a store that has a megabyte for each first byte of a key. */
async function joined(text: string, sizeFromIndex = true): Promise<string> {
  const ranges = text.split(' ').map((one): KeyRange => {
    const [from = 0, to = 0] = one.split('-').map(Number);
    return { from: Uint8Array.of(from), to: Uint8Array.of(to) };
  });
  const approximateSize = async ({ from, to }: KeyRange): Promise<number> =>
    (Number(to) - Number(from)) << 20;
  const found: string[] = [];
  for await (const { from, to } of joinedRanges(ranges, { approximateSize, capabilities: { sizeFromIndex } }))
    found.push(`${from}-${to}`);
  return found.join(' ');
}

test('ranges are compacted together where little lies between them, up to a size', async () => {
  assert.equal(await joined('0-1 2-3 11-12 21-22'), '0-12 21-22');
  assert.equal(await joined('0-30 31-60 61-90 91-92'), '0-60 61-92');
  assert.equal(await joined('0-1 2-3', false), '0-1 2-3');
});
