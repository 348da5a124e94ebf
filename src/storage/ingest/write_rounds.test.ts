import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay } from '../../lib/base/index.ts';
import { DeterministicScheduler } from '../../lib/runtime/testing/index.ts';
import { WriteRounds } from './write_rounds.ts';

/** Storing takes `storeMs`, and fails for the write named `bad`. */
function world(storeMs: number) {
  const scheduler = new DeterministicScheduler(1);
  const { clock } = scheduler;
  const stored: string[] = [];
  const rounds = new WriteRounds<{ request: { name: string } }, string>(clock, async (parts) => {
    const writes = parts.map(({ request }) => request.name);
    stored.push(`${clock.monotonicMs()}: ${writes.join(' ')}`);
    await delay(clock, storeMs);
    if (writes.includes('bad')) throw new Error('the disk is full');
    return writes;
  });
  const send = async (name: string, { fromMs = 0, times = 1, shards = [0], samples = 1 } = {}) => {
    if (fromMs > 0) await delay(clock, fromMs);
    for (let i = 0; i < times; i++) {
      const part = { request: { name } };
      const outcomes = await Promise.all(shards.map((shard) => rounds.add(shard, part, samples)));
      assert.deepEqual(
        outcomes,
        shards.map(() => name),
      );
    }
  };
  const run = async (...senders: Promise<void>[]) => {
    await Promise.all([scheduler.runFor(10_000), ...senders]);
    assert.equal(clock.pending, 0);
    return stored;
  };
  return { send, run };
}

test('a lone sender never waits, however many shards it writes to', async () => {
  const { send, run } = world(4);
  assert.deepEqual(await run(send('a', { times: 2, shards: [0, 1] })), ['0: a', '0: a', '4: a', '4: a']);
});

test('requests for different shards share rounds too', async () => {
  const { send, run } = world(4);
  const stored = await run(send('a', { times: 4 }), send('b', { fromMs: 5, times: 2, shards: [1] }));
  assert.deepEqual(stored, ['0: a', '4: a', '8: b', '8: a', '12: b', '12: a']);
});

test('senders that overlap come to share rounds, which begin when all are there', async () => {
  const { send, run } = world(4);
  const stored = await run(
    send('a', { times: 4 }),
    send('b', { fromMs: 5, times: 2 }),
    send('c', { fromMs: 6, times: 2 }),
  );
  assert.deepEqual(stored, ['0: a', '4: a', '8: b c a', '12: b c a']);
});

test('a sender that has left is waited for once, for three rounds or 20 ms', async () => {
  for (const [storeMs, expected] of [
    [4, ['0: a b', '16: a', '20: a']],
    [1000, ['0: a b', '1020: a', '2020: a']],
  ] as const) {
    const { send, run } = world(storeMs);
    assert.deepEqual(await run(send('a', { times: 3 }), send('b')), expected);
  }
});

test('a large write ends the wait', async () => {
  const { send, run } = world(4);
  const stored = await run(
    send('a', { times: 2 }),
    send('b'),
    send('c', { fromMs: 6, shards: [1], samples: 20_000 }),
  );
  assert.deepEqual(stored, ['0: a b', '6: a', '6: c']);
});

test("a failure reaches all writes of its shard's round, and no other shard", async () => {
  const { send, run } = world(4);
  await run(
    assert.rejects(send('bad'), /full/),
    assert.rejects(send('a'), /full/),
    send('b', { shards: [1] }),
  );
});
