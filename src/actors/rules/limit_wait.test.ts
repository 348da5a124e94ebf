import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import type { IngestOutcome } from '../../storage/ingest/index.ts';
import { LimitWait } from './limit_wait.ts';

test("a rule's results wait for a limit to be divided, but a group waits in vain only once", async () => {
  const clock = new VirtualClock();
  const wait = new LimitWait(clock);
  const write = async (dividedAfterMs: number) => {
    const startMs = clock.monotonicMs();
    const elapsedMs = () => clock.monotonicMs() - startMs;
    const ingest = async () => (elapsedMs() < dividedAfterMs ? { isDeferred: true } : {}) as IngestOutcome;
    const result = wait.write(ingest).then(({ isDeferred }) => [isDeferred !== true, elapsedMs()]);
    for (let i = 0; i < 20; i++) {
      await new Promise(setImmediate);
      clock.advance(1_000);
    }
    return result;
  };
  assert.deepEqual(await write(0), [true, 0]);
  assert.deepEqual(await write(3_000), [true, 3_000]);
  assert.deepEqual(await write(Infinity), [false, 10_000]);
  assert.deepEqual(await write(Infinity), [false, 0]);
  clock.advance(300_000);
  assert.deepEqual(await write(2_000), [true, 2_000]);
});
