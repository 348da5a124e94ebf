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
import { ClusterView } from '../../storage/shards/index.ts';
import { PeerFetches } from './peer_fetches.ts';
import { ScrapePool } from './scrape_pool.ts';

const text = 'm 1\n'.repeat(1_000);

/** The server is the peer's proxy, or is what the target's name resolves to there. */
async function setUp(context: TestContext, role: 'proxy' | 'target') {
  const seen = { requests: 0, sentBytes: 0 };
  const server = createServer((_, response) => {
    seen.requests++;
    response.setHeader('content-encoding', 'gzip').end(gzipSync(text));
  });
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
  return { seen, fetch };
}

test('a body travels compressed, and the owner applies its limit', async (context) => {
  const { seen, fetch } = await setUp(context, 'proxy');
  assert.equal(Buffer.from((await fetch('db.test:80')).body).toString(), text);
  assert.equal(seen.sentBytes, gzipSync(text).length);
  await assert.rejects(fetch('db.test:80', 1_000), { code: 'body_size_limit' });
});

test('a peer requests neither an unknown target nor a name that leads to its own loopback', async (context) => {
  const { seen, fetch } = await setUp(context, 'target');
  await assert.rejects(fetch('other.test:80'), /b has not discovered this target/);
  await assert.rejects(fetch('db.test:80'), /127.0.0.1 is local to b/);
  assert.equal(seen.requests, 0);
});
