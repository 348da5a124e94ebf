/** Three processes restart in turn while their discovery servers fail. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { query, targets } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { PodApi } from './pod_api.ts';
import { serveProvider } from './provider.ts';

const monitor = {
  metadata: { name: 'pods', namespace: 'default' },
  spec: {
    selector: {},
    podMetricsEndpoints: [
      {
        port: 'metrics',
        relabelings: [{ sourceLabels: ['__meta_kubernetes_pod_name'], targetLabel: 'instance' }],
      },
    ],
  },
};

async function allScrapedSince({ url }: TestNode, sinceMs: number): Promise<void> {
  await until('42 active targets', async () => (await targets(url)).length === 42 || undefined);
  await until('a scrape of each', async () => {
    const { data } = await query(url, `timestamp(value) > ${sinceMs / 1000}`);
    return data.result.length === 42 || undefined;
  });
}

test('a node that starts takes http_sd targets and operator resources from its peers', async (context) => {
  const exporter = await serveProvider(
    context,
    (_, response) => void response.setHeader('content-type', 'text/plain').end('value 1\n'),
  );
  const { host, port } = new URL(exporter);
  const pods = new PodApi();
  for (let i = 0; i < 12; i++) pods.put(`pod-${i}`, Number(port));
  const listed = Array.from({ length: 30 }, (_, i) => ({
    targets: [host],
    labels: { instance: `host-${i}` },
  }));
  let isDown = false;
  const server = await serveProvider(context, (request, response) => {
    if (isDown) return void response.writeHead(500).end();
    if (request.path === '/targets') return listed;
    if (request.path.endsWith('/pods')) return pods.handle(request, response);
    if (request.query.has('watch')) return void response.writeHead(200).flushHeaders();
    return { metadata: {}, items: request.path.endsWith('/podmonitors') ? [monitor] : [] };
  });
  const directory = testDirectory(context);
  const write = (name: string, content: object): string => {
    writeFileSync(join(directory, name), JSON.stringify(content));
    return join(directory, name);
  };
  const config = write('prometheus.yml', {
    global: { scrape_interval: '2s' },
    scrape_configs: [{ job_name: 'http', http_sd_configs: [{ url: `${server}/targets` }] }],
  });
  const kubeconfig = write('kubeconfig', {
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test' } }],
    clusters: [{ name: 'test', cluster: { server } }],
  });
  const nodes = await startCluster(context, 3, config, [
    '--operator.enable',
    `--kubernetes.kubeconfig=${kubeconfig}`,
    '--cluster.shards=16',
    '--workers=1',
  ]);
  await allScrapedSince(nodes[0] as TestNode, 0);

  isDown = true;
  let last = nodes[0] as TestNode;
  for (const node of nodes) {
    await node.stop();
    last = await node.restart();
    await until('the node is in sync', async () => (await fetch(`${last.url}/-/in-sync`)).ok || undefined);
  }
  await allScrapedSince(last, Date.now());
});
