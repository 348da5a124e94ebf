/** A node's entrances with their real sizes, behind a real listener. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientRequest, request } from 'node:http';
import { type TestContext, test } from 'node:test';
import fastify, { type RouteHandlerMethod } from 'fastify';
import { type Entrance, Registry, silentLogger } from '../../lib/base/index.ts';
import { until } from '../../lib/base/testing/until.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { admitRequests, limitRequests, needs, queuedAs, senderOf } from '../../server/api/index.ts';
import { MemoryAccount } from '../memory_account.ts';
import type { WorkerSettings } from '../worker/start_worker.ts';
import { createEntrances } from './entrances.ts';

const mebibyte = 2 ** 20;
const collector = 'opentelemetry-collector-contrib/0.165.0';

function entrancesOf(limitBytes: number, usedShare = 0) {
  const clock = new VirtualClock();
  const account = new MemoryAccount(limitBytes, clock, {
    usedBytes: () => limitBytes * usedShare,
    bufferBytes: () => 0,
    threadBytes: () => 0,
    heapShare: () => 0,
    collect: () => undefined,
  });
  const settings = { layout: { workers: 2 } } as WorkerSettings;
  return {
    clock,
    ...createEntrances(settings, { clock, log: silentLogger, registry: new Registry() }, account),
  };
}

function fill(entrance: Entrance, cost: number): number {
  for (let i = 0; i < 10_000; i++) entrance.tryEnter({ source: 'one', cost });
  return entrance.used;
}

test('uploads and unsent responses get an eighth of the memory limit, and less as the memory fills', () => {
  for (const name of ['uploads', 'unretriedUploads', 'responses'] as const) {
    const mebibytes = (usedShare: number) =>
      fill(entrancesOf(1024 * mebibyte, usedShare)[name], mebibyte) / mebibyte;
    assert.deepEqual([0, 0.75, 0.95].map(mebibytes), [128, 58, 8], name);
  }
  assert.equal(entrancesOf(1024 * mebibyte).bodyBytesMax, 256 * mebibyte);
});

test('each kind of work has its own bounded window', () => {
  const { writes, alerts, pushes, federations, transfers } = entrancesOf(1024 * mebibyte);
  const kibibytes = [writes, alerts, pushes, federations, transfers].map((one) => fill(one, 4_096) / 1024);
  assert.deepEqual(kibibytes, [512, 64, 16, 16, 16_384]);
});

test('however fast writes are, those being decoded stay within a 64th of the memory limit', async () => {
  const { writes } = entrancesOf(1024 * mebibyte);
  let peak = 0;
  const write = async () => {
    peak = Math.max(peak, writes.used);
  };
  await Promise.all(
    Array.from({ length: 1_000 }, () => writes.pass({ source: '', cost: mebibyte }, 8_000, undefined, write)),
  );
  assert.equal(peak, 16 * mebibyte);
});

/** Eight bodies fill the memory for uploads. Each route responds with how much longer its request could wait. */
async function serve(context: TestContext, connectionsMax: number) {
  const bodyBytes = 16_384;
  const entrances = entrancesOf(64 * bodyBytes);
  const app = fastify({ forceCloseConnections: true });
  context.after(() => app.close());
  limitRequests(app, connectionsMax, () => undefined);
  admitRequests(app, entrances, entrances.clock);
  const respond: RouteHandlerMethod = async (received) => `${senderOf(received).waitMaxMs} ms left`;
  for (const path of ['/write', '/otlp/v1/metrics']) app.post(path, needs.writer, respond);
  for (const queue of ['alerts', 'pushes'] as const)
    app.post(`/${queue}`, queuedAs(queue, needs.writer), respond);
  const url = await app.listen({ port: 0, host: '127.0.0.1' });
  const begin = (path: string, agent = 'Prometheus/3.12.0'): ClientRequest => {
    const headers = { 'content-type': 'text/plain', 'content-length': bodyBytes, 'user-agent': agent };
    const sent = request(url + path, { method: 'POST', headers, agent: false });
    sent.on('error', () => undefined).flushHeaders();
    return sent;
  };
  const post = async (path: string, agent?: string): Promise<string> => {
    const [response] = await once(begin(path, agent).end('x'.repeat(bodyBytes)), 'response');
    const text = (await response.toArray()).join('');
    return response.statusCode === 200
      ? text
      : `${response.statusCode}, retry in ${response.headers['retry-after']}`;
  };
  const { uploads, clock } = entrances;
  const arrived = (count: number) =>
    until(`${count} uploads`, () => uploads.inside + uploads.waiting === count);
  const backlog = async (length: number): Promise<ClientRequest[]> => {
    const writes: ClientRequest[] = [];
    while (writes.length < length) await arrived(writes.push(begin('/write')));
    return writes;
  };
  return { clock, uploads, post, arrived, backlog };
}

test('alerts and pushes are served while writers of the same address hold all connections and all memory', {
  timeout: 30_000,
}, async (context) => {
  const { post, backlog } = await serve(context, 10);
  await backlog(10);
  assert.equal(await post('/write'), '503, retry in 2');
  assert.deepEqual([await post('/alerts'), await post('/pushes')], ['8000 ms left', '8000 ms left']);
});

test('OpenTelemetry senders are refused in time for a retry, whatever the other writers are told', async (context) => {
  const { clock, uploads, post, arrived, backlog } = await serve(context, 10);
  await backlog(10);
  for (let i = 0; i < 85; i++) await post('/write');
  assert.equal(await post('/write'), '503, retry in 10');
  const refusals = [post('/write', collector), post('/otlp/v1/metrics')];
  await arrived(12);
  clock.advance(2_000);
  assert.equal(uploads.waiting, 3);
  clock.advance(1_000);
  assert.equal(uploads.waiting, 2);
  assert.deepEqual(await Promise.all(refusals), ['503, retry in 2', '503, retry in 2']);
});

test('a collector passes a backlog of its address, and its wait for memory shortens the wait for its turn', {
  timeout: 30_000,
}, async (context) => {
  const { clock, post, arrived, backlog } = await serve(context, 100);
  const writes = await backlog(16);
  const response = post('/write', collector);
  await arrived(17);
  clock.advance(1_500);
  for (const write of writes.slice(0, 2)) write.destroy();
  assert.equal(await response, '500 ms left');
});
