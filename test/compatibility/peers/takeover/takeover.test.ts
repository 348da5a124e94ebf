/** A cluster takes over from the real Prometheus, and the real Alertmanager pages what it would have paged without that. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { query } from '../../../harness/api.ts';
import { skipWithoutPeers } from '../programs.ts';
import { alertsOf, isInSync, Switch } from './switch.ts';

test('two nodes take over from a Prometheus, and a third inherits its directory', {
  skip: skipWithoutPeers,
}, async (context) => {
  const change = await Switch.prepare(context);
  const { world } = change;
  await change.startNodes(2);
  const { node } = change;

  await node.waitFor('warns of the missing history', async () => {
    const { warnings = [] } = await query(node.url, 'jobs_total[1h]');
    return /history is not imported/.test(warnings.join());
  });
  assert.equal((await node.view()).takeover?.phase, 'importing');
  assert.equal(await isInSync(node), false);
  assert.deepEqual(await alertsOf(node), {});
  assert.deepEqual([...world.writers], ['Prometheus']);

  world.isReadable = true;
  await change.inSync();
  await change.hasSameAlerts();
  await Promise.all([change.checkHistory(), change.checkPushes()]);

  // The last samples before the stop are then in Prometheus' files only.
  world.isReadable = false;
  const count = world.acknowledged.length;
  await node.waitFor('the sender goes on', () => world.acknowledged.length > count + 4);
  const stoppedMs = Date.now();
  world.route = () => node.url;
  await change.replace(0);
  await change.checkPages();
  await change.checkPushes();
  await change.checkSeam(stoppedMs);
  await change.checkStatus();
  assert.equal(world.writers.size, 2);
});
