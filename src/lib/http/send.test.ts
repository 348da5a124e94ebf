import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { type HttpClientConfig, httpClient } from '../config/index.ts';
import { type HttpConnections, openDispatcher } from './dispatcher.ts';
import { send, shownUrl } from './send.ts';

interface Seen {
  readonly method: string | undefined;
  readonly path: string;
  readonly body: string;
  readonly headers: IncomingMessage['headers'];
}

const config: HttpClientConfig = {
  ...httpClient().initial(),
  authorization: { type: '', credentials: 'secret', credentialsFile: '', credentialsRef: '' },
};

/** Answers a path `/STATUS` with that status and a redirection to `moved`, everything else with 200. */
async function serve(context: TestContext, moved = '/end'): Promise<{ url: string; seen: Seen[] }> {
  const seen: Seen[] = [];
  const server = createServer((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const path = request.url ?? '';
      seen.push({
        method: request.method,
        path,
        body: Buffer.concat(chunks).toString(),
        headers: request.headers,
      });
      const status = Number(path.slice(1));
      if (status > 0) response.writeHead(status, { location: moved });
      response.end();
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, seen };
}

async function open(context: TestContext): Promise<HttpConnections> {
  const dispatcher = await openDispatcher(config, {
    perOriginMax: 1,
    idleMs: 1_000,
    connectTimeoutMs: 5_000,
  });
  context.after(() => dispatcher.destroy());
  return dispatcher;
}

async function status(url: string, dispatcher: HttpConnections, method: 'GET' | 'POST'): Promise<number> {
  const body = method === 'POST' ? { body: 'text' } : {};
  const request = {
    method,
    url,
    headers: {},
    signal: new AbortController().signal,
    receive: () => undefined,
    ...body,
  };
  return (await send(request, config, dispatcher)).status;
}

test('redirects are followed, and a POST keeps its body only after 307 and 308', async (context) => {
  const { url, seen } = await serve(context);
  const dispatcher = await open(context);
  for (const code of [301, 302, 303, 307, 308])
    assert.equal(await status(`${url}/${code}`, dispatcher, 'GET'), 200);
  for (const code of [301, 302, 303]) {
    assert.equal(await status(`${url}/${code}`, dispatcher, 'POST'), 200);
    assert.deepEqual([seen.at(-1)?.method, seen.at(-1)?.body], ['GET', '']);
  }
  seen.length = 0;
  for (const code of [307, 308]) assert.equal(await status(`${url}/${code}`, dispatcher, 'POST'), 200);
  assert.deepEqual(
    seen.map(({ path, body }) => `${path} ${body}`),
    ['/307 text', '/end text', '/308 text', '/end text'],
  );
});

test('credentials stay with the host that they were configured for', async (context) => {
  const last = await serve(context);
  const other = await serve(context, `${last.url}/end`);
  const first = await serve(context, `${other.url.replace('127.0.0.1', 'localhost')}/307`);
  const same = await serve(context);
  const dispatcher = await open(context);
  await status(`${first.url}/307`, dispatcher, 'POST');
  await status(`${same.url}/307`, dispatcher, 'POST');
  assert.deepEqual(
    first.seen.map(({ headers }) => headers.authorization),
    ['Bearer secret'],
  );
  // Nor are they restored when another host redirects back to the first.
  assert.deepEqual(
    [...other.seen, ...last.seen].map(({ headers }) => headers.authorization),
    [undefined, undefined],
  );
  assert.equal(same.seen[1]?.headers.authorization, 'Bearer secret');
  const secure = await serve(context, `${last.url}/end`);
  await status(`${secure.url}/307`, dispatcher, 'POST');
  assert.equal(last.seen[1]?.headers.authorization, 'Bearer secret', 'another port of the same host');
});

test('credentials in the URL serve where no others are configured', async (context) => {
  const { url, seen } = await serve(context);
  const dispatcher = await open(context);
  const own = url.replace('://', '://me:p%40ss@');
  const request = { method: 'GET', url: own, headers: {}, receive: () => undefined } as const;
  const { signal } = new AbortController();
  await send({ ...request, signal }, httpClient().initial(), dispatcher);
  assert.equal(seen[0]?.headers.authorization, `Basic ${Buffer.from('me:p@ss').toString('base64')}`);
  assert.equal(await status(own, dispatcher, 'GET'), 200);
  assert.equal(seen[1]?.headers.authorization, 'Bearer secret');
  assert.equal(shownUrl(`${own}/a`), `${url.replace('://', '://me:***@')}/a`);
});

test('dots in a path are sent as they were written', async (context) => {
  const { url, seen } = await serve(context);
  const dispatcher = await open(context);
  const paths = ['/a/../metrics', '/./a/..?b=/../c', '/a/..b?c=/../d'];
  for (const path of paths) await status(url + path, dispatcher, 'GET');
  assert.deepEqual(
    seen.map(({ path }) => path),
    paths,
  );
});

test('redirect loops end', async (context) => {
  const { url, seen } = await serve(context, '/302');
  const dispatcher = await open(context);
  await assert.rejects(status(`${url}/302`, dispatcher, 'GET'), /stopped after 10 redirects/);
  assert.equal(seen.length, 11);
});

test('a GET whose idle connection was closed is sent once more, a first connection gets no second try', async (context) => {
  let requests = 0;
  const server = createServer((request, response) => {
    requests++;
    if (requests === 3 || request.url === '/closed') request.socket.end();
    else response.end('ok');
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const dispatcher = await open(context);
  for (let i = 0; i < 3; i++) assert.equal(await status(`${url}/a`, dispatcher, 'GET'), 200);
  assert.equal(requests, 4);
  const fresh = await open(context);
  await assert.rejects(status(`${url}/closed`, fresh, 'GET'));
  assert.equal(requests, 5);
});

test('a shown URL hides the whole password when the user name or the password contains @', () => {
  assert.equal(shownUrl('http://me:ab@TAIL@host/a@b'), 'http://me:***@host/a@b');
  assert.equal(shownUrl('http://me@example.org:secret@host/'), 'http://me@example.org:***@host/');
  assert.equal(shownUrl('http://me@host:80/a@b'), 'http://me@host:80/a@b');
});
