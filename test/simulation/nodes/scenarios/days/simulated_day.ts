/** Runs a day on a virtual cluster. Scrapes, discovery and notifications use the product's HTTP clients, down to the connection. */
import { idempotencyHeader } from '../../../../../src/alerts/alertmanager/index.ts';
import { delay } from '../../../../../src/lib/base/index.ts';
import { HttpConnections } from '../../../../../src/lib/http/dispatcher.ts';
import type { ExchangeOptions, Reply } from '../../../../../src/lib/http/exchange.ts';
// Workers import it lazily, and loading files takes real time.
import '../../../../../src/remote/index.ts';
import { VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { type Day, type NodeEvent, reloadTimes, secondMs } from './day.ts';
import { isExplained } from './delays.ts';
import { type AddressOf, alertmanagerFile, policyFile, ruleFile, scrapeSections } from './files.ts';
import { Fleet } from './fleet.ts';
import { judge, type StoredSeries, type Verdict } from './judge.ts';

const addressOf: AddressOf = (name) => `${name}.test:80`;
/** A healthy network and disk. */
const pace = { lateMs: 20, copyMs: 100, diskMs: 0 };
/** A write or a query takes a few messages, each within `pace.lateMs`. */
const raceMs = 200;
/** For the cluster to elect its alert leader and commit its settings. */
const settleMs = 20 * secondMs;
const statusIntervalMs = 15 * secondMs;

export class SimulatedDay {
  readonly cluster: VirtualCluster;
  readonly fleet: Fleet;
  readonly #day: Day;
  /** The first of each kind. */
  readonly #complaints = new Map<string, string>();

  constructor(day: Day) {
    const { seed, nodes, workers, shards, copies } = day;
    this.#day = day;
    this.cluster = new VirtualCluster({
      ...{ seed, nodes, workers, shards, copies, pace },
      alertmanager: alertmanagerFile(day, addressOf),
      policy: policyFile(day),
      hasRealNotifiers: true,
      hasRealScrapeClients: true,
      onWarning: (nodeId, message) => this.#complain(message, `${nodeId} warns`),
    });
    this.fleet = new Fleet(day, this.cluster.world.clock, addressOf);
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
    await cluster.pause(settleMs);
    // The day starts at a round time of the trace.
    await cluster.pause(100 * secondMs - (cluster.world.clock.monotonicMs() % (100 * secondMs)));
    fleet.startMs = cluster.world.clock.nowMs();
    cluster.note('====== the day starts');
    await Promise.all([
      this.#reload(),
      this.#watch(),
      fleet.send((body) => this.#write(body)),
      ...this.#day.events.map((event) => this.#disturb(event)),
    ]);
    // The last evaluations store their results.
    await fleet.waitUntil(this.#day.durationMs + 5 * secondMs);
    const { differences, counts } = await judge({ fleet, raceMs, query: (...args) => this.#query(...args) });
    return { counts, differences: [...cluster.faults, ...differences, ...this.#complaints.values()] };
  }

  #anyNode(): VirtualNode {
    return this.cluster.world.stream('clients').oneOf(this.cluster.nodes.filter(({ isReady }) => isReady));
  }

  /** `what` is a problem's code, or the message of a warning. */
  #complain(what: string, details: string): void {
    const { startMs, nowMs } = this.fleet;
    if (startMs === 0 || isExplained(this.#day, what, nowMs) || this.#complaints.has(what)) return;
    this.#complaints.set(what, `at ${(nowMs / 1000).toFixed(3)} s, ${details}: ${what}`);
  }

  async #reload(): Promise<void> {
    for (const timeMs of reloadTimes(this.#day)) {
      await this.fleet.waitUntil(timeMs);
      this.cluster.note('====== reload');
      const sections = scrapeSections(this.#day, timeMs, addressOf);
      await this.cluster.reload({ sections, rules: ruleFile(this.#day, timeMs) });
    }
  }

  /** Looks at the status and a dashboard now and then, as an operator does. */
  async #watch(): Promise<void> {
    const { cluster, fleet } = this;
    const { version } = cluster.table;
    for (let timeMs = statusIntervalMs; timeMs <= this.#day.durationMs; timeMs += statusIntervalMs) {
      await fleet.waitUntil(timeMs);
      if (cluster.table.version !== version) this.#complain('the shard table has changed', 'a move');
      try {
        const node = this.#anyNode();
        const { verdict } = await node.use(({ status }) => status.view());
        for (const { code, reason } of verdict.problems) this.#complain(code, `the status says "${reason}"`);
        if ((await node.query('count(up)', cluster.world.clock.nowMs())) === undefined)
          this.#complain('a query has warnings', node.id);
      } catch (error) {
        this.#complain('a request fails', `${error}`);
      }
    }
  }

  async #write(body: Uint8Array): Promise<void> {
    const { cluster, fleet } = this;
    while (fleet.nowMs < this.#day.durationMs + statusIntervalMs) {
      try {
        const { signal } = new AbortController();
        const response = await this.#anyNode().receive((remote) => remote.write(body.slice(), 1, signal, {}));
        if (response.status < 300) return;
        this.#complain('a write fails', JSON.stringify(response));
      } catch (error) {
        this.#complain('a write fails', `${error}`);
      }
      await cluster.pause(secondMs);
    }
    cluster.fault('a write is never acknowledged');
  }

  async #disturb({ kind, atMs, node: index, downMs }: NodeEvent): Promise<void> {
    const { cluster } = this;
    await this.fleet.waitUntil(atMs);
    const node = kind === 'join' ? cluster.add('node') : (cluster.nodes[index] as VirtualNode);
    cluster.note(`====== ${kind} ${node.id}`);
    if (kind === 'kill') return node.kill();
    if (kind === 'restart') await node.stop().then(() => cluster.pause(downMs));
    await node.start();
  }

  async #query(expr: string, atMs: number): Promise<readonly StoredSeries[]> {
    const range = { startMs: atMs, endMs: atMs, stepMs: 1, instant: true };
    const { data, warnings = [] } = await this.#anyNode().answer(expr, range);
    if (warnings.length > 0) this.#complain('a query has warnings', `${expr}: ${warnings}`);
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
