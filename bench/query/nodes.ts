/**
 * The suite of `promql/suite` asked of one, three and six nodes that hold the same data, two replicas of each shard where there are several,
 * beside a real Prometheus in the same run; CPU is that of all nodes together. Then what eight clients at once get for a core
 * that is used, of the suite and of a small query, and what that one takes, which is mostly the way to the data and back. All servers are asked
 * in turn: what the machine does meanwhile happens to each.
 *
 * All run on one machine, so that more nodes do not answer sooner here. TORCHRING_BENCH_TARGETS is how many targets there are,
 * TORCHRING_BENCH_QUERY part of the names of the queries (`none`: only small ones and clients), TORCHRING_BENCH_NODES the numbers of nodes, separated by commas, or 0 for
 * Prometheus alone.
 */
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../src/lib/base/index.ts';
import { freePorts, peersDirectory } from '../../src/lib/base/testing/peer.ts';
import { BenchCluster } from '../cluster/support/bench_cluster.ts';
import type { Figure } from '../figure.ts';
import { feedInTurn } from '../peers/measure.ts';
import { prometheus } from '../peers/peer.ts';
import { startProcess } from '../peers/process.ts';
import { recordRequests } from '../peers/requests.ts';
import { type Asked, ask, askInTurn } from '../promql/support/http_runs.ts';
import { type BenchQuery, chosenQueries, leadMs, rangeMs } from '../promql/support/queries.ts';
import { median } from '../tsdb/support/goal.ts';
import { intervalMs, QuerySet } from '../workload/query_set.ts';

const targetsDefault = 100;
const rounds = (leadMs + rangeMs) / intervalMs + 1;
const clients = 8;
const clientsMs = 4_000;
const clientTurns = 5;
/**
 * A node runs for months, and V8 takes a minute to compile all that answers a query: until then that compiling, and code
 * that is not compiled, would be measured as if they never ended.
 */
const warmUpMs = 60_000;
const smallRuns = 500;
/** What dashboards ask all the time: one series of each target. */
const small: BenchQuery = {
  name: 'a small query',
  text: 'sum by (l) (rate(requests_total{path="/v1/items/1"}[5m]))',
};

interface Server extends Asked {
  readonly name: string;
  readonly writeUrls: readonly string[];
  readonly stop: () => Promise<void>;
}

export default async function* nodes(): AsyncGenerator<Figure> {
  const targets = Number(process.env['TORCHRING_BENCH_TARGETS'] ?? targetsDefault);
  const sizes = (process.env['TORCHRING_BENCH_NODES'] ?? '1,3,6').split(',').map(Number).filter(Boolean);
  const endMs = Math.floor(systemClock.nowMs() / 60_000) * 60_000 - 60_000;
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-nodes-'));
  const servers: Server[] = [];
  try {
    const path = join(root, 'requests');
    await recordRequests(path, new QuerySet({ targets, startMs: endMs - rangeMs - leadMs }), rounds);
    if (peersDirectory !== '' && existsSync(join(peersDirectory, prometheus.program)))
      servers.push(await startPrometheus(root));
    for (const count of sizes) servers.push(await startNodes(root, count));
    for (const { writeUrls } of servers) await feedInTurn(writeUrls, path);
    yield* ofSuite(servers, endMs);
    yield* ofSmall(servers, endMs);
  } finally {
    await Promise.all(servers.map(({ stop }) => stop()));
    await rm(root, { recursive: true, force: true });
  }
}

async function startPrometheus(root: string): Promise<Server> {
  const [port = 0] = await freePorts(1);
  const flags = await prometheus.flags(join(root, 'prometheus'), port);
  const { program, readyPath, writePath } = prometheus;
  const { url, usage, stop } = await startProcess({
    program,
    flags,
    port,
    readyPath,
    logFile: join(root, 'log'),
  });
  return {
    name: 'Prometheus',
    url,
    writeUrls: [url + writePath],
    cpuSeconds: () => usage().cpuSeconds,
    stop,
  };
}

async function startNodes(root: string, count: number): Promise<Server> {
  const directory = join(root, `of-${count}`);
  const cluster = await BenchCluster.start({ directory, nodes: count, copies: Math.min(2, count) });
  return {
    name: count === 1 ? '1 node' : `${count} nodes`,
    url: cluster.nodes[0]?.url ?? '',
    writeUrls: cluster.nodes.map(({ url }) => `${url}/api/v1/write`),
    cpuSeconds: () => cluster.cpuSeconds,
    stop: () => cluster.stop(),
  };
}

/** A value of each server, beside that of Prometheus where it is among them. */
function figures(
  servers: readonly Server[],
  what: string,
  unit: string,
  values: readonly number[],
): Figure[] {
  const peer =
    servers[0]?.name === 'Prometheus' ? { peer: 'Prometheus', peerValue: values[0] as number } : {};
  return servers.map(({ name }, i) => ({
    figure: `${what}: ${name}`,
    value: values[i] as number,
    unit,
    ...(i > 0 ? peer : {}),
  }));
}

async function* ofSuite(servers: readonly Server[], endMs: number): AsyncGenerator<Figure> {
  if (chosenQueries().length === 0) return;
  for await (const timed of askInTurn(servers, endMs)) {
    yield* figures(
      servers,
      `${timed[0]?.query}, wall`,
      'ms',
      timed.map(({ medianMs }) => medianMs),
    );
    yield* figures(
      servers,
      `${timed[0]?.query}, CPU`,
      'ms',
      timed.map(({ cpuMs }) => cpuMs),
    );
  }
  const rates: number[] = [];
  for (const server of servers)
    rates.push(await perCore(server, [...chosenQueries(), ...chosenQueries()].values(), endMs));
  yield* figures(servers, `${clients} clients, the suite`, 'queries/s and core', rates);
}

async function* ofSmall(servers: readonly Server[], endMs: number): AsyncGenerator<Figure> {
  for (const server of servers)
    await perCore(server, smallOnes(server.name === 'Prometheus' ? clientsMs : warmUpMs), endMs);
  const rates = await mediansInTurn(servers, clientTurns, (server) =>
    perCore(server, smallOnes(clientsMs), endMs),
  );
  yield* figures(servers, `${clients} clients, ${small.name}`, 'queries/s and core', rates);
  const spent = await mediansInTurn(servers, smallRuns, async (server) => {
    const startMs = performance.now();
    await ask(server, small, endMs);
    return performance.now() - startMs;
  });
  yield* figures(servers, `${small.name}, wall`, 'ms', spent);
}

async function mediansInTurn(
  servers: readonly Server[],
  turns: number,
  measure: (server: Server) => Promise<number>,
): Promise<number[]> {
  const all = servers.map((server) => ({ server, values: [] as number[] }));
  for (let turn = 0; turn < turns; turn++)
    for (const { server, values } of all) values.push(await measure(server));
  return all.map(({ values }) => median(values));
}

function* smallOnes(forMs: number): Generator<BenchQuery> {
  for (const untilMs = performance.now() + forMs; performance.now() < untilMs; ) yield small;
}

/** Queries that are answered in a second of CPU, where each of eight clients asks the next of these. */
async function perCore(server: Asked, queries: IterableIterator<BenchQuery>, endMs: number): Promise<number> {
  const before = server.cpuSeconds();
  let answered = 0;
  const client = async (): Promise<void> => {
    for (const query of queries) {
      await ask(server, query, endMs);
      answered++;
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
  return answered / (server.cpuSeconds() - before);
}
