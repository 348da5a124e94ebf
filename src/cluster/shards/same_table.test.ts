import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withSameTable } from './same_table.ts';

function working(...versions: (number | undefined)[]) {
  const members = versions.map((frozenTableVersion) => ({ meta: { frozenTableVersion } }));
  return withSameTable(members as never).map(({ meta }) => meta.frozenTableVersion);
}

test('one member with a newer table does not take the work of several others', () => {
  assert.deepEqual(working(7, 8, 7, 3), [7, 7]);
});

test('of two equally common tables, the newer counts', () => {
  assert.deepEqual(working(9, 10), [10]);
  assert.deepEqual(working(10, 9), [10]);
});

test('members that name no table work, and do not outnumber the others', () => {
  assert.deepEqual(working(undefined, 0), [undefined, 0]);
  assert.deepEqual(working(undefined, 0, 4, 2), [undefined, 0, 4]);
});
