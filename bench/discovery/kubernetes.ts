/**
 * Prometheus, one node and six nodes follow 10,000 pods with 50 changes a second, side by side, on a stand-in API server. Every pod is
 * an active target, but is scraped only hourly, so that the figures show discovery. New pods are scraped every second.
 * TORCHRING_BENCH_TARGETS gives another number of pods.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../src/lib/base/testing/until.ts';
import { PodApi } from '../../test/e2e/discovery/pod_api.ts';
import { serveProvider } from '../../test/e2e/discovery/provider.ts';
import type { Cleanup } from '../../test/harness/nodes.ts';
import type { Figure } from '../figure.ts';
import { prometheus } from '../peers/peer.ts';
import { type Server, SideBySide } from '../peers/side_by_side.ts';

const podCount = Number(process.env['TORCHRING_BENCH_TARGETS'] ?? 10_000);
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

function configOf(name: string, apiServer: string): string {
  const job = {
    job_name: 'pods',
    scrape_interval: '1h',
    scrape_timeout: '1s',
    params: { by: [name] },
    kubernetes_sd_configs: [{ role: 'pod', api_server: apiServer }],
    relabel_configs: relabelConfigs,
  };
  return JSON.stringify({ scrape_configs: [job] });
}

async function start(context: Cleanup, apiServer: string): Promise<Server[]> {
  const all = await SideBySide.open();
  context.after(() => all.close());
  return [
    await all.peer(prometheus, configOf('Prometheus', apiServer)),
    await all.cluster(1, configOf('1 node', apiServer)),
    await all.cluster(6, configOf('6 nodes', apiServer)),
  ].filter((server) => server !== undefined);
}

const residentBytes = ({ processes }: Server): number[] => processes.map((one) => one.usage().residentBytes);

async function measure(context: Cleanup): Promise<Figure[]> {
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
    until(
      'all new pods are scraped',
      async () => delaysMs.size === servers.length * createdMs.size || undefined,
      { intervalMs: 100 },
    );
  const apiServer = await serveProvider(context, api.handle);
  const servers = await start(context, apiServer);
  create('new-idle');
  await allScraped();
  const idle = servers.map((server) => ({ server, idleBytes: residentBytes(server) }));
  for (let i = 0; i < podCount; i++) api.put(`pod-${i}`, port, { app: `app-${i % 100}`, revision: '0' });
  create('new-loaded');
  await allScraped();
  const loaded = idle.map((run) => ({ ...run, cpuBefore: run.server.cpuSeconds() }));
  createdMs.clear();
  delaysMs.clear();
  const startedMs = performance.now();
  for (let i = 0; i < seconds * changesPerSecond; i++) {
    if (i % changesPerSecond === 0) create(`new-${i}`);
    else api.put(`pod-${i % podCount}`, port, { app: `app-${i % 100}`, revision: '1' });
    const aheadMs = startedMs + (i * 1000) / changesPerSecond - performance.now();
    if (aheadMs > 0) await sleep(aheadMs);
  }
  await allScraped();
  return loaded.flatMap(({ server, idleBytes, cpuBefore }) => {
    const { name } = server;
    const addedMb = residentBytes(server).map((bytes, i) => (bytes - (idleBytes[i] as number)) / 1e6);
    const delays = [...createdMs.keys()].map((pod) => Number(delaysMs.get(`${name}/${pod}`)));
    const meanMs = delays.reduce((sum, ms) => sum + ms, 0) / delays.length;
    return [
      { figure: `${name}: CPU during the changes`, value: server.cpuSeconds() - cpuBefore, unit: 's' },
      { figure: `${name}: added resident memory, highest`, value: Math.max(...addedMb), unit: 'MB' },
      { figure: `${name}: mean time to the first scrape`, value: meanMs, unit: 'ms' },
    ];
  });
}
