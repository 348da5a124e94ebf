import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry, seededRandom, silentLogger } from '../../../lib/base/index.ts';
import { DeterministicScheduler } from '../../../lib/runtime/testing/index.ts';
import { Scrubber } from './scrubber.ts';

test('a refill also covers the shards that a worker gets afterwards', async () => {
  const scheduler = new DeterministicScheduler(1);
  const owned = new Set<number>();
  const compared: number[] = [];
  const entry = { replicas: ['a', 'b'], inSync: ['a', 'b'], holders: [] };
  const store = { shards: [0, 1], integrity: { suspects: new Set() }, directory: { check: () => undefined } };
  const scrubber = new Scrubber({
    view: { hasQuorum: true, table: { shards: [entry, entry] }, owns: (shard: number) => owned.has(shard) },
    hosted: {
      hosted: [0, 1],
      damage: { stores: [store] },
      unevenRetention: [{ nodeId: 'a', refillMark: '1' }],
    },
    antiEntropy: {
      reconciliation: (shard: number) => {
        compared.push(shard);
        return { shard, confirmed: new Map(), attempt: () => 'equal' };
      },
    },
    clock: scheduler.clock,
    random: seededRandom(1),
    log: silentLogger,
    registry: new Registry(),
    signal: new AbortController().signal,
  } as never);
  const run = async () => {
    for (let i = 0; i < 20; i++) {
      await scrubber.tick();
      await scheduler.runFor(10_000);
    }
  };
  await run();
  assert.equal(scrubber.status().state, 'done');
  owned.add(1);
  await run();
  assert.deepEqual(compared, [1]);
});
