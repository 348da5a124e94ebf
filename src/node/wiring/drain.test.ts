import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { deadlineError, linkLostError } from '../../lib/runtime/index.ts';
import type { ClusterContext } from './context.ts';
import { drainScrapes } from './drain.ts';

type Reply = 'stored' | 'storing' | 'busy' | 'crashed';

/** How long a node waits whose worker gives these replies, and then repeats the last one. */
async function waitedMs(replies: Reply[], others: readonly object[] = []): Promise<number> {
  const clock = new VirtualClock();
  const ask = async (deadlineMs: number): Promise<boolean> => {
    const reply = replies.length > 1 ? replies.shift() : replies[0];
    if (reply === 'crashed') throw linkLostError('worker');
    if (reply === 'stored') return true;
    clock.advance(reply === 'busy' ? deadlineMs : Math.min(3_000, deadlineMs));
    if (reply === 'busy') throw deadlineError('worker', deadlineMs);
    return false;
  };
  await drainScrapes({
    clock,
    cluster: { nodeId: 'a', members: { all: () => others } },
    workers: { each: (_call: unknown, _request: unknown, deadlineMs: number) => [ask(deadlineMs)] },
  } as unknown as ClusterContext);
  return clock.monotonicMs();
}

test('a stop waits for a worker that is storing or too busy to reply, for 18 s at most', async () => {
  assert.equal(await waitedMs(['stored']), 0);
  assert.equal(await waitedMs(['storing', 'busy', 'storing', 'stored']), 13_000);
  assert.equal(await waitedMs(['storing']), 18_000);
  assert.equal(await waitedMs(['busy']), 18_000);
  assert.equal(await waitedMs(['crashed', 'storing']), 0);
});

test('a stop does not wait for a failover once the whole cluster is ending', async () => {
  const left = { state: 'left', meta: { id: 'b' } };
  const third = (isStopping: boolean) => ({ state: 'alive', meta: { id: 'c', isStopping } });
  assert.equal(await waitedMs(['storing'], [left, third(true)]), 3_000);
  assert.equal(await waitedMs(['storing'], [left, third(false)]), 18_000);
  assert.equal(await waitedMs(['storing'], [third(true)]), 18_000);
});
