import assert from 'node:assert/strict';
import { once } from 'node:events';
import http2 from 'node:http2';
import { connect } from 'node:net';
import { test } from 'node:test';
import fastify, { type FastifyInstance } from 'fastify';
import { until } from '../../lib/base/testing/until.ts';
import { needs } from './access.ts';
import { limitRequests } from './request_pool.ts';

test('without access control, slow queries block neither writes nor probes, and a disconnect frees their places', async (context) => {
  const app = fastify({ forceCloseConnections: true });
  context.after(() => app.close());
  limitRequests(app, 4, () => undefined);
  let held = 0;
  for (const [url, access] of [
    ['/query', needs.viewer],
    ['/write', needs.writer],
    ['/-/healthy', needs.nothing],
  ] as const)
    app.get(url, access, async (request) =>
      request.url.endsWith('?slow') ? new Promise(() => held++) : 'ok',
    );
  const url = await app.listen({ port: 0, host: '127.0.0.1' });
  const statuses = async () => {
    const all = [];
    for (const path of ['/query', '/write', '/-/healthy']) all.push((await fetch(url + path)).status);
    return all.join();
  };
  const open = (path: string, length: number) =>
    Array.from({ length }, () => {
      const socket = connect(Number(new URL(url).port), '127.0.0.1');
      socket.write(`GET ${path}?slow HTTP/1.1\r\nhost: x\r\n\r\n`.repeat(2));
      return socket;
    });
  const queries = open('/query', 4);
  await until('the queries', () => held === 8);
  assert.equal(await statuses(), '429,200,200');
  const writes = open('/write', 2);
  await until('the writes', () => held === 12);
  assert.equal(await statuses(), '429,503,200');
  for (const socket of [...queries, ...writes]) socket.destroy();
  await until('free places', async () => (await statuses()) === '200,200,200');
});

test('the streams of an HTTP/2 connection count as one', async (context) => {
  const app = fastify({ http2: true }) as unknown as FastifyInstance;
  const all = Promise.withResolvers<string>();
  limitRequests(app, 1, () => all.resolve('refused'));
  let held = 0;
  app.get('/', needs.viewer, () => {
    if (++held === 3) all.resolve('ok');
    return all.promise;
  });
  const session = http2.connect(await app.listen({ port: 0, host: '127.0.0.1' }));
  context.after(() => {
    session.destroy();
    return app.close();
  });
  const status = async () => (await once(session.request().resume(), 'response'))[0][':status'];
  assert.deepEqual(await Promise.all([status(), status(), status()]), [200, 200, 200]);
});
