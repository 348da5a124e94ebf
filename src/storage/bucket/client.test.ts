import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Clock, Registry, seededRandom, silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import type { Bucket } from '../objects/index.ts';
import { BucketClient } from './client.ts';

/** After requests of two seconds, on a thread whose timers fire that late. */
async function latencyMs(lateMs: number): Promise<number> {
  const time = new VirtualClock();
  const clock: Clock = {
    nowMs: () => time.nowMs(),
    monotonicMs: () => time.monotonicMs(),
    after: (ms, run) => time.after(ms + lateMs, run),
  };
  const bucket = {
    get: (_: string) => new Promise((resolve) => time.after(2000, () => resolve(undefined))),
  } as Bucket;
  const deps = { clock, random: seededRandom(1), log: silentLogger, registry: new Registry() };
  const client = new BucketClient('s3://test', async () => bucket, deps);
  const responses = Promise.all(Array.from({ length: 20 }, () => client.get('key')));
  await nextTurn();
  time.advance(2000);
  await responses;
  assert.equal(time.pending, 0);
  return client.latency.meanMs;
}

test("a busy thread's delays do not count as the bucket's latency", async () => {
  assert.ok((await latencyMs(0)) > 1900);
  assert.ok((await latencyMs(400)) < 250);
});
