import assert from 'node:assert/strict';
import { test } from 'node:test';
import { spaceOf } from './disk_space.ts';

test('blocks count in the fragment size, which a shared folder of Docker Desktop tells from the block size', () => {
  const counts = { blocks: 51_200, bfree: 512, bavail: 256 };
  const space = { totalBytes: 200 * 2 ** 20, freeBytes: 2 ** 20, usedBytes: 198 * 2 ** 20 };
  assert.deepEqual(spaceOf({ ...counts, bsize: 2 ** 20, frsize: 4_096 }), space);
  assert.deepEqual(spaceOf({ ...counts, bsize: 4_096, frsize: 0 }), space);
});
