/** Runs a day on a virtual cluster. Scrapes, discovery and notifications use the product's HTTP clients, down to the connection. */
import { idempotencyHeader } from '../../../../../src/alerts/alertmanager/index.ts';
import { delay } from '../../../../../src/lib/base/index.ts';
import { HttpConnections } from '../../../../../src/lib/http/dispatcher.ts';
import type { ExchangeOptions, Reply } from '../../../../../src/lib/http/exchange.ts';
// Workers import it lazily, and loading files takes real time.
import '../../../../../src/remote/index.ts';
import { VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualConfig } from '../../simulator/config.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { Complaints, watchIntervalMs } from './complaints.ts';
import { type Day, killTimes, type NodeEvent, reloadTimes, secondMs } from './day.ts';
import { type AddressOf, alertmanagerFile, oddFiles, policyFile, ruleFile, scrapeSections } from './files.ts';
import { Fleet } from './fleet.ts';
import { judge, type StoredSeries, storedQuery, type Verdict } from './judge.ts';

const addressOf: AddressOf = (name) => `${name}.test:80`;
/** A healthy network and disk. */
const pace = { lateMs: 20, copyMs: 100, diskMs: 0 };
/** A write or a query takes a few messages, each within `pace.lateMs`. */
const raceMs = 200;
/** In the trace's time. By then the cluster has elected its alert leader and committed its settings. */
const dayStartsMs = 30 * secondMs;

/** How long before a reload the first node of a rollout gets the files. */
const canaryMs = 20 * secondMs;

export class SimulatedDay {
  readonly cluster: VirtualCluster;
  readonly fleet: Fleet;
  readonly #day: Day;
  readonly #complaints: Complaints;
  /** Read before a node is killed that has the only replica of its shards. */
  #storedBeforeLoss: readonly StoredSeries[] | undefined;

  constructor(day: Day) {
    const { seed, nodes, workers, shards, copies } = day;
    this.#day = day;
    this.cluster = new VirtualCluster({
      ...{ seed, nodes, workers, shards, copies, pace },
      alertmanager: alertmanagerFile(day, addressOf),
      policy: policyFile(day),
      hasBuiltinAlerts: true,
      hasRealNotifiers: true,
      hasRealScrapeClients: true,
      onWarning: (nodeId, message) => this.#complaints.add(message, `a warning of ${nodeId}`),
    });
    this.fleet = new Fleet(day, this.cluster.world.clock, addressOf);
    this.#complaints = new Complaints(this.fleet);
  }

