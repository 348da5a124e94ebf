/**
 * `npm test -- real-day [--minutes N] [--seed S] [--kill] [--join]`: a day of the simulator with real processes. Three
 * nodes run beside the real Prometheus and Alertmanager, each side with its own copy of the fleet. Both sides must
 * equal the reference, which checks the reference too, and `torchring compare` must find no difference.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { parseArgs } from 'node:util';
import { idempotencyHeader } from '../../../src/alerts/alertmanager/index.ts';
import { runCli } from '../../../src/cli/cli.ts';
import { delay, systemClock } from '../../../src/lib/base/index.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import type { Server } from '../../harness/child.ts';
import type { TestNode } from '../../harness/node.ts';
import { type Cleanup, startCluster, startJoiner, testDirectory } from '../../harness/nodes.ts';
import { Complaints, watchIntervalMs } from '../../simulation/nodes/scenarios/days/complaints.ts';
import {
  type Day,
  type Job,
  type NodeEvent,
  reloadTimes,
  secondMs,
} from '../../simulation/nodes/scenarios/days/day.ts';
import { drawDay, features, largeFeatures } from '../../simulation/nodes/scenarios/days/draw_day.ts';
import { alertmanagerFile, ruleFile, scrapeSections } from '../../simulation/nodes/scenarios/days/files.ts';
import { Fleet } from '../../simulation/nodes/scenarios/days/fleet.ts';
import { judge, type StoredSeries, storedQuery } from '../../simulation/nodes/scenarios/days/judge.ts';
import { api } from './compare.ts';
import { startReal } from './programs.ts';

/** Allows for a busy machine, and is well below the shortest scrape interval, 3 s. */
const raceMs = 1_000;
const writeAttemptsMax = 60;

const print = (line: string): void => void process.stdout.write(`${line}\n`);

/** One of the two installations, with its fleet and its files. */
class Side {
  readonly name: string;
  readonly fleet: Fleet;
  readonly directory: string;
  /** Those that scrape and evaluate rules, and are running. */
  servers: Server[] = [];
  /** More sections of prometheus.yml. */
  sections: object = {};
  #address = '';

