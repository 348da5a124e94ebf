import assert from 'node:assert/strict';
import { afterEach, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import * as fc from 'fast-check';
import { gunzipInput } from './gunzip_input.ts';
import { InputBudget, limitInputs } from './input_budget.ts';
import { checkJson } from './json_input.ts';

const mebibyte = 2 ** 20;

afterEach(() => limitInputs(Infinity));

test('memory that a reader already holds counts towards its limit, but need not be free again', () => {
  limitInputs(1000, (bytes) => bytes <= 200);
  const budget = new InputBudget('the list');
  for (let i = 0; i < 10; i++) budget.hold(100);
  assert.throws(() => budget.hold(1), /would take more than 1000 bytes/);
  assert.throws(() => new InputBudget('the list').take(300), /too little free memory/);
});

test('a small input is never refused, a large one must fit now, and a larger one never does', () => {
  limitInputs(1000, () => false);
  new InputBudget('it').take(250);
  assert.throws(() => new InputBudget('it').take(251), { statusCode: 503 });
  limitInputs(1000, () => true);
  const budget = new InputBudget('it');
  for (let i = 0; i < 1000; i++) budget.take(1);
  assert.throws(() => budget.take(1), { statusCode: 400, message: /^it would take more than 1000 bytes/ });
});

function depthOf(value: unknown): number {
  return typeof value === 'object' && value !== null
    ? 1 + Math.max(0, ...Object.values(value).map(depthOf))
    : 0;
}

test('the depth of JSON is that of its values, whatever its strings contain', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'"\\[]{}:,a') });
  await fc.assert(
    fc.property(text, fc.jsonValue(), (key, inner) => {
      const value = { [key]: [key, inner] };
      const check = (depth: number) => (): void => {
        const more = depth - depthOf(value);
        checkJson('['.repeat(more) + JSON.stringify(value) + ']'.repeat(more), new InputBudget('it'));
      };
      check(500)();
      assert.throws(check(501), /nested more than 500 levels/);
    }),
  );
});

test('bodies that are uncompressed at the same time share the limit', async () => {
  limitInputs(16 * mebibyte);
  const body = gzipSync(Buffer.alloc(6 * mebibyte));
  const outcomes = await Promise.allSettled([1, 2, 3, 4].map(() => gunzipInput(body, 'it', Infinity)));
  const refused = outcomes.filter((one) => one.status === 'rejected');
  assert.ok(refused.length > 0 && refused.every(({ reason }) => reason.isTemporary));
  assert.equal((await gunzipInput(body, 'it', 6 * mebibyte))?.length, 6 * mebibyte);
  assert.equal(await gunzipInput(body, 'it', 6 * mebibyte - 1), undefined);
  await assert.rejects(gunzipInput(body.subarray(0, -1), 'it', Infinity), /unexpected end/);
});
