import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay } from '../../lib/base/index.ts';
import { testWorld } from '../../lib/runtime/testing/index.ts';
import { raceToConnect } from './connect_race.ts';

/** Each node connects after the given time, whatever its timeout: a peer's reply can arrive late. */
async function race(connectMs: Record<string, number>) {
  const { scheduler } = testWorld();
  const senders: unknown[] = [];
  const outcome = raceToConnect(
    {
      attempts: Object.keys(connectMs)
        .map((node) => ({ node, headStartMs: 250 }))
        .values(),
      timeoutMs: 10_000,
      start: async (node, { onConnect }) => {
        await delay(scheduler.clock, connectMs[String(node)] ?? 0);
        onConnect?.(undefined);
        senders.push(node);
      },
    },
    scheduler.clock,
  );
  await scheduler.runFor(30_000);
  return { winner: (await outcome)?.node, senders };
}

test('only the node that connects first sends its request', async () => {
  assert.deepEqual(await race({ a: 3_000, b: 500, c: 1_000 }), { winner: 'b', senders: ['b'] });
});

test('a node that connects after the scrape has timed out sends no request', async () => {
  assert.deepEqual(await race({ a: 11_000, b: 12_000 }), { winner: undefined, senders: [] });
});
