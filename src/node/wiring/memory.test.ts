import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Problems, Registry, silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import type { ClusterContext } from './context.ts';
import { wireMemory } from './memory.ts';

test('the status shows memory_pressure for as long as the owners are told to ration new series', async () => {
  const [clock, registry] = [new VirtualClock(), new Registry()];
  const memory = { limitBytes: 1_000, capBytes: 1_000, usedBytes: 850 };
  let announced = { isMemoryLow: false };
  const announce = (meta: typeof announced) => {
    announced = meta;
  };
  wireMemory({
    memory,
    cluster: { members: { announce } },
    workers: { layout: { workers: 1 } },
    clock,
    log: silentLogger,
    registry,
    onStop: () => undefined,
  } as unknown as ClusterContext);
  async function after(seconds: number) {
    for (let i = 0; i < 2 * seconds; i++) {
      clock.advance(500);
      await setImmediate();
    }
    const problems = Problems.of(registry).list();
    return [announced.isMemoryLow, problems.map(({ code }) => code)];
  }
  assert.deepEqual(await after(1), [true, ['memory_pressure']]);
  // A garbage collection.
  memory.usedBytes = 760;
  assert.deepEqual(await after(8), [true, ['memory_pressure']]);
  assert.deepEqual(await after(3), [false, []]);
  memory.usedBytes = 850;
  assert.deepEqual(await after(1), [true, ['memory_pressure']]);
  // The cause is gone.
  memory.usedBytes = 680;
  assert.deepEqual(await after(1), [false, []]);
});
