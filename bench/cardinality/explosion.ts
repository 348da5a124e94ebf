/**
 * What a huge source does to the others, on one node and on Prometheus. It fails if anything does not happen within its deadline.
 *
 * `target`: one target exposes 1.1 M series, and then 1,000 pods of another job appear. All must be stored.
 * `job`: the 20 targets of one job grow to 1 M request IDs. The node has `--memory.limit=600MB`, and Prometheus no limit. Alerts
 * must fire on a new pod, on an old pod's first `code="500"`, and on a recording rule's new result. Then the job is removed and
 * its series are deleted, and the three alerts must fire again for other new series.
 *
 * TORCHRING_BENCH_ROWS chooses among `target` and `job`, and TORCHRING_BENCH_ONLY among `Torchring node` and `Prometheus`.
 */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { peersDirectory } from '../../src/lib/base/testing/peer.ts';
import type { Figure } from '../figure.ts';
import { startPeer } from '../peers/alone.ts';
import { type Peer, prometheus, torchringNode } from '../peers/peer.ts';
import type { PeerProcess } from '../peers/process.ts';
import { hasRow, isChosen, ownMetric } from '../peers/side_by_side.ts';

const intervalMs = 15_000;
const deadlineMs = 120_000;
const limitMebibytes = 600;
const rules = [
  { record: 'code:errors', expr: 'sum by (code) (errors)' },
  { alert: 'PodErrors', expr: 'errors{code=~"5.."} > 0' },
  { alert: 'AllErrors', expr: 'code:errors{code=~"5.."} > 0' },
];

