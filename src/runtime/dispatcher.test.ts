import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from 'prom-client';
import { seededRandom, silentLogger, systemClock } from '../base/index.ts';
import { ActorSystem } from './system.ts';

test('thousands of ready actors of one kind take turns with the others', async (context) => {
  const deps = { clock: systemClock, random: seededRandom(1), log: silentLogger, registry: new Registry() };
  const system = new ActorSystem({ ...deps, name: 'test' });
  context.after(() => system.shutdown(10_000));
  const order: string[] = [];
  const done = Promise.withResolvers<void>();
  const spawn = (kind: string, count: number, isNumerous: boolean): void => {
    const receive = (): void => {
      if (order.push(kind) === 5_003) done.resolve();
    };
    for (let i = 0; i < count; i++)
      system.spawn<'go'>({ kind, isNumerous, create: () => ({ receive }) }, `${kind}-${i}`).tell('go');
  };
  spawn('target', 5_000, true);
  spawn('shard', 3, false);
  await done.promise;
  assert.deepEqual(order.slice(0, 6), ['target', 'shard', 'target', 'shard', 'target', 'shard']);
});
