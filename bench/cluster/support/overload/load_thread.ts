/** The thread of a load. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { Agent, createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { Backlog } from './backlog.ts';
import { backlogSeries, type Load, type LoadOutcome, type LoadSpec } from './load.ts';

const graphSamples = 60;
const wideGraphPoints = [30, 120, 480] as const;
/** Prometheus' `remote_timeout`, `min_backoff` and `max_backoff`. */
const sender = { timeoutMs: 30_000, backoffMs: 30, backoffMaxMs: 5_000 };
const backlogStartMs = Date.now() - 30 * 60_000;

const { load, urls, targetsFile, durationMs, waits } = workerData as LoadSpec;
const outcome: LoadOutcome = { done: 0, responses: {} };
const agent = new Agent({ keepAlive: true, maxFreeSockets: 10_000 });
let endMs = Number.POSITIVE_INFINITY;

/** Resolves with the status and `Retry-After`. */
function send(client: number, path: string, body?: Uint8Array): Promise<readonly [number, number]> {
  const options = body && {
    method: 'POST',
    headers: { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' },
  };
  return new Promise((resolve) => {
    const sent = request(urls[client % urls.length] + path, { agent, timeout: sender.timeoutMs, ...options });
    sent.on('response', (response) =>
      response
        .resume()
        .on('close', () => resolve([response.statusCode ?? 0, Number(response.headers['retry-after'])])),
    );
    sent
      .on('timeout', () => sent.destroy())
      .on('error', () => resolve([0, 0]))
      .end(body);
  });
}

/** Retries as Prometheus does. */
async function deliver(client: number, path: string, body?: Uint8Array): Promise<boolean> {
  for (let backoffMs = sender.backoffMs; Date.now() < endMs; backoffMs *= 2) {
    const [status, retrySeconds] = await send(client, path, body);
    if (Number.isFinite(endMs)) outcome.responses[status] = (outcome.responses[status] ?? 0) + 1;
    if (status > 0 && status < 500) return status < 300;
    await sleep(retrySeconds * 1000 || Math.min(backoffMs, sender.backoffMaxMs));
  }
  return false;
}

/** Each of these prepares its load, and returns the function that starts it. */
type Start = () => void;

function writes({ connections, samples, series, pauseMs }: Load & { kind: 'writes' }): Start {
  const backlogs = Array.from(
    { length: backlogSeries / series },
    (_, i) => new Backlog(i * series, series, backlogStartMs),
  );
  const run = async (client: number): Promise<void> => {
    await sleep((pauseMs * client) / connections);
    for (let at = client; Date.now() < endMs; at = (at + connections) % backlogs.length) {
      if (await deliver(client, '/api/v1/write', backlogs[at]?.next(samples))) outcome.done += samples;
      if (pauseMs > 0) await sleep(pauseMs);
    }
  };
  return () => Array.from({ length: connections }, (_, client) => run(client));
}

function discover(groups: readonly object[]): void {
  writeFileSync(`${targetsFile}.new`, JSON.stringify(groups));
  renameSync(`${targetsFile}.new`, targetsFile);
}

async function targets({ targets: count, series, labelBytes }: Load & { kind: 'targets' }): Promise<Start> {
  const exposition = (): Buffer =>
    Buffer.from(
      Array.from(
        { length: series },
        () => `statements_total{sql="${randomBytes(labelBytes / 2).toString('hex')}"} 1\n`,
      ).join(''),
    );
  const bodies = Array.from({ length: Math.min(count, 60) }, exposition);
  const groups = await serve(count, (target) => bodies[target % bodies.length]);
  return () => discover(groups);
}

/** Resolves with the target groups of a server that has so many targets. */
async function serve(
  count: number,
  bodyOf: (target: number) => Buffer | undefined,
  labels = {},
): Promise<object[]> {
  const server = createServer({ keepAliveTimeout: 300_000 }, ({ url = '' }, response) => {
    response.setHeader('content-type', 'text/plain; version=0.0.4');
    response.end(bodyOf(Number(url.slice(1))), () => outcome.done++);
  });
  await once(server.listen({ port: 0, host: '127.0.0.1', backlog: 4_096 }), 'listening');
  return Array.from({ length: count }, (_, i) => ({
    targets: [`127.0.0.1:${(server.address() as AddressInfo).port}`],
    labels: { ...labels, instance: `load-${i}`, __metrics_path__: `/${i % 60}` },
  }));
}

async function growth({ targets: count, series, intervalMs }: Load & { kind: 'growth' }): Promise<Start> {
  let current = { value: 0, body: Buffer.from('queue_length{id="0"} 0\n') };
  const bodyOf = (): Buffer => {
    const value = Number.isFinite(endMs) ? (Math.floor(Date.now() / intervalMs) % 100_000) + 1 : 0;
    const line = (_: unknown, id: number): string => `queue_length{id="${id}"} ${value}\n`;
    if (value !== current.value)
      current = { value, body: Buffer.from(Array.from({ length: series }, line).join('')) };
    return current.body;
  };
  const timeoutMs = Math.min(intervalMs, 10_000);
  discover(
    await serve(count, bodyOf, {
      __scrape_interval__: `${intervalMs}ms`,
      __scrape_timeout__: `${timeoutMs}ms`,
    }),
  );
  while (outcome.done < count) await sleep(100);
  return () => {
    outcome.done = 0;
  };
}

async function storeSeries(job: string, series: number, samples: number): Promise<void> {
  for (let first = 0; first < series; first += 500) {
    const backlog = new Backlog(first, 500, backlogStartMs, job);
    for (let sent = 0; sent < samples; sent += graphSamples)
      await deliver(0, '/api/v1/write', backlog.next(500 * graphSamples));
  }
}

/** `queryOf` gets a new number each time. No two queries have the same text, so neither a cache nor an earlier run helps. */
function askers(
  clients: number,
  queryOf: (sent: number, client: number) => { query: string; points: number; node: number },
): Start {
  let sent = 0;
  const run = async (client: number): Promise<void> => {
    while (Date.now() < endMs) {
      const { query, points, node } = queryOf(sent++, client);
      const [start, end] = [`${backlogStartMs / 1000}`, `${backlogStartMs / 1000 + points / 2}`];
      const parameters = new URLSearchParams({ query, start, end, step: '0.5' });
      if (await deliver(node, `/api/v1/query_range?${parameters}`)) outcome.done++;
    }
  };
  return () => Array.from({ length: clients }, (_, client) => run(client));
}

async function graphs({ clients, series }: Load & { kind: 'graphs' }): Promise<Start> {
  await storeSeries('graphs', series, graphSamples);
  return askers(clients, (sent, client) => ({
    query: `sum by (instance) (rate({job="graphs", id!="${sent}"}[10s]))`,
    points: graphSamples,
    node: client,
  }));
}

async function wideGraphs({ clients, series }: Load & { kind: 'wide graphs' }): Promise<Start> {
  await storeSeries('wide', series, Math.max(...wideGraphPoints));
  return askers(clients, (sent, client) => ({
    query: `{job="wide", id!="${sent}"}`,
    points: wideGraphPoints[client % wideGraphPoints.length] ?? 0,
    node: 0,
  }));
}

function prepare(): Start | Promise<Start> {
  if (load.kind === 'writes') return writes(load);
  if (load.kind === 'growth') return growth(load);
  if (load.kind === 'wide graphs') return wideGraphs(load);
  return load.kind === 'targets' ? targets(load) : graphs(load);
}

const start = await prepare();
if (waits === true && parentPort !== null) {
  parentPort.postMessage('prepared');
  await once(parentPort, 'message');
}
endMs = Date.now() + durationMs;
start();
parentPort?.on('message', () => parentPort?.postMessage(outcome));
if (waits !== true) parentPort?.postMessage('started');
await sleep(durationMs);
discover([]);
parentPort?.postMessage(outcome);
