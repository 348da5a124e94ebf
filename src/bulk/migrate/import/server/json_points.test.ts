import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../../lib/base/index.ts';
import { parseFloatText } from '../../../../lib/model/index.ts';
import { takePoints } from './json_points.ts';

/** Undefined for invalid JSON. */
function parsed(text: string, listAt: (values: never) => unknown): unknown {
  try {
    return JSON.parse(text, (key, value) => (key === 'values' ? listAt(value as never) : value));
  } catch {
    return undefined;
  }
}

const plain = (points: [number, string][]) =>
  points.map(([seconds, value]) => [Math.round(seconds * 1000), parseFloatText(value)]);

test('the result is that of JSON.parse, also for a response that is cut or has white space', () => {
  const random = seededRandom(1);
  const texts = [
    '0',
    '-0',
    '1',
    'NaN',
    '+Inf',
    '-Inf',
    '1e-300',
    '0.30000000000000004',
    '123456789012345678901',
  ];
  let taken = 0;
  for (let round = 0; round < 500; round++) {
    const result = Array.from({ length: random.below(4) }, () => ({
      metric: { a: '"values":[[1,"1"]]' },
      values: Array.from({ length: random.below(5) }, () => [
        random.below(2 ** 31) + random.below(1000) / 1000,
        texts[random.below(texts.length)],
      ]),
    }));
    const whole = JSON.stringify({ result });
    const at = random.below(whole.length);
    const text = [whole, whole.slice(0, at), whole.replace(/\],\[/, '], [')][round % 3] as string;
    const { rest, lists } = takePoints(Buffer.from(text));
    taken += lists.length;
    const fast = (values: number | [number, string][]) =>
      typeof values === 'number'
        ? Array.from(lists[values]?.timestamps ?? [], (timeMs, i) => [timeMs, lists[values]?.values[i]])
        : plain(values);
    assert.deepEqual(parsed(String(rest), fast), parsed(text, plain), text);
  }
  assert.ok(taken > 300);
});
