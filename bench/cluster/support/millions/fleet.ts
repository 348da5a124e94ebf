/**
 * Application pods of the simulated Kubernetes cluster, each with 1,000 series and its own loopback address. The pods of a job
 * expose the same values, so one compressed body serves them all, and ten million series cost the benchmark almost no CPU.
 */
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { clusterName } from '../../../kubernetes/support/cluster.ts';
import { familyOf } from '../../../kubernetes/support/exporters.ts';
import { type Workload, workloadsOf } from '../../../kubernetes/support/objects.ts';
import {
  type LabelSet,
  randomText,
  type Series,
  SeriesList,
  valueAt,
} from '../../../kubernetes/support/series.ts';

export const seriesPerPod = 1_000;
/** A tenth of the series, and the last in each body. */
export const requestSeriesPerPod = 100;
/** This gauge is 0 during a job's incident. */
export const healthMetric = 'database_connected';
const jobCount = 50;
const bounds = '0.001 0.0025 0.005 0.01 0.025 0.05 0.1 0.25 0.5 1.0 2.5 5.0 10.0 30.0';

export interface Job {
  readonly workload: Workload;
  readonly series: readonly Series[];
  isBroken: boolean;
}

export interface Pod {
  readonly job: Job;
  /** `instance` and `pod` have the same length in all pods of a job. */
  readonly labels: LabelSet & { readonly instance: string; readonly pod: string };
  /** When its scrapes arrived. */
  readonly scrapesMs: number[];
}

function seriesOf(seed: number): Series[] {
  const list = new SeriesList(seed);
  const routes = Array.from({ length: 20 }, (_, i) => ({
    handler: `/api/v1/${randomText(seed + (i >> 1), 8)}`,
    method: i % 2 === 0 ? 'GET' : 'POST',
  }));
  list.constant(healthMetric, 1);
  for (const route of routes) list.histogram('http_request_duration_seconds', bounds, 5, route);
  for (let i = 0; list.series.length < seriesPerPod - requestSeriesPerPod; i++) {
    const [family, labels] = [Math.floor(i / 10), { pool: `pool-${i % 10}` }];
    if (family % 4 === 0) list.counter(`app_operation_${family}_total`, 20, labels);
    else if (family % 4 === 1) list.gauge(`app_buffer_${family}_bytes`, 1e7, labels);
    else list.constant(`app_setting_${family}`, family, labels);
  }
  for (const route of routes)
    for (const [code, perSecond] of Object.entries({ 200: 5, 204: 1, 400: 0.1, 404: 0.1, 500: 0 }))
      list.counter('http_requests_total', perSecond, { ...route, code });
  return list.series;
}

function exposition({ series, isBroken }: Job, age: number): string {
  const lines: string[] = [];
  for (const [family, members] of Map.groupBy(series, familyOf)) {
    lines.push(`# TYPE ${family}`);
    for (const one of members) {
      const labels = Object.entries(one.labels).map(([name, value]) => `${name}="${value}"`);
      const value = isBroken && one.name === healthMetric ? 0 : valueAt(one, age);
      lines.push(`${one.name}${labels.length === 0 ? '' : `{${labels.join()}}`} ${value}`);
    }
  }
  return `${lines.join('\n')}\n`;
}

