import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay } from '../../lib/base/index.ts';
import { DeterministicScheduler } from '../../lib/runtime/testing/index.ts';
import { BalancingTurns } from './balancing_turns.ts';

/** Each shard's sender asks until it has the turn, and sends a message every second. Returns when each has started. */
async function startsOf(cpuShare: number, transfers: readonly { seconds: number; ends: boolean }[]) {
  const scheduler = new DeterministicScheduler(1, 0);
  const { clock } = scheduler;
  const turns = new BalancingTurns({ clock, cpuShareOf: () => cpuShare });
  const [startMs, starts] = [clock.monotonicMs(), [] as number[]];
  for (const [shard, { seconds, ends }] of transfers.entries())
    void (async () => {
      while (!(await turns.take(shard)));
      starts.push((clock.monotonicMs() - startMs) / 1000);
      for (let second = 1; second <= seconds; second++) {
        await delay(clock, 1_000);
        turns.note(shard, ends && second === seconds);
      }
    })();
  await scheduler.runFor(200_000);
  return starts;
}

const three = (seconds: number) => Array(3).fill({ seconds, ends: true });

test('on an idle cluster, each transfer starts when the one before has ended, however long that takes', async () => {
  assert.deepEqual(await startsOf(0, three(9)), [0, 9, 18]);
});

test('the pause after a transfer grows with the CPU use, up to 19 times its length or 30 s', async () => {
  assert.deepEqual(await startsOf(0.35, three(1)), [0, 2, 4]);
  assert.deepEqual(await startsOf(1, three(1)), [0, 20, 40]);
  assert.deepEqual(await startsOf(1, three(9)), [0, 39, 78]);
});

test('a sender that falls silent loses the turn after 5 s', async () => {
  assert.deepEqual(await startsOf(0, [{ seconds: 2, ends: false }, ...three(1)]), [0, 7, 8, 9]);
});
