import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../../testing/memory_engine.ts';
import { readJointly } from './joint_reads.ts';

test('reads of one turn are one call, and a key that fails takes no other read with it', async () => {
  const engine = await new MemoryDisk().openEngine('');
  let calls = 0;
  engine.getMany = async (keys) => {
    calls++;
    if (keys.some(([byte]) => byte === 13)) throw new Error('corrupt');
    return keys.map(([byte = 0]) => (byte === 0 ? undefined : Uint8Array.of(byte * 2)));
  };
  const read = (...bytes: number[]) =>
    readJointly(
      engine,
      bytes.map((byte) => Uint8Array.of(byte)),
    ).then(
      (values) => values.map((value) => value?.[0]),
      (error) => error.message,
    );
  assert.deepEqual(await Promise.all([read(1, 2), read(0), read(3)]), [[2, 4], [undefined], [6]]);
  assert.equal(calls, 1);
  assert.deepEqual(await Promise.all([read(1), read(13, 2), read(3)]), [[2], 'corrupt', [6]]);
});
