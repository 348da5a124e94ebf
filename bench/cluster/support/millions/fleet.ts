/**
 * Application pods of the simulated Kubernetes cluster, each with its own loopback address. The pods of a job expose the same values,
 * so nine tenths of a body are compressed once for all of them, and millions of series cost the benchmark little CPU.
 */
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { constants, crc32, deflateRawSync, gzipSync } from 'node:zlib';
import { clusterName } from '../../../kubernetes/support/cluster.ts';
import { type Workload, workloadsOf } from '../../../kubernetes/support/objects.ts';
import { type LabelSet, randomText, type Series, valueAt } from '../../../kubernetes/support/series.ts';
import {
  exposition,
  healthMetric,
  ownSeriesPerPod,
  podMark,
  podSeries,
  seriesPerPod,
  type Values,
} from './pod_series.ts';

const jobCount = 50;
const gzipHeader = gzipSync('').subarray(0, 10);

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

/** A job's exposition at one age. */
interface Body {
  readonly key: string;
  /** The series in which pods differ. */
  readonly own: string;
  readonly shared: Buffer;
  readonly deflated: Buffer;
}

function bodyOf({ series, isBroken }: Job, age: number, key: string): Body {
  const current = (one: Series): number => (isBroken && one.name === healthMetric ? 0 : valueAt(one, age));
  const shared = Buffer.from(exposition(series.slice(ownSeriesPerPod), current));
  const own = exposition(series.slice(0, ownSeriesPerPod), current);
  return { key, own, shared, deflated: deflateRawSync(shared) };
}

/** One gzip member, whose first blocks have the pod's own series. */
function gzipOf({ own, shared, deflated }: Body, pod: string): Buffer {
  const text = own.replaceAll(podMark, pod);
  const trailer = Buffer.alloc(8);
  trailer.writeUInt32LE(crc32(shared, crc32(text)));
  trailer.writeUInt32LE(text.length + shared.length, 4);
  const first = deflateRawSync(text, { level: 1, finishFlush: constants.Z_FULL_FLUSH });
  return Buffer.concat([gzipHeader, first, deflated, trailer]);
}

export class Fleet {
  readonly intervalMs: number;
  readonly jobs: readonly Job[];
  /** Those that `publish` lists. */
  readonly pods: Pod[] = [];
  readonly #targetsFile: string;
  readonly #createdMs = Date.now() - 86_400_000;
  /** Replaced pods stay here and still respond, as they do while they terminate. */
  readonly #byAddress = new Map<string, Pod>();
  readonly #bodies = new Map<Job, Body>();
  readonly #sockets = new Map<Pod, Socket>();
  readonly #server = createServer({ keepAliveTimeout: 0 }, (request, response) =>
    this.#respond(request, response),
  );

  private constructor(intervalMs: number, values: Values, targetsFile: string) {
    this.jobs = workloadsOf(jobCount)
      .slice(1, jobCount + 1)
      .map((workload, i) => ({ workload, series: podSeries(100 * i, values), isBroken: false }));
    this.intervalMs = intervalMs;
    this.#targetsFile = targetsFile;
  }

  /** The file lists no pod until `publish` is called. */
  static async start(
    series: number,
    intervalMs: number,
    values: Values,
    targetsFile: string,
  ): Promise<Fleet> {
    const fleet = new Fleet(intervalMs, values, targetsFile);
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
    if (this.#bodies.get(job)?.key !== key) this.#bodies.set(job, bodyOf(job, age, key));
    const headers = { 'content-type': 'text/plain; version=0.0.4', 'content-encoding': 'gzip' };
    response.writeHead(200, headers).end(gzipOf(this.#bodies.get(job) as Body, pod.labels.pod));
  }
}
