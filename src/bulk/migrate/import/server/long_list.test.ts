import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ListShrinker } from './long_list.ts';

test('only the items of a list are replaced, wherever the chunks end', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'"\\[]{},é') });
  const item = fc.record({ kept: text, rest: fc.jsonValue() });
  await fc.assert(
    fc.property(fc.array(item), text, fc.integer({ min: 1, max: 40 }), (items, warning, size) => {
      const response = (list: unknown[]) => ({ data: { list, counts: { a: 1 } }, warnings: [warning] });
      const body = Buffer.from(JSON.stringify(response(items)));
      const shrinker = new ListShrinker(({ kept }) => kept);
      const output: Uint8Array[] = [];
      for (let at = 0; at < body.length; at += size) output.push(shrinker.take(body.subarray(at, at + size)));
      assert.deepEqual(JSON.parse(String(Buffer.concat(output))), response(items.map(({ kept }) => kept)));
    }),
  );
});
