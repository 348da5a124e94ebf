/** Discovery in a cluster of three processes. */
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { api } from '../../compatibility/peers/compare.ts';
import { targetsPage } from '../../compatibility/peers/targets.ts';
import type { TestNode } from '../../harness/node.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { PodApi } from './pod_api.ts';
import { serveProvider } from './provider.ts';

function hasSeries({ url }: TestNode, query: string, count: number): Promise<unknown> {
  return until(`${count} series for ${query}`, async () => {
    const { result } = (await api(url, 'query', { query })).data as { result: unknown[] };
    return result.length === count || undefined;
  });
}

test('jobs share a watch that fails over, and each node scrapes the containers of its own socket', async (context) => {
  const exporter = await serveProvider(
    context,
    (_, response) => void response.setHeader('content-type', 'text/plain').end('value 1\n'),
  );
  const port = Number(new URL(exporter).port);
  const pods = new PodApi();
  for (let i = 0; i < 600; i++) pods.put(`idle-${i}`, port);
  let isDown = false;
  const server = await serveProvider(context, (request, response) =>
    isDown ? void response.writeHead(500).end() : pods.handle(request, response),
  );
  const directory = testDirectory(context);
  for (const id of ['node-1', 'node-2', 'node-3']) {
    mkdirSync(join(directory, id));
    const containers = ['a', 'b', 'c'].map((name) => ({
      Id: id + name,
      Names: [name],
      NetworkSettings: { Networks: { bridge: { IPAddress: '127.0.0.1' } } },
    }));
    await serveProvider(context, ({ path }) => (path === '/networks' ? [] : containers), {
      socket: join(directory, id, 'test.sock'),
    });
  }
  const podJob = (name: string, attachJob: boolean): object => ({
    job_name: name,
    kubernetes_sd_configs: [{ role: 'pod', api_server: server, attach_metadata: { job: attachJob } }],
    relabel_configs: [{ source_labels: ['__meta_kubernetes_pod_name'], regex: 'new', action: 'keep' }],
  });
  const dockerJob = {
    job_name: 'docker',
    docker_sd_configs: [{ host: 'unix://test.sock', port }],
    relabel_configs: [{ source_labels: ['__meta_docker_container_id'], target_label: 'instance' }],
  };
  const config = join(directory, 'prometheus.yml');
  writeFileSync(
    config,
    JSON.stringify({
      global: { scrape_interval: '2s' },
      scrape_configs: [podJob('a', false), podJob('b', true), dockerJob],
    }),
  );
  // Each node starts in the directory named by its --node.id, where the relative path leads to its own socket.
  const nodes = await startCluster(
    context,
    3,
    config,
    [],
    ['sh', '-c', `cd "${directory}/\${3#*=}" && exec "$0" "$@"`],
  );
  const dropped = async ({ url }: TestNode): Promise<number> => (await targetsPage(url)).dropped.length;
  for (const node of nodes) {
    await hasSeries(node, `value{torchring_host="${hostname()}"}`, 9);
    await until('all pods', async () => (await dropped(node)) === 1200 || undefined);
  }
  await until('a single watch', async () => pods.watches.size === 1 || undefined);
  pods.put('idle-0', port, { changed: 'yes' });
  const owner = await until('the discovering node', async () => {
    const pages = await Promise.all(nodes.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()));
    return nodes[pages.findIndex((page) => /kubernetes_events_total\{.*"update"/.test(page))];
  });

  isDown = true;
  await owner.kill();
  const survivor = nodes.find((node) => node !== owner);
  assert.ok(survivor);
  await until(
    'the problem',
    async () => JSON.stringify(await api(survivor.url, 'cluster')).includes('discovery_failed') || undefined,
  );
  assert.equal(await dropped(survivor), 1200);
  pods.put('new', port);
  isDown = false;
  await hasSeries(survivor, 'value{job=~"a|b"}', 2);
});
