import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { TransferClient } from './client.ts';
import type { ClusterApi } from './cluster_api.ts';
import { encodeMessage } from './protocol.ts';

test('the wait for held samples ends with a warning after 150 s, also if the cluster responds slowly', async () => {
  const clock = new VirtualClock();
  const call = async () => {
    clock.advance(10_000);
    return encodeMessage({ shards: 1, ranges: [], heldSinceMs: 0 });
  };
  const client = await TransferClient.open({ clock, call } as unknown as ClusterApi);
  const startMs = clock.nowMs();
  const said: string[] = [];
  const waited = client.awaitHeld(startMs, (message) => said.push(message));
  do await setImmediate();
  while (clock.runNext());
  await waited;
  assert.equal(clock.nowMs() - startMs, 154_000);
  assert.match(said.join('\n'), /^Waiting .*\n.* are left out$/);
});
