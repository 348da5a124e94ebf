import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay } from '../../lib/base/index.ts';
import { DeterministicScheduler } from '../../lib/runtime/testing/index.ts';
import { WriteRounds } from './write_rounds.ts';

/** Storing takes 4 ms. It hangs for the write named `hung`, and fails for the one named `bad`. */
function world() {
  const scheduler = new DeterministicScheduler(1);
  const { clock } = scheduler;
  const stored: string[] = [];
  const rounds = new WriteRounds<string, string>(clock, {
    run: async (writes) => {
      stored.push(`${clock.monotonicMs()}: ${writes.join(' ')}`);
      await delay(clock, writes.includes('hung') ? 9_000 : 4);
      if (writes.includes('bad')) throw new Error('the disk is full');
      return writes;
    },
    sizeMax: 16_384,
  });
  const send = async (name: string, { fromMs = 0, times = 1, shards = [0], samples = 1 } = {}) => {
    if (fromMs > 0) await delay(clock, fromMs);
    for (let i = 0; i < times; i++)
      for (const outcome of await Promise.all(shards.map((shard) => rounds.add(shard, name, samples))))
        assert.equal(outcome, name);
  };
  const run = async (...senders: Promise<void>[]) => {
    await Promise.all([scheduler.runFor(10_000), ...senders]);
    assert.equal(clock.pending, 0);
    return stored;
  };
  return { send, run };
}

test('a lone sender never waits, however many shards it writes to', async () => {
  const { send, run } = world();
  assert.deepEqual(await run(send('a', { times: 2, shards: [0, 1] })), ['0: a', '0: a', '4: a', '4: a']);
});

test('what arrives during a round shares the next one, and a sender that has left is not waited for', async () => {
  const { send, run } = world();
  const stored = await run(send('a', { times: 3 }), send('b', { fromMs: 1 }), send('c', { fromMs: 2 }));
  assert.deepEqual(stored, ['0: a', '4: b c a', '8: a']);
});

test('a round that hangs holds up one other round, for 30 ms', async () => {
  const { send, run } = world();
  const stored = await run(send('hung'), send('a', { fromMs: 1, times: 3, shards: [1] }));
  assert.deepEqual(stored, ['0: hung', '30: a', '34: a', '38: a']);
});

test('a large write begins its round at once, behind the writes that wait', async () => {
  const { send, run } = world();
  const stored = await run(send('a'), send('b', { fromMs: 1 }), send('c', { fromMs: 2, samples: 20_000 }));
  assert.deepEqual(stored, ['0: a', '2: b c']);
});

test("a failure reaches all writes of its shard's round, and no other shard", async () => {
  const { send, run } = world();
  await run(
    assert.rejects(send('bad'), /full/),
    assert.rejects(send('a'), /full/),
    send('b', { shards: [1] }),
  );
});
