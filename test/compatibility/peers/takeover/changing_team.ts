/**
 * A team whose jobs, targets, labels, senders and backlogs come and go. Prometheus and the cluster each have a file, and
 * every target tells its scraper's number, so each stored sample shows which system has scraped it.
 */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { encodeRemoteWrite } from '../../../../src/formats/remote/testing/encode_write.ts';
import type { Random } from '../../../../src/lib/base/index.ts';
import { Labels, WriteBatchBuilder } from '../../../../src/lib/model/index.ts';
import type { Cleanup, TestNodes } from '../../../harness/nodes.ts';

export const intervalMs = 5_000;
export const scrapers = { prometheus: 1, cluster: 2 } as const;
type System = keyof typeof scrapers;

export interface Target {
  readonly job: string;
  readonly instance: string;
  /** With `honor_labels`: the jobs that it exposes. */
  readonly groups: string[] | undefined;
  readonly addedMs: number;
  /** The value of a further label. */
  readonly versions: Record<System, number>;
  readonly removedMs: Partial<Record<System, number>>;
}

interface Sender {
  readonly series: readonly Labels[];
  isRunning: boolean;
  /** The share of its samples that go to the cluster, once senders may move. */
  readonly movedShare: number;
}

const rules = `groups:
- name: recording
  rules:
  - {record: 'job:up:count', expr: 'count by (job) (up{instance="steady"})'}
- name: alerting
  rules:
  - {alert: Down, expr: 'up == 0', for: 10s}
  - {alert: CountedTwice, expr: 'count by (job, instance) (scraped_by) > 1', for: 30s}
  - {alert: SenderGone, expr: 'absent_over_time(pushed{job="steady"}[1m])', for: 20s}
  - {alert: Incident, expr: 'incident > 0'}
`;

export class ChangingTeam {
  readonly targets: Target[] = [];
  /** By series, the timestamps of the pushed samples that a system has acknowledged. */
  readonly pushed: Map<Labels, number[]> = new Map();
  /** The names of all alerts that either system has sent. */
  readonly paged: Set<string> = new Set();
  /** What has happened, for the message of a failure. */
  readonly diary: string[] = [];
  /** The cluster lacks one of Prometheus' rules, so the takeover waits. */
  lacksRule = true;
  /** The team has followed the guide: Prometheus pages no more, senders move, and changes may reach only one system. */
  hasSwitched = false;
  hasIncident = false;
  /** Every sample then goes to the cluster. */
  hasMovedSenders = false;
  urls: Record<System, readonly string[]> = { prometheus: [], cluster: [] };
  readonly #senders: Sender[] = [];
  readonly #random: Random;
  readonly #files: TestNodes;
  #address = '';
  #lastId = 0;

  constructor(random: Random, files: TestNodes) {
    this.#random = random;
    this.#files = files;
  }

