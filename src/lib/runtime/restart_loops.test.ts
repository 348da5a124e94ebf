import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Problems, Registry, silentLogger } from '../base/index.ts';
import type { Supervision } from './supervision.ts';
import { ActorSystem } from './system.ts';
import { DeterministicScheduler } from './testing/deterministic_scheduler.ts';

function world(supervision: Supervision = {}) {
  const scheduler = new DeterministicScheduler(1);
  const { clock, random } = scheduler;
  const registry = new Registry();
  const system = new ActorSystem({ clock, random, scheduler, registry, log: silentLogger, name: 'worker-1' });
  const receive = (): void => {
    throw new Error('boom');
  };
  const spawn = () => system.spawn<null>({ kind: 'failing', create: () => ({ receive }), supervision }, 'a');
  const actor = spawn();
  const fail = async (times: number, intervalMs: number): Promise<void> => {
    for (let i = 0; i < times; i++) {
      actor.tell(null);
      await scheduler.runFor(intervalMs);
    }
  };
  return { scheduler, spawn, fail, problems: () => Problems.of(registry).list() };
}

for (const intervalMs of [5_000, 300_000]) {
  test(`an actor that fails every ${intervalMs / 1000} s is an error until it has stopped failing`, async () => {
    const { scheduler, fail, problems } = world({ restartsMax: 1_000, backoffMinMs: 0 });
    await fail(2, intervalMs);
    assert.deepEqual(problems(), []);
    for (let i = 0; i < 20; i++) {
      await fail(1, intervalMs);
      const message = 'The actor /a in the thread worker-1 keeps restarting: boom';
      assert.deepEqual(problems(), [{ code: 'restart_loop', severity: 'error', message }]);
    }
    await scheduler.runFor(Math.max(60_000, intervalMs));
    assert.deepEqual(problems(), []);
  });
}

test('failures that are far apart are no loop', async () => {
  const { fail, problems } = world();
  await fail(3, 3_600_000);
  await fail(1, 1_000);
  assert.deepEqual(problems(), []);
});

test('an actor that has used up its restarts is an error until it is started again', async () => {
  const { scheduler, spawn, fail, problems } = world({ restartsMax: 1 });
  await fail(2, 1_000);
  await scheduler.runFor(86_400_000);
  assert.deepEqual(
    problems().map(({ message }) => message),
    ['The actor /a in the thread worker-1 has failed and is not restarted: boom'],
  );
  spawn();
  assert.deepEqual(problems(), []);
});
