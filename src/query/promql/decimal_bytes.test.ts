import assert from 'node:assert/strict';
import test from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import { writeDecimal } from './decimal_bytes.ts';

const bytes = Buffer.alloc(26);

/** Whether it was written. */
function check(value: number): boolean {
  const end = writeDecimal(value, bytes, 1);
  if (end >= 0 && bytes.toString('latin1', 1, end) !== String(value))
    assert.equal(bytes.toString('latin1', 1, end), String(value));
  return end >= 0;
}

function neighbour(value: number, steps: number): number {
  const float = Float64Array.of(value);
  const bits = new BigInt64Array(float.buffer);
  bits[0] = (bits[0] as bigint) + BigInt(steps);
  return float[0] as number;
}

test('ratios, decimals and integers of every size are written as JavaScript writes them', () => {
  const random = seededRandom(1);
  const rounds = 100_000;
  let written = 0;
  for (let i = 0; i < rounds; i++) {
    const any = ((1 + random.below(1e9)) / (1 + random.below(1e9))) * 10 ** (random.below(18) - 4);
    const short = Number(any.toPrecision(1 + random.below(16)));
    for (const value of [any, -any, short, neighbour(short, 1), Math.round(any)]) if (check(value)) written++;
  }
  assert.ok(written > 0.95 * 5 * rounds, `only ${written} were written`);
});

test('so are the neighbours of powers of two and ten, and halves, if at all', () => {
  for (let exponent = -25; exponent < 60; exponent++)
    for (const edge of [2 ** exponent, Number(`1e${exponent}`), Number(`5e${exponent}`), 2 ** exponent + 0.5])
      for (let steps = -40; steps <= 40; steps++) check(neighbour(edge, steps));
  assert.ok([0, 7, -(2 ** 31) + 1, 0.3, 0.000002, 8_589_934_593].every(check));
});

test('values with a text of their own or an exponent are left to the caller', () => {
  const values = [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, -0, 1e-7, 1e21, 5e-324];
  assert.deepEqual(values.filter(check), []);
});
