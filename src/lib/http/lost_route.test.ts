import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import test from 'node:test';
import { httpClient } from '../config/index.ts';
import { Dialer } from './dialer.ts';
import { openDispatcher } from './dispatcher.ts';
import { send } from './send.ts';

test('a request on a reused connection waits for a slow server, but not for a lost route', async (context) => {
  const server = createServer(({ url }, response) => {
    if (url === '/') response.end();
    if (url === '/slow') setTimeout(() => response.end(), 700);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const config = httpClient().initial();
  const pool = await openDispatcher(config, {
    perOriginMax: 1,
    idleMs: 60_000,
    connectTimeoutMs: 500,
    verifyAfterMs: 10,
  });
  context.after(() => pool.destroy());
  const post = async (path: string) => {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
    const signal = AbortSignal.timeout(10_000);
    const { status } = await send(
      { method: 'POST', url, headers: {}, signal, receive: () => undefined },
      config,
      pool,
    );
    await new Promise(setImmediate);
    return status;
  };
  assert.deepEqual([await post('/'), await post('/slow')], [200, 200]);
  context.mock.method(Dialer.prototype, 'dial', (_: URL, __: unknown, signal: AbortSignal) =>
    once(signal, 'abort').then(() => Promise.reject(signal.reason)),
  );
  assert.equal(await post('/'), 200, 'the connection is reused');
  await assert.rejects(post('/never'), /dial tcp: i\/o timeout/);
});