  constructor(context: Cleanup, name: string, day: Day) {
    this.name = name;
    this.directory = testDirectory(context);
    this.fleet = new Fleet(day, systemClock, () => this.#address);
  }

  get url(): string {
    return this.servers[0]?.url ?? '';
  }

  /** Returns the file's path. */
  file(name: string, content: string): string {
    writeFileSync(join(this.directory, name), content);
    return join(this.directory, name);
  }

  /** Starts the fleet's server. Resolves with the path of alertmanager.yml. */
  async listen(context: Cleanup): Promise<string> {
    const server = createServer(async (request, response) => {
      const body = await text(request).catch(() => undefined);
      if (body === undefined) return;
      const idempotencyKey = request.headers[idempotencyHeader.toLowerCase()]?.toString();
      const reply = this.fleet.respond({ path: request.url ?? '', body, idempotencyKey });
      if (!Number.isFinite(reply.afterMs)) return;
      setTimeout(() => response.writeHead(reply.status, reply.headers).end(reply.body), reply.afterMs);
    }).listen(0, '127.0.0.1');
    // A scrape that met a closing connection would be sent twice.
    server.keepAliveTimeout = 0;
    await once(server, 'listening');
    context.after(() => {
      server.close();
      server.closeAllConnections();
    });
    this.#address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    return this.file(
      'alertmanager.yml',
      alertmanagerFile(this.fleet.day, () => this.#address),
    );
  }

  /** Resolves when the day is over. */
  async run(): Promise<void> {
    await Promise.all([this.#reload(), this.fleet.send((body) => this.#write(body))]);
    // The last evaluations store their results.
    await this.fleet.waitUntil(this.fleet.day.durationMs + 5 * secondMs);
  }

  async differences(isAlertmanager: boolean): Promise<string[]> {
    const { fleet } = this;
    const { durationMs } = fleet.day;
    const time = `${(fleet.startMs + durationMs) / secondMs}`;
    const { data, error } = await api(this.url, 'query', { query: storedQuery(durationMs), time });
    if (error !== undefined) throw new Error(`${this.name}: ${error}`);
    const stored = (data as { result: StoredSeries[] }).result;
    const { differences, counts } = judge({ fleet, stored, raceMs, isAlertmanager });
    print(`${this.name}: ${counts.scrapes} scrapes, ${counts.states} alert states and ${counts.pages} pages`);
    return differences.map((difference) => `${this.name}: ${difference}`);
  }

  async #reload(): Promise<void> {
    const { day } = this.fleet;
    for (const timeMs of reloadTimes(day)) {
      await this.fleet.waitUntil(timeMs);
      const sections = { ...this.sections, ...scrapeSections(day, timeMs, () => this.#address) };
      const rules = this.file('rules.yml', ruleFile(day, timeMs));
      this.file('prometheus.yml', JSON.stringify({ ...sections, rule_files: [rules] }));
      await Promise.all(this.servers.map((server) => this.#reloadServer(server)));
    }
  }

  async #reloadServer(server: Server): Promise<void> {
    const response = await server.post('/-/reload').catch(() => undefined);
    // It may have been killed meanwhile.
    if (response?.ok !== true && this.servers.includes(server))
      throw new Error(`${server.name} failed to reload: ${await response?.text()}`);
  }

  async #write(body: Uint8Array): Promise<void> {
    for (let attempt = 0; attempt < writeAttemptsMax; attempt++) {
      const request = { method: 'POST', body, signal: AbortSignal.timeout(30 * secondMs) };
      const response = await fetch(`${this.url}/api/v1/write`, request).catch(() => undefined);
      if (response?.ok) return;
      await delay(systemClock, secondMs);
    }
    throw new Error(`${this.name} does not accept a write`);
  }
}

async function startPrometheus(context: Cleanup, day: Day): Promise<Side> {
  const side = new Side(context, 'Prometheus', { ...day, events: [] });
  const [prometheusPort = 0, alertmanagerPort = 0] = await freePorts(2);
  const { address } = await startReal(context, 'alertmanager', alertmanagerPort, [
    `--config.file=${await side.listen(context)}`,
    `--storage.path=${side.directory}/alertmanager`,
    '--cluster.listen-address=',
  ]);
  side.sections = { alerting: { alertmanagers: [{ static_configs: [{ targets: [address] }] }] } };
  const prometheus = await startReal(context, 'prometheus', prometheusPort, [
    `--config.file=${side.file('prometheus.yml', JSON.stringify(side.sections))}`,
    `--storage.tsdb.path=${side.directory}/tsdb`,
    '--web.enable-lifecycle',
    '--web.enable-remote-write-receiver',
  ]);
  side.servers = [prometheus];
  return side;
}

/** Resolves with the side, and with what makes the day's events happen and reports the cluster's complaints. */
async function startTorchring(context: Cleanup, day: Day): Promise<[Side, () => Promise<string[]>]> {
  const side = new Side(context, 'Torchring', day);
  const { fleet } = side;
  const flags = [`--alertmanager.config.file=${await side.listen(context)}`];
  const config = side.file('prometheus.yml', '{}');
  const founders = await startCluster(context, day.nodes, config, flags);
  const nodes = [...founders];
  await nodes[0]?.replicated(day.nodes);
  side.servers = nodes;

  const disturb = async ({ kind, atMs }: NodeEvent): Promise<void> => {
    await fleet.waitUntil(atMs);
    if (kind === 'join') {
      const node = await startJoiner(context, founders, config, flags);
      nodes.push(node);
      // The files may have changed while it started.
      await node.post('/-/reload');
      print(`${node.id} has joined`);
      return;
    }
    const { leader } = await (nodes[0] as TestNode).view();
    const index = nodes.findIndex(({ id }) => id === leader);
    await nodes.splice(index, 1)[0]?.kill();
    print(`${leader}, the leader, is killed`);
  };
  const complaints = new Complaints(fleet);
  const watch = async (): Promise<void> => {
    for (let timeMs = watchIntervalMs; timeMs <= day.durationMs; timeMs += watchIntervalMs) {
      await fleet.waitUntil(timeMs);
      const view = await nodes[0]?.view().catch((error) => complaints.add('a request fails', `${error}`));
      if (view) complaints.noteTable(view.shards);
      for (const { code, reason } of view?.verdict.problems ?? []) complaints.add(code, reason);
    }
  };
  const operate = async (): Promise<string[]> => {
    await Promise.all([watch(), ...day.events.map(disturb)]);
    return complaints.all.map((complaint) => `${side.name}: ${complaint}`);
  };
  return [side, operate];
}

async function runDay(context: Cleanup, day: Day): Promise<string[]> {
  const [[ours, operate], real] = [await startTorchring(context, day), await startPrometheus(context, day)];
  print(`Torchring is at ${ours.url} and Prometheus at ${real.url}, for ${day.durationMs / 60_000} minutes`);
  const startMs = systemClock.nowMs();
  for (const { fleet } of [ours, real]) fleet.startMs = startMs;
  const [complaints] = await Promise.all([operate(), ours.run(), real.run()]);
  const differences = [...(await real.differences(true)), ...(await ours.differences(false)), ...complaints];
  const write = (output: string): void => void process.stdout.write(output);
  const range = [`--start=${startMs / secondMs}`, `--end=${(startMs + day.durationMs) / secondMs}`];
  const ignored = [
    // The two sides may scrape these targets an hour apart.
    '--ignore={job="hourly"}',
    // A failure can fall between two evaluations of one side only. The reference has judged this alert on each side.
    '--ignore={alertname="flaky_down"}',
  ];
  const exitCode = await runCli(['compare', real.url, ours.url, ...ignored, ...range], {
    out: write,
    error: write,
  });
  return exitCode === 0 ? differences : [...differences, `torchring compare exits with ${exitCode}`];
}

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '10' },
    seed: { type: 'string', default: '1' },
    kill: { type: 'boolean', default: false },
    join: { type: 'boolean', default: false },
  },
});
const [minutes, seed] = [Number(values.minutes), Number(values.seed)];
if (!(minutes >= 1) || !Number.isSafeInteger(seed))
  throw new Error('--minutes and --seed take numbers from 1 on');
const drawn = drawDay({
  ...{ seed, minutes, nodes: 3, copies: 2 },
  features: features.filter((feature) => !largeFeatures.includes(feature)),
  disturbances: (['kill', 'join'] as const).filter((kind) => values[kind]),
});

// A reload of `static_configs` restarts all of the job's scrape loops in Prometheus, which can end a series an interval early.
const jobs = drawn.jobs.map((job): Job => (job.name === 'pods' ? { ...job, kind: 'discovered' } : job));
const day = { ...drawn, jobs };

const ends: (() => unknown)[] = [];
const context = { after: (end: () => unknown) => void ends.push(end) } as Cleanup;
async function endAll(exitCode: number): Promise<never> {
  for (const end of ends.splice(0).reverse()) await end();
  // After a failure, the rest of the day is still scheduled.
  process.exit(exitCode);
}
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => void endAll(130));
const differences = await runDay(context, day).catch((error: Error) => [`${error.stack}`]);
print([...differences, `${differences.length} differences`].join('\n'));
await endAll(differences.length === 0 ? 0 : 1);