  async start(context: Cleanup): Promise<void> {
    const server = createServer((...exchange) => this.#respond(...exchange)).listen(0, '127.0.0.1');
    await once(server, 'listening');
    context.after(() => server.close().closeAllConnections());
    this.#address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    this.#addTarget('app', 'steady');
    for (const instance of ['a', 'b', 'c']) this.#addTarget('app', instance);
    this.#addTarget('gateway', 'gateway', ['batch']);
    this.#addSender({ job: 'steady' });
  }

  /** Writes the system's files, and returns the path of its configuration. The paths of the rules, and so their schedules, differ. */
  configure(system: System): string {
    const late = system === 'cluster' && this.lacksRule ? '' : "  - {alert: Late, expr: 'none'}\n";
    const scraped = this.targets.filter(({ removedMs }) => removedMs[system] === undefined);
    const isPaging = system === 'cluster' || !this.hasSwitched;
    const config = {
      global: { scrape_interval: `${intervalMs}ms`, evaluation_interval: `${intervalMs}ms` },
      storage: { tsdb: { out_of_order_time_window: '1d' } },
      rule_files: [this.#files.file(`${system}-rules.yml`, rules + late)],
      alerting: { alertmanagers: isPaging ? [{ static_configs: [{ targets: [this.#address] }] }] : [] },
      scrape_configs: [...Map.groupBy(scraped, ({ job }) => job)].map(([job, targets]) => ({
        job_name: job,
        honor_labels: targets[0]?.groups !== undefined,
        static_configs: targets.map(({ instance, versions }) => ({
          targets: [this.#address],
          labels: { instance, version: `${versions[system]}`, __metrics_path__: `/${system}/${instance}` },
        })),
      })),
    };
    return this.#files.file(`${system}.yml`, JSON.stringify(config));
  }

  /** The kinds of change. Each must be followed by a reload of both systems. */
  readonly changes: Readonly<Record<string, () => unknown>> = {
    job: () => this.#addTarget(this.#name('job'), this.#name('host')),
    target: () => this.#addTarget('app', this.#name('host')),
    gateway: () => this.#addTarget(this.#name('gateway'), this.#name('host'), [this.#name('batch')]),
    group: () => this.#some(true)?.groups?.push(this.#name('batch')),
    removal: () => this.#remove(this.#some(false)),
    'removal of a gateway': () => this.#remove(this.#some(true)),
    'removal from Prometheus': () => {
      const target = this.hasSwitched ? this.#some(false) : undefined;
      if (target !== undefined) target.removedMs.prometheus = Date.now();
    },
    label: () => {
      const target = this.#some(false);
      for (const system of this.#reached) if (target !== undefined) target.versions[system]++;
    },
    sender: () => this.#addSender({ job: this.#name('sender') }),
    'agent with a scraped job': () =>
      this.#addSender({ __name__: 'up', job: 'app', instance: this.#name('far') }),
    'sender with the labels of a target': () =>
      this.#addSender({ __name__: this.#name('derived'), job: 'app', instance: 'steady' }),
    'another Prometheus with the same target': () => {
      const labels = { job: 'app', instance: 'steady', version: '1', site: this.#name('edge') };
      this.#addSender(...['up', 'stamped_by'].map((__name__) => ({ __name__, ...labels })));
    },
    'sender of a recorded metric': () =>
      this.#addSender({ __name__: 'job:up:count', job: this.#name('far') }),
    'end of a sender': () => {
      const sender = this.#pick(this.#senders.slice(1));
      if (sender !== undefined) sender.isRunning = false;
    },
    backlog: () => {
      const labels = Labels.fromRecord({ __name__: 'backlog', job: 'app', instance: this.#name('far') });
      const firstMs = Date.now() - (10 + this.#random.below(600)) * 60_000;
      const times = Array.from({ length: 20 }, (_, i) => firstMs + 15_000 * i);
      return this.#push('prometheus', [labels], times);
    },
  };

  /** Every running sender pushes a sample. */
  async send(random: Random): Promise<void> {
    const running = this.#senders.filter(({ isRunning }) => isRunning);
    await Promise.all(
      running.map(({ series, movedShare }) => {
        const isMoved = this.hasMovedSenders || (this.hasSwitched && random.next() < movedShare);
        return this.#push(isMoved ? 'cluster' : 'prometheus', series, [Date.now()]);
      }),
    );
  }

  get #reached(): System[] {
    return this.hasSwitched ? ['cluster'] : ['cluster', 'prometheus'];
  }

  #name(kind: string): string {
    return `${kind}_${++this.#lastId}`;
  }

  #pick<T>(all: readonly T[]): T | undefined {
    return all[this.#random.below(all.length)];
  }

  #some(isGateway: boolean): Target | undefined {
    const kept = this.targets.slice(1).filter(({ removedMs }) => Object.keys(removedMs).length === 0);
    return this.#pick(kept.filter(({ groups }) => (groups !== undefined) === isGateway));
  }

  #addTarget(job: string, instance: string, groups?: string[]): void {
    const versions = { prometheus: 1, cluster: 1 };
    this.targets.push({ job, instance, groups, addedMs: Date.now(), versions, removedMs: {} });
  }

  #remove(target: Target | undefined): void {
    for (const system of this.#reached) if (target !== undefined) target.removedMs[system] = Date.now();
  }

  #addSender(...all: Record<string, string>[]): void {
    const movedShare = this.#pick([0, 0.5, 1]) as number;
    this.#senders.push({
      series: all.map((labels) => Labels.fromRecord({ __name__: 'pushed', ...labels })),
      isRunning: true,
      movedShare,
    });
  }

  async #push(system: System, series: readonly Labels[], times: readonly number[]): Promise<void> {
    const batch = new WriteBatchBuilder();
    for (const labels of series) for (const timeMs of times) batch.add(labels, timeMs, 1);
    const urls = this.urls[system];
    const isStored = await fetch(`${urls[Date.now() % urls.length]}/api/v1/write`, {
      method: 'POST',
      headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
      body: encodeRemoteWrite(batch.finish()),
      signal: AbortSignal.timeout(20_000),
    }).then(
      ({ ok }) => ok,
      () => false,
    );
    if (isStored) for (const labels of series) this.pushed.getOrInsert(labels, []).push(...times);
  }

  #respond(...[incoming, response]: Parameters<RequestListener>): void {
    const [, system, instance] = (incoming.url ?? '').split('/');
    const target = this.targets.find((one) => one.instance === instance);
    if (target === undefined) {
      void json(incoming)
        .catch(() => [])
        .then((alerts) => {
          for (const { labels } of alerts as { labels: { alertname: string } }[])
            this.paged.add(labels.alertname);
          response.end();
        });
      return;
    }
    const { removedMs, groups = [] } = target;
    // The team shuts down what it has removed from the cluster, and only a Prometheus that it has forgotten notices.
    if (system === 'prometheus' && removedMs.prometheus === undefined && removedMs.cluster !== undefined)
      if (groups.length === 0) return void response.writeHead(503).end();
    const by = scrapers[system as System];
    const lines = [
      `scraped_by ${by}`,
      `incident ${Number(this.hasIncident && instance === 'steady')}`,
      '# TYPE stamped_by gauge',
      `stamped_by ${by} ${Date.now() - 500}`,
      ...groups.map((job) => `honored_by{job="${job}",instance=""} ${by}`),
    ];
    response.writeHead(200, { 'content-type': 'text/plain; version=0.0.4' }).end(`${lines.join('\n')}\n`);
  }
}
