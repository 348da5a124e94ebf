import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkTypes, typeOf } from './check.ts';
import { parseExpr } from './parser.ts';
import type { Expr } from './tree.ts';

function readsOfFirstOperand(operators: number): number {
  const sum = parseExpr('1 + 1');
  assert.ok(sum.kind === 'binary' && sum.lhs.kind === 'number');
  let reads = 0;
  let chain: Expr = {
    ...sum.lhs,
    get kind(): 'number' {
      reads++;
      return 'number';
    },
  };
  for (let i = 0; i < operators; i++) chain = { ...sum, lhs: chain };
  assert.equal(typeOf(checkTypes(chain, '1 + 1')), 'scalar');
  return reads;
}

test('the type check reads an operand equally often in a short and in a long chain of operators', () => {
  assert.equal(readsOfFirstOperand(1000), readsOfFirstOperand(10));
});
