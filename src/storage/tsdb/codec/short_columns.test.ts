import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ByteWriter } from '../../../lib/base/index.ts';
import { decodeTimestamps, encodeRelativeTimes } from './timestamps.ts';
import { decodeValues, encodeValueWords } from './values.ts';

const step = fc.oneof(fc.nat(9), fc.nat(2 ** 31), fc.constantFrom(-1, 0.5, Number.NaN));
const first = fc.constantFrom(0, -0, 7, 2 ** 31 - 20, -5);
const column = fc
  .tuple(first, fc.array(fc.oneof({ arbitrary: fc.nat(1000), weight: 20 }, step), { maxLength: 40 }))
  .map(([start, steps]) => {
    const values = new Float64Array(steps.length + 1).fill(start);
    for (const [i, one] of steps.entries()) values[i + 1] = (values[i] as number) + one;
    return values;
  });

test("property: the head's columns come back bit for bit, whether or not they are counters", async () => {
  await fc.assert(
    fc.property(column, (values) => {
      const [out, count] = [new ByteWriter(), values.length];
      encodeValueWords(values, new Uint32Array(values.buffer), count, out);
      encodeRelativeTimes(values, count, out);
      const [asValues, asTimes] = [new Float64Array(count), new Float64Array(count)];
      const at = decodeValues(out.bytes, 0, count, asValues, 0);
      assert.equal(decodeTimestamps(out.bytes, at, count, asTimes, 0), out.length);
      assert.deepEqual([asValues, asTimes], [values, values]);
    }),
    { seed: 1, numRuns: 2000 },
  );
});
