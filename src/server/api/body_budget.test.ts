import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type ClientRequest, request } from 'node:http';
import { connect } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import fastify from 'fastify';
import { limitBodies } from './body_budget.ts';

test('bodies beyond the budget get 503, and a disconnected sender releases its bytes', async (context) => {
  const app = fastify();
  context.after(() => app.close());
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
  const budget = limitBodies(app, 100, 80);
  app.post('/', { bodyLimit: 80 }, async () => 'ok');
  await app.listen({ port: 0, host: '127.0.0.1' });
  const { port } = app.server.address() as { port: number };

  const slow = connect(port, '127.0.0.1');
  await once(slow, 'connect');
  slow.write('POST / HTTP/1.1\r\nhost: x\r\ncontent-type: a/b\r\ncontent-length: 60\r\n\r\n1');
  await new Promise<void>((resolve) => {
    const look = (): void => (budget.used === 60 ? resolve() : void setImmediate(look));
    look();
  });
  const post = (length: number): Promise<Response> =>
    fetch(`http://127.0.0.1:${port}/`, {
      method: 'POST',
      headers: { 'content-type': 'a/b' },
      body: Buffer.alloc(length),
    });
  assert.equal((await post(40)).status, 200);
  const refused = await post(41);
  assert.equal(`${refused.status} ${refused.headers.get('retry-after')}`, '503 2');
  assert.equal((await post(81)).status, 413);
  slow.destroy();
  await new Promise<void>((resolve) => {
    const look = (): void => (budget.used === 0 ? resolve() : void setImmediate(look));
    look();
  });
  assert.equal((await post(80)).status, 200);
});

test('chunked bodies are charged for the bytes received', { timeout: 60_000 }, async (context) => {
  const app = fastify({ forceCloseConnections: true });
  context.after(() => app.close());
  const budget = limitBodies(app, 100, 80);
  const handled: unknown[] = [];
  app.post('/', { bodyLimit: 80 }, async ({ body }) => handled.push(body));
  const url = await app.listen({ port: 0, host: '127.0.0.1' });
  const begin = (text: string): ClientRequest => {
    const post = request(url, { method: 'POST', headers: { 'content-type': 'text/plain' } });
    post.on('error', () => undefined).write(text);
    return post;
  };
  const finish = async (post: ClientRequest): Promise<number> =>
    (await once(post.end(), 'response'))[0].resume().statusCode;
  const charged = async (bytes: number): Promise<void> => {
    while (budget.used !== bytes) await sleep(5, undefined, { signal: context.signal });
  };

  const small = Array.from({ length: 20 }, () => begin('four'));
  const abandoned = begin('four');
  await charged(84);
  assert.equal(await finish(begin('x'.repeat(17))), 503);
  assert.deepEqual(await Promise.all(small.map(finish)), Array(20).fill(200));
  abandoned.destroy();
  await charged(0);
  assert.equal(await finish(begin('x'.repeat(81))), 413);
  await charged(0);
  assert.deepEqual(handled, Array(20).fill('four'));
});
