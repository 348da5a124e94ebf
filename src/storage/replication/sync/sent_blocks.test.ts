import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay, seededRandom } from '../../../lib/base/index.ts';
import { DeterministicScheduler } from '../../../lib/runtime/testing/index.ts';
import { oneSeries, openSet } from '../../tsdb/block/testing/fixtures.ts';
import { type BlockCopy, filePieceBytes } from '../../tsdb/index.ts';
import { MemoryDisk } from '../../tsdb/testing/memory_engine.ts';
import { encodeStatuses, type FrameStatus } from '../frames.ts';
import { sendBlock } from './sent_blocks.ts';

/** Resolves with the outcome, and with the number of messages in flight when each was sent. */
async function send(copy: BlockCopy, delayMs: number, statusOf = (_message: number): FrameStatus => 'ok') {
  const scheduler = new DeterministicScheduler(1, 0);
  const { clock } = scheduler;
  const counts: number[] = [];
  let inFlight = 0;
  const replicate = async (): Promise<Uint8Array[]> => {
    const message = counts.push(++inFlight);
    await delay(clock, delayMs);
    inFlight--;
    return [encodeStatuses(new Map([[0, statusOf(message)]]))];
  };
  const route = {
    node: 'b',
    shard: 0,
    epoch: 1,
    lastDeletion: 0,
    isOver: () => false,
    budget: async () => {},
  };
  const deps = { peers: { replicate }, clock, random: seededRandom(1) };
  const delivery = await scheduler.runUntilSettled(sendBlock(copy, route, deps));
  assert.equal(inFlight, 0);
  return { delivery, counts };
}

const items: BlockCopy = {
  head: new Uint8Array(),
  samples: 1,
  async *pieces() {
    for (let i = 0; i < 20; i++) yield new Uint8Array(filePieceBytes);
  },
};
const file: BlockCopy = { ...items, file: { verify: async () => {} } };

test('several pieces of a file are in flight unless the link is slow, and its end waits for all', async () => {
  const { counts } = await send(file, 10);
  assert.deepEqual([Math.max(...counts), counts.at(-1), counts.length], [8, 1, 22]);
  assert.equal(Math.max(...(await send(file, 2_000)).counts.slice(3)), 1);
  assert.equal(Math.max(...(await send(items, 10)).counts), 1);
});

test('a refused piece ends the transfer', async () => {
  const { delivery, counts } = await send(file, 10, (message) => (message > 1 ? 'noBlock' : 'ok'));
  assert.deepEqual([delivery, counts.length], ['noBlock', 3]);
});

test('after a refusal the sender checks its own file, and reports damage', async () => {
  const disk = new MemoryDisk();
  const damagedShards: number[] = [];
  const set = await openSet(disk, { onDamage: (shard) => damagedShards.push(shard) });
  await set.flush({ startMs: 0, epoch: 1, series: [oneSeries({ __name__: 'up' }, [1, 1])] });
  for await (const copy of set.copies.except(new Set())) {
    const refused = () => send(copy, 10, (message) => (message === 3 ? 'noBlock' : 'ok'));
    assert.equal((await refused()).delivery, 'noBlock');
    disk.files.flipBit(disk.files.blockNames[0] ?? '', 25);
    await assert.rejects(refused(), { code: 'window_damaged' });
  }
  assert.deepEqual(damagedShards, [set.shard]);
});
