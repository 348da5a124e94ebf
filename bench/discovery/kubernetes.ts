/**
 * One node and Prometheus follow 10,000 pods with 50 changes a second, side by side, on a stand-in API server. Every pod is
 * an active target, but is scraped only hourly, so that the figures show discovery. New pods are scraped every second.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { PodApi } from '../../test/discovery/pod_api.ts';
import { serveProvider } from '../../test/discovery/provider.ts';
import { type Cleanup, freePorts, testDirectory } from '../../test/peers/programs.ts';
import { until } from '../../test/scenario/api.ts';
import type { Figure } from '../figure.ts';
import { type PeerProcess, startProcess } from '../peers/process.ts';

const podCount = 10_000;
const changesPerSecond = 50;
const seconds = 30;
const podName = ['__meta_kubernetes_pod_name'];
const relabelConfigs = [
  { source_labels: podName, target_label: 'instance' },
  { source_labels: podName, target_label: '__metrics_path__' },
  { source_labels: podName, regex: 'new.*', target_label: '__scrape_interval__', replacement: '1s' },
];

export default async function* kubernetes(): AsyncGenerator<Figure> {
  const cleanups: (() => unknown)[] = [];
  try {
    yield* await measure({ after: (cleanup) => void cleanups.unshift(cleanup as () => unknown) });
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}

async function start(context: Cleanup, name: string, apiServer: string): Promise<PeerProcess> {
  const directory = testDirectory(context);
  const [port = 0, cluster, alertmanager] = await freePorts(3);
  const job = {
    job_name: 'pods',
    scrape_interval: '1h',
    scrape_timeout: '1s',
    params: { by: [name] },
    kubernetes_sd_configs: [{ role: 'pod', api_server: apiServer }],
    relabel_configs: relabelConfigs,
  };
  writeFileSync(join(directory, 'config.yml'), JSON.stringify({ scrape_configs: [job] }));
  const flags = [
    `--config.file=${directory}/config.yml`,
    `--storage.tsdb.path=${directory}/data`,
    `--web.listen-address=127.0.0.1:${port}`,
  ];
  const nodeFlags = [
    join(import.meta.dirname, '../../bin/torchring'),
    'node',
    '--cluster.expect=1',
    `--cluster.listen-address=127.0.0.1:${cluster}`,
    `--alertmanager.listen-address=127.0.0.1:${alertmanager}`,
  ];
  const command =
    name === 'prometheus'
      ? { program: name, flags }
      : { program: process.execPath, flags: [...nodeFlags, ...flags] };
  const server = await startProcess({
    ...command,
    port,
    readyPath: '/-/ready',
    logFile: join(directory, 'log'),
  });
  context.after(() => server.kill());
  return server;
}

async function measure(context: Cleanup): Promise<Figure[]> {
  const names = ['torchring', 'prometheus'];
  const createdMs = new Map<string, number>();
  const delaysMs = new Map<string, number>();
  const exporter = await serveProvider(context, ({ path, query }, response) => {
    const [key, sinceMs] = [query.get('by') + path, createdMs.get(path.slice(1))];
    if (sinceMs !== undefined && !delaysMs.has(key)) delaysMs.set(key, performance.now() - sinceMs);
    response.setHeader('content-type', 'text/plain').end();
  });
  const port = Number(new URL(exporter).port);
  const api = new PodApi();
  const create = (name: string): void => {
    createdMs.set(name, performance.now());
    api.put(name, port);
  };
  const allScraped = (): Promise<unknown> =>
    until('all new pods are scraped', 150_000, async () => delaysMs.size === 2 * createdMs.size || undefined);
  const apiServer = await serveProvider(context, api.handle);
  const servers = await Promise.all(
    names.map(async (name) => ({ name, server: await start(context, name, apiServer) })),
  );
  create('new-idle');
  await allScraped();
  const idle = servers.map((run) => ({ ...run, idleBytes: run.server.usage().residentBytes }));
  for (let i = 0; i < podCount; i++) api.put(`pod-${i}`, port, { app: `app-${i % 100}`, revision: '0' });
  create('new-loaded');
  await allScraped();
  const loaded = idle.map((run) => ({ ...run, cpuBefore: run.server.usage().cpuSeconds }));
  createdMs.clear();
  delaysMs.clear();
  const startedMs = performance.now();
  for (let i = 0; i < seconds * changesPerSecond; i++) {
    if (i % changesPerSecond === 0) create(`new-${i}`);
    else api.put(`pod-${i}`, port, { app: `app-${i % 100}`, revision: '1' });
    const aheadMs = startedMs + (i * 1000) / changesPerSecond - performance.now();
    if (aheadMs > 0) await sleep(aheadMs);
  }
  await allScraped();
  const [own, peer] = loaded.map(({ name, server, idleBytes, cpuBefore }) => ({
    s: server.usage().cpuSeconds - cpuBefore,
    MB: (server.usage().residentBytes - idleBytes) / 1e6,
    ms:
      [...createdMs.keys()].reduce((sum, pod) => sum + Number(delaysMs.get(`${name}/${pod}`)), 0) /
      createdMs.size,
  }));
  const figures = [
    ['CPU during the changes', 's'],
    ['added resident memory', 'MB'],
    ['mean time to the first scrape', 'ms'],
  ] as const;
  return figures.map(([figure, unit]) => ({
    figure,
    unit,
    value: Number(own?.[unit]),
    peer: 'Prometheus',
    peerValue: Number(peer?.[unit]),
  }));
}
