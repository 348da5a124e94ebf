/**
 * A team's monitoring before a takeover: an application, a sender, Prometheus, Alertmanager and a pager. A second
 * Prometheus and Alertmanager are never replaced. They show which pages the team would have got without the switch.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { encodeRemoteWrite } from '../../../../src/formats/remote/testing/encode_write.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { Labels, WriteBatchBuilder } from '../../../../src/lib/model/index.ts';
import type { Server } from '../../../harness/child.ts';
import { type Cleanup, testDirectory } from '../../../harness/nodes.ts';
import { realTool, startReal } from '../programs.ts';

export const intervalMs = 2_000;

export interface Page {
  readonly alertname: string;
  readonly status: string;
  /** When the alert began to fire, or was resolved. */
  readonly atMs: number;
}

export interface WorldOptions {
  readonly replicas?: number;
  /** `Pending` fires and `Kept` resolves this long after their conditions have changed. */
  readonly laterSeconds?: number;
  /** Alertmanager resolves an alert that Prometheus has not sent for four times as long. */
  readonly resendDelay?: string;
}

interface Notification {
  readonly alerts: readonly {
    status: string;
    startsAt: string;
    endsAt: string;
    labels: { alertname: string };
  }[];
}

const rules = (laterSeconds: number): string => `groups:
- name: recording
  rules:
  - {record: 'job:jobs:increase1h', expr: 'sum by (job) (increase(jobs_total[1h]))'}
- name: alerting
  rules:
  - {alert: Firing, expr: 'level{name="firing"} > 0', for: 1h}
  - {alert: Pending, expr: 'level{name="pending"} > 0', for: ${laterSeconds}s}
  - {alert: Kept, expr: 'level{name="kept"} > 0', keep_firing_for: ${laterSeconds}s}
  - {alert: Silenced, expr: 'level{name="firing"} > 0'}
  - {alert: Inhibited, expr: 'level{name="inhibited"} > 0'}
  - {alert: Busy, expr: 'job:jobs:increase1h > 1000'}
  - {alert: Idle, expr: 'increase(jobs_total[1h]) < 1000'}
  - {alert: NoBackup, expr: 'absent_over_time(backup_done[1h])'}
  - {alert: SenderGone, expr: 'absent_over_time(pushed_total[1h])'}
  - {alert: Incident, expr: 'level{name="incident"} > 0'}
  - {alert: Down, expr: 'up == 0', for: 30s}
`;

/** Three hours that end two minutes ago. `Firing` has been active for most of them. */
function history(target: string, nowMs: number): string {
  const end = Math.floor(nowMs / 1000) - 120;
  const samples = (series: string, value: (time: number) => number, last = end): string[] =>
    Array.from({ length: 360 }, (_, i) => last - 30 * (359 - i)).map(
      (time) => `${series} ${value(time)} ${time}`,
    );
  const app = `instance="${target}",job="app"`;
  return [
    ...samples(`jobs_total{${app}}`, jobsAt),
    ...samples(`level{${app},name="firing"}`, () => 1),
    ...samples(`ALERTS_FOR_STATE{alertname="Firing",${app},name="firing"}`, () => end - 4 * 3600),
    ...samples('backup_done{job="backup"}', () => 1, end - 1800),
    ...samples('pushed_total{job="sender"}', () => 0),
    '# EOF\n',
  ].join('\n');
}

const jobsAt = (seconds: number): number => Math.floor(seconds) - 1_000_000_000;

