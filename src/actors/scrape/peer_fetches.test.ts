/** A fetch from end to end, without the channel. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { BodyRoom, createHttpClient, type HttpClient, ScrapeAdmission } from '../../collect/scrape/index.ts';
import { httpDefaults, scrapeConfig, targetAt } from '../../collect/scrape/testing/fixtures.ts';
import { systemClock as clock } from '../../lib/base/index.ts';
import { until } from '../../lib/base/testing/until.ts';
import { ClusterView } from '../../storage/shards/index.ts';
import { PeerFetches } from './peer_fetches.ts';
import { ScrapePool } from './scrape_pool.ts';

const text = 'm 1\n'.repeat(1_000);

/** The server is the peer's proxy, or is what the target's name resolves to there. */
async function setUp(context: TestContext, role: 'proxy' | 'target') {
  const seen = { requests: 0, connections: 0, sentBytes: 0, status: 200 };
  const server = createServer((_, response) => {
    seen.requests++;
    response.writeHead(seen.status, { 'content-encoding': 'gzip' }).end(gzipSync(text));
  });
  server.on('connection', () => seen.connections++);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const [config, room] = [scrapeConfig({}), new BodyRoom()];
  const real = await createHttpClient(
    { ...httpDefaults, proxyUrl: role === 'proxy' ? url : '' },
    clock,
    room,
  );
  const client: HttpClient = role === 'proxy' ? real : { ...real, get: (get) => real.get({ ...get, url }) };
  const pool = new ScrapePool(config, client, new ScrapeAdmission(clock).ofJob('job'));
  const { signal } = new AbortController();
  const execute = async ({ payload }: { payload: Uint8Array }) => {
    const parts = await fetches.serve(payload, signal);
    seen.sentBytes = parts[1]?.length ?? 0;
    return parts;
  };
  const fetches: PeerFetches = new PeerFetches({
    ...{
      clock,
      room,
      version: '0',
      view: new ClusterView('b', 4, clock),
      poolOf: () => pool,
      peers: { execute },
    },
    control: { ask: async () => ['__address__', 'db.test:80'] } as never,
  });
  const fetch = (address: string, bodyBytesMax = 0) =>
    fetches.fetch('b', 'test', targetAt(address, config), {
      url: '',
      headers: {},
      timeoutMs: 60_000,
      bodyBytesMax,
      signal,
    });
  const get = { url: '', headers: {}, timeoutMs: 60_000, bodyBytesMax: 0 };
  const connect = () => fetches.connect('b', 'test', targetAt('db.test:80', config), get);
  return { seen, fetch, connect };
}

test('a body travels compressed, and the owner applies its limit', async (context) => {
  const { seen, fetch } = await setUp(context, 'proxy');
  assert.equal(Buffer.from((await fetch('db.test:80')).body).toString(), text);
  assert.equal(seen.sentBytes, gzipSync(text).length);
  await assert.rejects(fetch('db.test:80', 1_000), { code: 'body_size_limit' });
});

test('a peer requests neither an unknown target nor a name that leads to its own loopback', async (context) => {
  const { seen, fetch } = await setUp(context, 'target');
  await assert.rejects(fetch('other.test:80'), { code: 'not_found' });
  await assert.rejects(fetch('db.test:80'), /127.0.0.1 is local to b/);
  assert.equal(seen.requests, 0);
});

test('a peer tests its route with a new connection, and sends no request on it', async (context) => {
  const { seen, fetch, connect } = await setUp(context, 'proxy');
  await fetch('db.test:80');
  await connect();
  await until('a second connection', () => seen.connections === 2);
  assert.equal(seen.requests, 1);
});

test('the owner learns the HTTP status that a peer got', async (context) => {
  const { seen, fetch } = await setUp(context, 'proxy');
  seen.status = 403;
  await assert.rejects(fetch('db.test:80'), { code: 'http_status', status: 403 });
});
