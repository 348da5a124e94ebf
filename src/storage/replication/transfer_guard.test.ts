import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Problems, Registry } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { TransferGuard } from './transfer_guard.ts';

const mebibyte = 2 ** 20;

/** Eight syncs send a message at once to a node of 512 MiB. Each takes 30 MiB once it is stored. */
async function afterMessages(usedMebibytes: number): Promise<{ usedMebibytes: number; atOnce: number }> {
  const memory = { limitBytes: 512 * mebibyte, usedBytes: usedMebibytes * mebibyte };
  const guard = new TransferGuard({
    view: undefined as never,
    hosted: { damage: { stores: [] } } as never,
    memory,
    layout: { workers: 1 },
    clock: new VirtualClock(),
    registry: new Registry(),
  });
  let [storing, atOnce] = [0, 0];
  const receive = async (): Promise<void> => {
    const reserved = await guard.reserve(mebibyte);
    if (await guard.admits(0, 'continuing', mebibyte)) {
      atOnce = Math.max(atOnce, ++storing);
      await new Promise(setImmediate);
      memory.usedBytes += 30 * mebibyte;
      storing--;
    }
    reserved.leave();
  };
  await Promise.all(Array.from({ length: 8 }, receive));
  return { usedMebibytes: memory.usedBytes / mebibyte, atOnce };
}

test('parts of many heads are stored at once only if all of them fit', async () => {
  assert.deepEqual(await afterMessages(150), { usedMebibytes: 390, atOnce: 8 });
  // Transfers pause at 450 MiB.
  assert.deepEqual(await afterMessages(400), { usedMebibytes: 460, atOnce: 1 });
});

test('the status shows a paused transfer until the leader gives its replica to another node, as an error unless it only balances', async () => {
  const shards = [
    { replicas: ['a', 'b'], inSync: ['a', 'c'] },
    { replicas: ['a', 'b'], inSync: ['a'] },
  ];
  const [clock, registry] = [new VirtualClock(), new Registry()];
  const guard = new TransferGuard({
    view: { self: 'b', table: { shards } } as never,
    hosted: { damage: { stores: [] } } as never,
    memory: { limitBytes: 512 * mebibyte, usedBytes: 450 * mebibyte },
    layout: { workers: 1 },
    clock,
    registry,
  });
  const codes = () =>
    Problems.of(registry)
      .list()
      .map(({ code, severity }) => `${severity} ${code}`);
  for (const shard of [0, 1]) assert.equal(await guard.admits(shard, 'starting'), false);
  assert.deepEqual(codes(), ['error replicas_refused']);
  shards[1] = { replicas: ['a', 'c'], inSync: ['a'] };
  assert.deepEqual(codes(), ['note replicas_refused']);
  shards[0] = { replicas: ['a', 'c'], inSync: ['a', 'c'] };
  assert.deepEqual(codes(), []);
});