/** Returns the server's address. */
async function listen(context: Cleanup, listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export class World {
  readonly directory: string;
  /** What the application exposes as `level{name}`. */
  readonly levels: Record<string, number> = { firing: 1, pending: 0, kept: 0, inhibited: 0, incident: 0 };
  readonly pages: Readonly<Record<'team' | 'reference', Page[]>> = { team: [], reference: [] };
  /** The user agents of the requests to the team's `remote_write` receiver. */
  readonly writers: Set<string> = new Set();
  /** The requests that the nodes have made, as they arrived. */
  readonly nodeRequests: { readonly path: string; readonly atMs: number }[] = [];
  /** The timestamps of the pushed samples that the team's servers have acknowledged. */
  readonly acknowledged: number[] = [];
  /** The team's Prometheus, and the other one of a pair. */
  readonly replicas: Server[] = [];
  /** Returns the URL to which the sender's next sample goes. */
  route: (count: number) => string = () => this.prometheus.url;
  /** While this is false, `source` refuses remote read, so that the import cannot end. */
  isReadable = false;
  /** The size that `source` reports in place of the real one. */
  blockBytes: number | undefined;
  /** A path for which `source` responds with 404. */
  hiddenPath: string | undefined;
  /** A proxy in front of the first replica. */
  source = '';
  /** The application, the pager and the `remote_write` receiver share this address. */
  address = '';
  reference: Server | undefined;
  readonly #context: Cleanup;

  constructor(context: Cleanup) {
    this.#context = context;
    this.directory = testDirectory(context);
  }

  get prometheus(): Server {
    return this.replicas[0] as Server;
  }

  /** The team's `prometheus.yml`. */
  get configFile(): string {
    return join(this.directory, 'team.yml');
  }

  dataOf(replica: number): string {
    return join(this.directory, `replica-${replica}`);
  }

  async start({ replicas = 1, laterSeconds = 30, resendDelay = '4s' }: WorldOptions): Promise<void> {
    this.address = await listen(this.#context, (...exchange) => this.#respond(...exchange));
    this.#file('rules.yml', rules(laterSeconds));
    const text = this.#file('history.txt', history(this.address, Date.now()));
    const blocks = join(this.directory, 'blocks');
    const [made] = await Promise.all([
      realTool('promtool', ['tsdb', 'create-blocks-from', 'openmetrics', text, blocks]),
      this.#startAlertmanager('team'),
      this.#startAlertmanager('reference'),
    ]);
    assert.equal(made.exitCode, 0, made.output);
    const start = async (config: string, data: string): Promise<Server> => {
      cpSync(blocks, data, { recursive: true });
      const flags = [
        `--config.file=${config}`,
        `--storage.tsdb.path=${data}`,
        '--web.enable-remote-write-receiver',
        `--rules.alert.resend-delay=${resendDelay}`,
      ];
      return startReal(this.#context, 'prometheus', await freePort(), flags);
    };
    const [reference, ...team] = await Promise.all([
      start(join(this.directory, 'reference.yml'), join(this.directory, 'reference')),
      ...Array.from({ length: replicas }, (_, i) => start(this.configFile, this.dataOf(i))),
    ]);
    this.reference = reference;
    this.replicas.push(...team);
    this.source = `http://${await listen(this.#context, (...exchange) => this.#proxy(...exchange))}`;
    const stopped = new AbortController();
    this.#context.after(() => stopped.abort());
    void this.#send(stopped.signal);
  }

  #file(name: string, text: string): string {
    writeFileSync(join(this.directory, name), text);
    return join(this.directory, name);
  }

  /** Also writes the configuration of the Prometheus that sends to it. */
  async #startAlertmanager(name: 'team' | 'reference'): Promise<void> {
    const config = this.#file(
      `${name}-alertmanager.yml`,
      `route: {receiver: pager, group_by: [alertname], group_wait: 0s, group_interval: 1s}
receivers: [{name: pager, webhook_configs: [{url: 'http://${this.address}/${name}'}]}]
inhibit_rules: [{source_matchers: [alertname=Firing], target_matchers: [alertname=Inhibited]}]
`,
    );
    const flags = [
      `--config.file=${config}`,
      `--storage.path=${this.directory}/${name}-silences`,
      '--cluster.listen-address=',
    ];
    const alertmanager = await startReal(this.#context, 'prometheus-alertmanager', await freePort(), flags);
    const silence = await alertmanager.post('/api/v2/silences', {
      matchers: [{ name: 'alertname', value: 'Silenced', isRegex: false }],
      startsAt: new Date().toISOString(),
      endsAt: new Date(Date.now() + 3_600_000).toISOString(),
      createdBy: 'test',
      comment: 'known',
    });
    assert.equal(silence.status, 200);
    this.#file(
      `${name}.yml`,
      `global: {scrape_interval: ${intervalMs}ms, evaluation_interval: ${intervalMs}ms, external_labels: {site: a}}
rule_files: [${this.directory}/rules.yml]
alerting: {alertmanagers: [{static_configs: [{targets: ['${alertmanager.address}']}]}]}
scrape_configs:
- {job_name: app, static_configs: [{targets: ['${this.address}']}]}
- {job_name: federation, honor_labels: true, metrics_path: /federate, static_configs: [{targets: ['${this.address}']}]}
${name === 'team' ? `remote_write: [{url: 'http://${this.address}/write', queue_config: {batch_send_deadline: 1s}}]` : ''}
`,
    );
  }

  #respond(...[incoming, response]: Parameters<RequestListener>): void {
    const { url = '' } = incoming;
    const agent = incoming.headers['user-agent']?.split('/')[0] ?? '';
    if (agent === 'Torchring') this.nodeRequests.push({ path: url, atMs: Date.now() });
    response.setHeader('content-type', 'text/plain; version=0.0.4');
    if (url === '/metrics') {
      // With a timestamp, a scrape that times out on a busy machine marks nothing stale, which would resolve the alerts.
      const levels = Object.entries(this.levels).map(
        ([name, level]) => `level{name="${name}"} ${level} ${Date.now()}\n`,
      );
      response.end(`${levels.join('')}jobs_total ${jobsAt(Date.now() / 1000)}\n`);
    } else if (url === '/federate') response.end('federated{job="elsewhere",instance="far"} 1\n');
    else if (url === '/write') {
      this.writers.add(agent);
      incoming.resume().on('end', () => response.end());
    } else {
      void json(incoming).then((body) => {
        for (const { status, startsAt, endsAt, labels } of (body as Notification).alerts) {
          const atMs = Date.parse(status === 'firing' ? startsAt : endsAt);
          this.pages[url === '/team' ? 'team' : 'reference'].push({
            alertname: labels.alertname,
            status,
            atMs,
          });
        }
        response.end();
      });
    }
  }

  #proxy(...[incoming, response]: Parameters<RequestListener>): void {
    const { url, method, headers } = incoming;
    if (url === '/api/v1/read' && !this.isReadable) return void response.writeHead(503).end('not yet');
    if (url === this.hiddenPath) return void response.writeHead(404).end();
    if (url === '/metrics' && this.blockBytes !== undefined)
      return void response.end(`prometheus_tsdb_storage_blocks_bytes ${this.blockBytes}\n`);
    const forwarded = request(this.prometheus.url + url, { method, headers }, (reply) =>
      reply
        .on('error', () => response.destroy())
        .pipe(response.writeHead(reply.statusCode ?? 502, reply.headers)),
    );
    incoming.pipe(forwarded.on('error', () => response.destroy()));
  }

  /** Pushes four samples a second to the team, and to the reference. */
  async #send(signal: AbortSignal): Promise<void> {
    const labels = Labels.fromRecord({ __name__: 'pushed_total', job: 'sender' });
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
    const firstMs = Math.ceil(Date.now() / 250) * 250;
    for (let count = 0; !signal.aborted; count++) {
      const timeMs = firstMs + 250 * count;
      await sleep(Math.max(0, timeMs - Date.now()));
      const batch = new WriteBatchBuilder();
      batch.add(labels, timeMs, count);
      const body = encodeRemoteWrite(batch.finish());
      const push = (url = ''): Promise<boolean> =>
        fetch(`${url}/api/v1/write`, { method: 'POST', headers, body, signal }).then(
          ({ ok }) => ok,
          () => false,
        );
      const [isStored] = await Promise.all([push(this.route(count)), push(this.reference?.url)]);
      if (isStored) this.acknowledged.push(timeMs);
    }
  }
}

const freePort = async (): Promise<number> => (await freePorts(1))[0] as number;
