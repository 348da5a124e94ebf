/** A target that is far larger than the others, on three real nodes without placement_labels. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';

const series = 60_000;

test('a large target is spread, results stay exact, and the rule outlasts a restart until the policy ends it', async (context) => {
  const body = Array.from(
    { length: series },
    (_, i) => `requests{code="${i % 3}",path="/${Math.floor(i / 3)}"} 2\n`,
  ).join('');
  const server = createServer((_, response) =>
    response.setHeader('content-type', 'text/plain').end(body),
  ).listen(0, '127.0.0.1');
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const targets = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const work = testDirectory(context);
  const [config, policy] = [join(work, 'prometheus.yml'), join(work, 'policy.yml')];
  writeFileSync(
    config,
    JSON.stringify({
      scrape_configs: [{ job_name: 'gateway', scrape_interval: '10s', static_configs: [{ targets }] }],
    }),
  );
  writeFileSync(policy, '{}');
  let nodes = await startCluster(context, 3, config, [
    `--policy.file=${policy}`,
    '--web.enable-lifecycle',
    '--cluster.shards=24',
  ]);
  const url = nodes[0]?.url ?? '';
  const api = async (path: string) => JSON.parse(await (await fetch(`${url}/api/v1/${path}`)).text()).data;
  // Across the change this reads every series raw, which can outlast the short timeout of the usual client.
  const sum = async () => Number((await api('query?query=sum(requests)'))?.result[0]?.value[1]);
  const rules = async () =>
    (await api('cluster')).placement
      .map(({ job, labels, settled }: Record<string, unknown>) => `${job} [${labels}] ${settled}`)
      .join();

  await until('the target is scraped', async () => (await sum()) === 2 * series || undefined);
  const sums = new Set<number>();
  await until('every node has a part of the series', async () => {
    sums.add(await sum());
    const usage: { series: number }[] = await api('status/nodes');
    return (usage.length === 3 && usage.every((node) => node.series > series / 2)) || undefined;
  });
  assert.deepEqual([...sums.add(await sum())], [2 * series]);
  assert.equal(await rules(), 'gateway [path] true');

  const { mixedUntil } = (await api('cluster')).placement[0];
  await Promise.all(nodes.map((node) => node.kill()));
  nodes = await Promise.all(nodes.map((node) => node.restart()));
  await until('the result is whole again', async () => (await sum()) === 2 * series || undefined);
  assert.deepEqual((await api('cluster')).placement, [
    { job: 'gateway', labels: ['path'], settled: true, mixedUntil },
  ]);

  writeFileSync(policy, 'spread_large_targets: false');
  for (const node of nodes) await fetch(`${node.url}/-/reload`, { method: 'POST' });
  await until('the rule is removed', async () => (await rules()) === 'gateway [] true' || undefined);
  assert.equal(await sum(), 2 * series);
});