export class Fleet {
  readonly intervalMs: number;
  readonly jobs: readonly Job[] = workloadsOf(jobCount)
    .slice(1, jobCount + 1)
    .map((workload, i) => ({ workload, series: seriesOf(100 * i), isBroken: false }));
  /** Those that `publish` lists. */
  readonly pods: Pod[] = [];
  readonly #targetsFile: string;
  readonly #createdMs = Date.now() - 86_400_000;
  /** Replaced pods stay here and still respond, as they do while they terminate. */
  readonly #byAddress = new Map<string, Pod>();
  readonly #bodies = new Map<Job, { readonly key: string; readonly gzip: Buffer }>();
  readonly #sockets = new Map<Pod, Socket>();
  readonly #server = createServer({ keepAliveTimeout: 0 }, (request, response) =>
    this.#respond(request, response),
  );

  private constructor(intervalMs: number, targetsFile: string) {
    this.intervalMs = intervalMs;
    this.#targetsFile = targetsFile;
  }

  /** The file lists no pod until `publish` is called. */
  static async start(series: number, intervalMs: number, targetsFile: string): Promise<Fleet> {
    const fleet = new Fleet(intervalMs, targetsFile);
    fleet.publish();
    await once(fleet.#server.listen({ port: 0, host: '0.0.0.0', backlog: 4096 }), 'listening');
    const count = Math.ceil(series / seriesPerPod);
    for (let i = 0; i < count; i++)
      fleet.pods.push(fleet.#newPod(fleet.jobs[Math.floor((i * jobCount) / count)] as Job));
    return fleet;
  }

  /** Including those that were replaced. */
  get allPods(): Pod[] {
    return [...this.#byAddress.values()];
  }

  /** The part of prometheus.yml that scrapes the pods. */
  get configuration(): object {
    const interval = `${this.intervalMs}ms`;
    return {
      global: { scrape_interval: interval, scrape_timeout: interval },
      scrape_configs: [{ job_name: 'pods', file_sd_configs: [{ files: [this.#targetsFile] }] }],
    };
  }

  /** The argument of `valueAt` for a time. */
  ageAt(timeMs: number): number {
    return Math.floor((timeMs - this.#createdMs) / this.intervalMs);
  }

  /** Lists the first `count` pods. */
  publish(count: number = this.pods.length): void {
    const listed = this.pods.slice(0, count);
    const groups = listed.map(({ labels: { instance, ...labels } }) => ({ targets: [instance], labels }));
    writeFileSync(`${this.#targetsFile}.new`, JSON.stringify(groups));
    renameSync(`${this.#targetsFile}.new`, this.#targetsFile);
  }

  /** Replaces every tenth pod at once. Each `turn` from 0 to 9 chooses other pods. */
  rollOut(turn: number): void {
    for (const [i, { job }] of this.pods.entries())
      if (i % 10 === turn % 10) this.pods[i] = this.#newPod(job);
    this.publish();
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  #newPod(job: Job): Pod {
    const n = this.#byAddress.size;
    const address = `127.${[n / 10_000, n / 100, n].map((part) => 100 + (Math.floor(part) % 100)).join('.')}`;
    const { name, namespace, container, ownerName } = job.workload;
    const labels = {
      cluster: clusterName,
      container,
      endpoint: 'metrics',
      instance: `${address}:${(this.#server.address() as AddressInfo).port}`,
      job: name,
      namespace,
      pod: `${ownerName}-${randomText(n, 8)}`,
      service: name,
    };
    const pod = { job, labels, scrapesMs: [] };
    this.#byAddress.set(address, pod);
    return pod;
  }

  #respond(request: IncomingMessage, response: ServerResponse): void {
    const pod = this.#byAddress.get(request.socket.localAddress ?? '');
    if (pod === undefined) return void response.writeHead(404).end();
    // A former owner keeps its idle connections for minutes, and this process may have only 20,000 files.
    if (this.#sockets.get(pod) !== request.socket) this.#sockets.get(pod)?.end();
    this.#sockets.set(pod, request.socket);
    const { job, scrapesMs } = pod;
    scrapesMs.push(Date.now());
    const age = this.ageAt(Date.now());
    const key = `${age} ${job.isBroken}`;
    if (this.#bodies.get(job)?.key !== key)
      this.#bodies.set(job, { key, gzip: gzipSync(exposition(job, age)) });
    const headers = { 'content-type': 'text/plain; version=0.0.4', 'content-encoding': 'gzip' };
    response.writeHead(200, headers).end(this.#bodies.get(job)?.gzip);
  }
}
