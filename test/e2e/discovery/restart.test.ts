/** A single node has no peer that knows its targets, so after a restart it has only its discovery. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { query } from '../../harness/api.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { serveProvider } from './provider.ts';

test('after a restart, a target goes stale only once discovery has answered without it', async (context) => {
  const { host } = new URL(await serveProvider(context, () => ({})));
  let pods: string[] | undefined = ['goes', 'stays'];
  let failures = 0;
  const url = await serveProvider(context, (_, response) => {
    if (pods !== undefined) return pods.map((pod) => ({ targets: [host], labels: { pod } }));
    failures++;
    return void response.writeHead(500).end();
  });
  const config = join(testDirectory(context), 'prometheus.yml');
  const job = { job_name: 'pods', scrape_interval: '1s', http_sd_configs: [{ url, refresh_interval: '1s' }] };
  writeFileSync(config, JSON.stringify({ scrape_configs: [job] }));
  const [node] = await startCluster(context, 1, config);
  assert.ok(node);
  const podsOf = async (expr: string) =>
    (await query(node.url, expr)).data?.result
      .map(({ metric }) => metric['pod'])
      .sort()
      .join();
  await node.waitFor('scrapes', async () => (await podsOf('count_over_time(up[5m]) > 2')) === 'goes,stays');

  await node.stop();
  pods = undefined;
  await node.restart();
  failures = 0;
  await node.waitFor('several intervals without a result', () => failures >= 5);
  const outage = `up @ ${Date.now() / 1000}`;
  assert.equal(await podsOf(outage), 'goes,stays');

  pods = ['stays'];
  await node.waitFor('only the removed target is stale', async () => (await podsOf(outage)) === 'stays');
});