  async run(): Promise<Verdict> {
    // A mock would keep the arguments of every call.
    const { exchange } = HttpConnections.prototype;
    HttpConnections.prototype.exchange = (url, options) => this.#exchange(url, options);
    try {
      return await this.cluster.world.runUntil(this.#run());
    } finally {
      HttpConnections.prototype.exchange = exchange;
    }
  }

  async #run(): Promise<Verdict> {
    const { cluster, fleet } = this;
    await cluster.start();
    await this.#oddNode?.reload(this.#oddFiles());
    await cluster.pause(dayStartsMs - cluster.world.clock.monotonicMs());
    fleet.startMs = cluster.world.clock.nowMs();
    cluster.note('====== the day starts');
    await Promise.all([
      this.#reload(),
      this.#watch(),
      fleet.send((body) => this.#write(body)),
      fleet.flood((body) => this.#post(body).catch(() => undefined)),
      ...this.#day.events.map((event) => this.#disturb(event)),
    ]);
    // The last evaluations store their results.
    await fleet.waitUntil(this.#day.durationMs + 5 * secondMs);
    const stored = this.#storedBeforeLoss ?? (await this.#readStored(this.#day.durationMs));
    const { differences, counts } = judge({ fleet, raceMs, stored });
    this.#complaints.noteOwnPages();
    return { counts, differences: [...cluster.faults, ...differences, ...this.#complaints.all] };
  }

  #anyNode(): VirtualNode {
    return this.cluster.world.stream('clients').oneOf(this.cluster.nodes.filter(({ isReady }) => isReady));
  }

  async #reload(): Promise<void> {
    for (const timeMs of reloadTimes(this.#day)) {
      const files = {
        sections: scrapeSections(this.#day, timeMs, addressOf),
        rules: ruleFile(this.#day, timeMs),
      };
      if (this.#day.oddFiles !== undefined) await this.#rollOut(files, timeMs);
      else {
        await this.fleet.waitUntil(timeMs);
        this.cluster.note('====== reload');
        await this.cluster.reload(files);
      }
    }
  }

  get #oddNode(): VirtualNode | undefined {
    return this.#day.oddFiles && this.cluster.nodes[this.#day.oddFiles.node];
  }

  #oddFiles(): VirtualConfig {
    return this.#day.oddFiles ? oddFiles(this.#day.oddFiles.kind, this.#day, addressOf) : {};
  }

  /** One node reloads early, which must change nothing. The others are then reloaded through any one of them. */
  async #rollOut(files: VirtualConfig, timeMs: number): Promise<void> {
    const { cluster, fleet } = this;
    const updated = cluster.nodes.filter((node) => node !== this.#oddNode);
    const chance = cluster.world.stream('rollouts');
    await fleet.waitUntil(timeMs - canaryMs);
    await chance.oneOf(updated).reload(files);
    await fleet.waitUntil(timeMs);
    cluster.note('====== reload');
    for (const node of updated) node.write(files);
    await chance.oneOf(updated).requestReload();
  }

  /** Looks at the status and a dashboard now and then, as an operator does. */
  async #watch(): Promise<void> {
    const { cluster, fleet } = this;
    this.#complaints.noteTable(cluster.table.shards);
    for (let timeMs = watchIntervalMs; timeMs <= this.#day.durationMs; timeMs += watchIntervalMs) {
      await fleet.waitUntil(timeMs);
      this.#complaints.noteTable(cluster.table.shards);
      try {
        const node = this.#anyNode();
        const { verdict } = await node.use(({ status }) => status.view());
        for (const { code, reason } of verdict.problems) this.#complaints.add(code, reason);
        if ((await node.query('count(up)', cluster.world.clock.nowMs())) === undefined)
          this.#complaints.add('a query has warnings', node.id);
      } catch (error) {
        this.#complaints.add('a request fails', `${error}`);
      }
    }
  }

  #post(body: Uint8Array) {
    const { signal } = new AbortController();
    return this.#anyNode().receive((remote) => remote.write(body.slice(), 1, signal, {}));
  }

  async #write(body: Uint8Array): Promise<void> {
    const { cluster, fleet } = this;
    while (fleet.nowMs < this.#day.durationMs + watchIntervalMs) {
      try {
        const response = await this.#post(body);
        if (response.status < 300) return;
        this.#complaints.add('a write fails', JSON.stringify(response));
      } catch (error) {
        this.#complaints.add('a write fails', `${error}`);
      }
      await cluster.pause(secondMs);
    }
    cluster.fault('a write is never acknowledged');
  }

  async #disturb(event: NodeEvent): Promise<void> {
    const { kind, atMs, node: index, downMs } = event;
    const { cluster } = this;
    await this.fleet.waitUntil(atMs);
    if (kind === 'kill' && this.#day.copies === 1) this.#storedBeforeLoss = await this.#readStored(atMs);
    const node = kind === 'join' ? cluster.add('node') : (cluster.nodes[index] as VirtualNode);
    if (kind === 'join') node.write(this.#oddFiles());
    cluster.note(`====== ${kind} ${node.id}`);
    if (kind === 'kill') return node.kill();
    if (kind === 'crashes') return this.#crash(node, event);
    if (kind === 'restart') await node.stop().then(() => cluster.pause(downMs));
    await node.start();
  }

  async #crash(node: VirtualNode, event: NodeEvent): Promise<void> {
    for (const timeMs of killTimes(event, this.#day)) {
      await this.fleet.waitUntil(timeMs);
      this.cluster.note(`====== ${node.id} crashes`);
      node.kill();
      await this.cluster.pause(event.downMs);
      await node.start();
    }
  }

  async #readStored(timeMs: number): Promise<readonly StoredSeries[]> {
    const [expr, atMs] = [storedQuery(timeMs), this.fleet.startMs + timeMs];
    const range = { startMs: atMs, endMs: atMs, stepMs: 1, instant: true };
    const { data, warnings = [] } = await this.#anyNode().answer(expr, range);
    if (warnings.length > 0) this.#complaints.add('a query has warnings', `${expr}: ${warnings}`);
    return (data as { result: StoredSeries[] }).result;
  }

  async #exchange({ pathname: path }: URL, options: ExchangeOptions): Promise<Reply> {
    const { headers, signal, receive, onConnect } = options;
    const { clock } = this.cluster.world;
    signal.throwIfAborted();
    if (this.fleet.refuses(path)) {
      await delay(clock, 1, signal);
      throw new Error('connection refused');
    }
    onConnect?.(undefined);
    const idempotencyKey = new Headers(headers).get(idempotencyHeader) ?? undefined;
    const response = this.fleet.respond({ path, body: String(options.body), idempotencyKey });
    await delay(clock, Math.min(response.afterMs, this.#day.durationMs), signal);
    const reply = { status: response.status, headers: response.headers ?? {} };
    receive(reply)?.(new TextEncoder().encode(response.body));
    return reply;
  }
}
