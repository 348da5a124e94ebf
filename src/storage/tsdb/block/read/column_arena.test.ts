import assert from 'node:assert/strict';
import test from 'node:test';
import { PartMemory } from '../../../../lib/model/index.ts';
import { ColumnArena } from './column_arena.ts';

test('32 MB of columns take few buffers with little room to spare, and do not overlap', () => {
  for (const length of [64, 121, 5000]) {
    for (const arena of [new ColumnArena(), new ColumnArena(new PartMemory())]) {
      const columns = Array.from({ length: 4e6 / length }, (_, i) => arena.take(length).fill(i));
      assert.ok(columns.every((column, i) => column[0] === i && column[length - 1] === i));
      const buffers = [...new Set(columns.map(({ buffer }) => buffer))];
      assert.ok(buffers.length <= 30, `${buffers.length} buffers for columns of ${length}`);
      assert.ok(buffers.reduce((sum, { byteLength }) => sum + byteLength, 0) < 37e6);
    }
  }
});

test('a few samples take a small buffer', () => {
  assert.equal(new ColumnArena().take(3).buffer.byteLength, 2048);
});

test('the buffers of a stream stop growing at 64 KiB', () => {
  const arena = ColumnArena.ofSmallBuffers();
  assert.equal(Math.max(...Array.from({ length: 1000 }, () => arena.take(1000).buffer.byteLength)), 65_536);
});
