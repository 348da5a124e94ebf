/** The receivers of a load: nodes, or one Prometheus with an Alertmanager. */
import { join } from 'node:path';
import { peersDirectory } from '../../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { Server } from '../../../../test/harness/child.ts';
import { TestNodes } from '../../../../test/harness/nodes.ts';
import { usageOf } from '../../../peers/process.ts';
import type { Outside } from '../sick/outside.ts';

const watchIntervalMs = 50;
/** Above this share of its limit, a node reports `memory_pressure`, and for 10 s afterwards. Another 5 s allow for the status request. */
const pressure = { share: 0.84, shownMs: 15_000 };
const jobs = ['load', 'second-load'];
const bytesOf = ({ pid }: Server): number => usageOf(pid).anonymousBytes || 0;
const ballast = new URL('../../../../test/e2e/limits/taken_memory.ts', import.meta.url);

interface Extras {
  /** So many rules fire on each series of the load. */
  readonly rules?: number;
  /** A further rule group, with the Alertmanager route and receiver of its alert. */
  readonly firing?: { readonly group: object; readonly route: object; readonly receiver: object };
  /** The size to which `fill` takes each node. */
  readonly filledBytes?: number;
}

export class Programs {
  readonly nodes: TestNodes = new TestNodes();
  /** One job for each load of a pair. */
  readonly targetsFiles: readonly string[] = jobs.map((job) => this.nodes.file(`${job}.json`, '[]'));
  servers: readonly Server[] = [];
  peakBytes = 0;
  #pressureEndMs = 0;
  #filledBytes = 0;
  #alertmanager: Server | undefined;
  #watch: NodeJS.Timeout | undefined;

  /** `count` 0 starts Prometheus. A process that passes the limit is killed, as in a container. */
  async start(count: number, limitBytes: number, outside: Outside, extras: Extras): Promise<void> {
    const config = this.#configure(outside, extras);
    this.#filledBytes = extras.filledBytes ?? 0;
    // An alert that is not renewed resolves after four times this delay, which has to be within the run.
    const flags = extras.firing === undefined ? [] : ['--rules.alert.resend-delay=5s'];
    await (count === 0
      ? this.#startPrometheus(config, limitBytes)
      : this.#startNodes(count, config, [...flags, `--memory.limit=${limitBytes}B`]));
    this.#watch = setInterval(() => {
      for (const server of this.#running()) {
        const bytes = bytesOf(server);
        this.peakBytes = Math.max(this.peakBytes, bytes);
        if (bytes > pressure.share * limitBytes) this.#pressureEndMs = Date.now() + pressure.shownMs;
        if (bytes > limitBytes) void server.kill();
      }
    }, watchIntervalMs);
  }

  /** Whether the kernel's figures have lately shown a program near its limit. */
  get isNearLimit(): boolean {
    return Date.now() < this.#pressureEndMs;
  }

  /** Returns the memory use of the program that uses the most. */
  usedBytes(): number {
    return Math.max(0, ...this.#running().map(bytesOf));
  }

  /** Adds ballast to each node, in place of the series that would take minutes to write. */
  async fill(): Promise<void> {
    for (const server of this.servers) {
      process.kill(server.pid, 'SIGUSR2');
      // A collection may free a little meanwhile.
      await server.waitFor('is filled', () => bytesOf(server) >= 0.95 * this.#filledBytes);
    }
  }

  #running(): Server[] {
    return this.servers.filter(({ exit }) => exit === null);
  }

  /** Writes all files but `prometheus.yml`, and returns its content. */
  #configure({ configuration }: Outside, { rules = 0, firing }: Extras): object {
    for (const [name, content] of Object.entries(configuration))
      this.nodes.file(name, JSON.stringify(content));
    const groups = Array.from({ length: rules }, (_, i): object => ({
      name: `storm-${i}`,
      rules: [{ alert: `Storm${i}`, expr: 'queue_length > 0', labels: { length: '{{ $value }}' } }],
    }));
    if (firing !== undefined) {
      groups.push(firing.group);
      const { route, receivers } = configuration['alertmanager.yml'] as {
        route: object;
        receivers: object[];
      };
      const routing = {
        route: { ...route, routes: [firing.route] },
        receivers: [...receivers, firing.receiver],
      };
      this.nodes.file('alertmanager.yml', JSON.stringify(routing));
    }
    this.nodes.file('storm.yml', JSON.stringify({ groups }));
    const given = configuration['prometheus.yml'] as { scrape_configs: object[] };
    const loads = jobs.map((job, i) => ({
      job_name: job,
      scrape_interval: '15s',
      file_sd_configs: [{ files: [this.targetsFiles[i]] }],
    }));
    return {
      ...given,
      rule_files: ['rules.yml', 'storm.yml'],
      scrape_configs: [...given.scrape_configs, ...loads],
    };
  }

  async #startNodes(count: number, config: object, ownFlags: readonly string[]): Promise<void> {
    this.nodes.file('prometheus.yml', JSON.stringify(config));
    const flags = [
      `--cluster.secret-file=${this.nodes.file('secret', 'the secret of this benchmark')}`,
      '--web.enable-pushgateway',
      `--alertmanager.config.file=${this.#path('alertmanager.yml')}`,
      ...ownFlags,
    ];
    const filled = this.#filledBytes > 0 && {
      preload: ballast,
      environment: { FILLED_MIB: `${this.#filledBytes / 2 ** 20}` },
    };
    const nodes = await this.nodes.addCluster(count, () => ({ flags, omit: ['workers'], ...filled }));
    this.servers = nodes;
    await Promise.all(nodes.map((node) => node.restart()));
    if (count > 1) await Promise.all(nodes.map((node) => node.replicated(count)));
  }

  async #startPrometheus(config: object, limitBytes: number): Promise<void> {
    const [web, alerts] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
    const alerting = { alertmanagers: [{ static_configs: [{ targets: [alerts] }] }] };
    this.nodes.file('prometheus.yml', JSON.stringify({ ...config, alerting }));
    const server = (name: string, address: string, flags: readonly string[]): Server =>
      new Server(
        name,
        [`--config.file=${this.#path(`${name}.yml`)}`, `--web.listen-address=${address}`, ...flags],
        this.#path(`${name}.log`),
        address,
        {
          executable: join(peersDirectory, name),
          // What Prometheus derives from a container's limit.
          environment: { GOMEMLIMIT: String(Math.round(limitBytes * 0.9)) },
        },
      );
    this.#alertmanager = server('alertmanager', alerts, [
      `--storage.path=${this.#path('alerts')}`,
      '--cluster.listen-address=',
    ]);
    this.servers = [
      server('prometheus', web, [
        `--storage.tsdb.path=${this.#path('data')}`,
        '--web.enable-remote-write-receiver',
      ]),
    ];
    await Promise.all([this.#alertmanager, ...this.servers].map((one) => one.restart()));
  }

  #path(name: string): string {
    return join(this.nodes.directory, name);
  }

  async close(): Promise<void> {
    clearInterval(this.#watch);
    await Promise.all([this.#alertmanager, ...this.servers].map((server) => server?.kill()));
    await this.nodes.close();
  }
}