/** A server and its targets. The targets of a job all expose the same, unless `bodies` has an entry for the instance. */
class Scene {
  readonly bodies = new Map<string, Buffer>();
  readonly jobs = new Map<string, string[]>();
  readonly #targets = createServer(({ url = '' }, response) => {
    const [, job = '', instance = ''] = url.split('/');
    const headers = { 'content-type': 'text/plain', 'content-encoding': 'gzip' };
    response.writeHead(200, headers).end(this.bodies.get(instance) ?? this.bodies.get(job));
  });
  /** The memory that a limit applies to, sampled ten times a second. */
  peakAnonymousBytes = 0;
  #sampler: NodeJS.Timeout | undefined;
  #root = '';
  #server: PeerProcess | undefined;

  get server(): PeerProcess {
    return this.#server as PeerProcess;
  }

  async start(peer: Peer, flags: readonly string[]): Promise<void> {
    this.#root = await mkdtemp(join(tmpdir(), 'torchring-bench-explosion-'));
    await once(this.#targets.listen(0, '127.0.0.1'), 'listening');
    await writeFile(join(this.#root, 'rules.yml'), JSON.stringify({ groups: [{ name: 'errors', rules }] }));
    const own = [
      `--config.file=${await this.#writeConfig()}`,
      '--web.enable-lifecycle',
      '--web.enable-admin-api',
    ];
    this.#server = await startPeer(peer, join(this.#root, 'data'), [...own, ...flags]);
    this.#sampler = setInterval(() => {
      this.peakAnonymousBytes = Math.max(this.peakAnonymousBytes, this.server.usage().anonymousBytes);
    }, 100);
  }

  async reload(): Promise<void> {
    await this.#writeConfig();
    await this.post('/-/reload');
  }

  async post(path: string): Promise<void> {
    const response = await fetch(this.server.url + path, { method: 'POST' });
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  }

  async api(path: string): Promise<string> {
    return (await fetch(`${this.server.url}/api/v1/${path}`)).text();
  }

  async value(query: string): Promise<number> {
    return Number(
      JSON.parse(await this.api(`query?${new URLSearchParams({ query })}`)).data?.result[0]?.value[1],
    );
  }

  headSeries(): Promise<number> {
    return ownMetric({ urls: [this.server.url] }, 'prometheus_tsdb_head_series');
  }

  async close(): Promise<void> {
    clearInterval(this.#sampler);
    await this.#server?.kill();
    this.#targets.close().closeAllConnections();
    await rm(this.#root, { recursive: true, force: true });
  }

  async #writeConfig(): Promise<string> {
    const targets = [`127.0.0.1:${(this.#targets.address() as AddressInfo).port}`];
    const interval = `${intervalMs}ms`;
    const config = {
      global: { scrape_interval: interval, scrape_timeout: interval, evaluation_interval: interval },
      rule_files: ['rules.yml'],
      scrape_configs: Array.from(this.jobs, ([job, instances]) => ({
        job_name: job,
        static_configs: instances.map((instance) => ({
          targets,
          labels: { instance, __metrics_path__: `/${job}/${instance}` },
        })),
      })),
    };
    const path = join(this.#root, 'prometheus.yml');
    await writeFile(path, JSON.stringify(config));
    return path;
  }
}

const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${prefix}${i}`);
const requests = (count: number): Buffer =>
  gzipSync(
    numbered('r', count)
      .map((id) => `requests_total{request_id="${id}"} 1\n`)
      .join(''),
  );
const errors = (...codes: number[]): Buffer =>
  gzipSync(codes.map((code) => `errors{code="${code}"} 1\n`).join(''));

async function timeUntil(figure: string, isSo: () => Promise<boolean>): Promise<Figure> {
  const beganMs = performance.now();
  while (!(await isSo())) {
    if (performance.now() - beganMs > deadlineMs)
      throw new Error(`not within ${deadlineMs / 1000} s: ${figure}`);
    await sleep(1000);
  }
  return { figure, value: Math.round((performance.now() - beganMs) / 1000), unit: 's' };
}

async function* hugeTarget(scene: Scene, peer: Peer): AsyncGenerator<Figure> {
  const [series, pods] = [1_100_000, 1000];
  scene.bodies.set('huge', requests(series)).set('api', errors(200));
  scene.jobs.set('huge', ['huge-0']);
  await scene.start(peer, []);
  yield await timeUntil('the target is up', async () => (await scene.value('up{job="huge"}')) === 1);
  scene.jobs.set('api', numbered('pod-', pods));
  await scene.reload();
  yield await timeUntil(
    '1,000 new pods are stored',
    async () => (await scene.value('count(errors)')) === pods,
  );
  yield { figure: 'peak memory', value: scene.server.usage().peakBytes / 1e6, unit: 'MB' };
  const stored = await scene.value('count(requests_total)');
  if (stored !== series) throw new Error(`${peer.name} has ${stored} of ${series} series`);
  yield { figure: "the target's series", value: stored, unit: 'series' };
}

async function* explodingJob(scene: Scene, peer: Peer): AsyncGenerator<Figure> {
  const [targets, seriesPerTarget, steps] = [20, 50_000, 4];
  const isLimited = peer === torchringNode;
  scene.bodies.set('shop', requests(1)).set('api', errors(200));
  scene.jobs.set('shop', numbered('shop-', targets)).set('api', ['old']);
  await scene.start(peer, isLimited ? [`--memory.limit=${limitMebibytes}MB`] : []);
  for (let step = 1; step <= steps; step++) {
    scene.bodies.set('shop', requests((seriesPerTarget * step) / steps));
    await sleep(intervalMs);
  }
  const exposed = 'sum(scrape_samples_scraped{job="shop"})';
  await timeUntil('all are scraped', async () => (await scene.value(exposed)) === targets * seriesPerTarget);
  yield await newAlerts(scene, 500, 'three alerts fire during the explosion');
  const series = await scene.headSeries();
  yield { figure: 'head', value: series, unit: 'series' };
  if (series < targets * seriesPerTarget && !/series_refused.*request_id/.test(await scene.api('cluster')))
    throw new Error('series are refused, but the status does not name the cause');
  scene.jobs.delete('shop');
  await scene.reload();
  await scene.post(`/api/v1/admin/tsdb/delete_series?${new URLSearchParams({ 'match[]': '{job="shop"}' })}`);
  await sleep(60_000);
  const left = {
    figure: 'head a minute after the deletion',
    value: await scene.headSeries(),
    unit: 'series',
  };
  yield isLimited ? { ...left, max: 1000 } : left;
  yield { figure: 'memory then', value: scene.server.usage().residentBytes / 1e6, unit: 'MB' };
  yield await newAlerts(scene, 502, 'three more alerts fire after the deletion');
  yield { figure: 'peak memory', value: scene.server.usage().peakBytes / 1e6, unit: 'MB' };
  const peak = { figure: 'the same without mapped files', value: scene.peakAnonymousBytes / 1e6, unit: 'MB' };
  yield isLimited ? { ...peak, max: (limitMebibytes * 2 ** 20) / 1e6 } : peak;
}

async function newAlerts(scene: Scene, code: number, figure: string): Promise<Figure> {
  scene.bodies.set('old', errors(200, code)).set(`new-${code}`, errors(code));
  scene.jobs.get('api')?.push(`new-${code}`);
  await scene.reload();
  return timeUntil(
    figure,
    async () => (await scene.value(`count(ALERTS{code="${code}",alertstate="firing"})`)) === 3,
  );
}

export default async function* explosion(): AsyncGenerator<Figure> {
  for (const [row, run] of [
    ['target', hugeTarget],
    ['job', explodingJob],
  ] as const) {
    for (const peer of [torchringNode, prometheus]) {
      if (!hasRow(row) || !isChosen(peer.name) || !existsSync(resolve(peersDirectory, peer.program)))
        continue;
      const scene = new Scene();
      try {
        for await (const one of run(scene, peer))
          yield { ...one, figure: `${peer.name}, ${row}: ${one.figure}` };
      } finally {
        await scene.close();
      }
    }
  }
}
