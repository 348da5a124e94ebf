import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import fastify from 'fastify';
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
  const pipelined = connect(Number(new URL(url).port), '127.0.0.1');
  pipelined.write('GET /query?slow HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(4));
  await until('the queries', () => held === 4);
  assert.equal(await statuses(), '429,200,200');
  pipelined.write('GET /write?slow HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(2));
  await until('the writes', () => held === 6);
  assert.equal(await statuses(), '429,503,200');
  pipelined.destroy();
  await until('free places', async () => (await statuses()) === '200,200,200');
});
