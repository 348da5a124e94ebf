import assert from 'node:assert/strict';
import test from 'node:test';
import { create } from '@bufbuild/protobuf';
import {
  WriteRequestSchema,
  WriteResponseSchema,
} from '../../../../proto/gen/torchring/v1/compat/store_execute_pb.ts';
import { WriteLink } from './write_link.ts';

const write = (shard: number, bytes = 1): ReturnType<typeof create<typeof WriteRequestSchema>> =>
  create(WriteRequestSchema, { shard, batch: new Uint8Array(bytes) });

test('the writes of one turn share a call, and each has its own result', async () => {
  const calls: number[][] = [];
  const link = new WriteLink(async (writes) => {
    calls.push(writes.map(({ shard }) => shard));
    return writes.map(({ shard }) =>
      create(
        WriteResponseSchema,
        shard === 2 ? { errorCode: 'not_owner', error: 'it is of another' } : { appended: shard },
      ),
    );
  });
  const refused = assert.rejects(link.send(write(2), 1_000), { code: 'not_owner' });
  const taken = [link.send(write(1), 1_000), link.send(write(3, 9 << 20), 1_000), link.send(write(4), 1_000)];
  assert.deepEqual(
    (await Promise.all(taken)).map(({ appended }) => appended),
    [1, 3, 4],
  );
  await refused;
  assert.deepEqual(calls, [[2, 1], [3], [4]], 'large ones go alone');
});

test('a failed call fails all its writes', async () => {
  const link = new WriteLink(() => Promise.reject(new Error('away')));
  for (const shard of [1, 2]) await assert.rejects(link.send(write(shard), 1_000), /away/);
});
