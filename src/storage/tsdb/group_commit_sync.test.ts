import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import type { KeyOperation } from './engine.ts';
import { type FsyncPolicy, GroupCommit } from './group_commit.ts';

/** `done` has the engine's work so far: the values of each write, with `!` if it was synced. */
function open(fsync: FsyncPolicy) {
  const [clock, log] = [new VirtualClock(0), [] as string[]];
  const engine = {
    isFailing: false,
    beforeSync: () => (): void => undefined,
    reopen: async () => undefined,
    clear: async () => void log.push('clear'),
    async write(operations: readonly KeyOperation[], sync: boolean) {
      if (engine.isFailing) throw new Error('EIO');
      const values = operations.map(({ key }) => (key.length === 1 ? key[0] : ''));
      // A real engine does not sync for an empty batch.
      if (operations.length > 0) log.push(values.join('') + (sync ? '!' : ''));
    },
  };
  const metric = { inc: () => undefined, dec: () => undefined, observe: () => undefined };
  const metrics = { commitSeconds: metric, failedWrites: metric, failingStores: metric };
  const commit = new GroupCommit({ engine, path: '', fsync, clock, log: silentLogger, metrics } as never);
  const done = async (afterMs = 0): Promise<string[]> => {
    clock.advance(afterMs);
    await turn();
    return log.splice(0);
  };
  return { commit, engine, done };
}

const put = (key: number): KeyOperation[] => [
  { type: 'put', key: Uint8Array.of(key), value: new Uint8Array(1) },
];
const range = { from: Uint8Array.of(0), to: Uint8Array.of(9) };

test('the last write is synced after a second although no other follows, and at a close', async () => {
  const { commit, done } = open('interval');
  await commit.write(put(1));
  assert.deepEqual([await done(999), await done(1), await done(5_000)], [['1'], ['!'], []]);
  for (const key of [2, 3]) await commit.write(put(key));
  await commit.close();
  assert.deepEqual(await done(), ['2!', '3', '!']);
  await assert.rejects(commit.write(put(4)), /closed/);
});

test('a write that asks for a sync gets it under any policy, also among others', async () => {
  const { commit, done } = open('os');
  await Promise.all([commit.write(put(1)), commit.write(put(2), { sync: true })]);
  await commit.write(put(3));
  await commit.syncFromNowOn();
  await commit.write(put(4));
  assert.deepEqual(await done(), ['12!', '3', '!', '4!']);
});

test('a cleared range keeps its place among the writes', async () => {
  const { commit, done } = open('always');
  await Promise.all([commit.write(put(1)), commit.clear(range), commit.write(put(2))]);
  assert.deepEqual(await done(), ['1!', 'clear', '!', '2!']);
});

test('after a failure, exactly the unsynced and the kept writes are repeated, also at a close', async () => {
  for (const closes of [false, true]) {
    const { commit, engine, done } = open('interval');
    await commit.write(put(1));
    await commit.write(put(2), { sync: true });
    await commit.write(put(3));
    const onFlushSynced = engine.beforeSync();
    await commit.write(put(4));
    onFlushSynced();
    await done();
    engine.isFailing = true;
    await assert.rejects(commit.write(put(5)), /EIO/);
    await assert.rejects(commit.write(put(6)), /EIO/);
    await assert.rejects(commit.write(put(7), { isKept: true }), /EIO/);
    await assert.rejects(commit.clear(range), /EIO/);
    engine.isFailing = false;
    if (closes) await commit.close();
    assert.deepEqual(await done(1_000), ['457!', 'clear', '!']);
  }
});
