import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { constants, createSecureServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { type TestContext, test } from 'node:test';
import { Server as TlsServer } from 'node:tls';
import { httpClient } from '../config/index.ts';
import { BodyBeginning, type OutgoingRequest, openDispatcher, send } from './index.ts';
import { firstIdentity } from './testing/identities.ts';

type Request = (path: string, changes?: Partial<OutgoingRequest>) => Promise<string>;

async function clientOf(context: TestContext, server: Server): Promise<Request> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const defaults = httpClient().initial();
  const config = { ...defaults, tlsConfig: { ...defaults.tlsConfig, ca: firstIdentity.cert } };
  const pool = await openDispatcher(config, { perOriginMax: 2, idleMs: 60_000, connectTimeoutMs: 30_000 });
  context.after(async () => {
    await pool.destroy();
    server.close();
  });
  const origin = `${server instanceof TlsServer ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return async (path, changes) => {
    const body = new BodyBeginning(1000);
    const signal = AbortSignal.timeout(30_000);
    await send(
      { method: 'GET', url: origin + path, headers: {}, signal, receive: () => body.take, ...changes },
      config,
      pool,
    );
    return body.bytes.toString();
  };
}

const http2Server = (handle: (stream: ServerHttp2Stream, path: string) => void): Server =>
  createSecureServer({ ...firstIdentity, settings: { maxConcurrentStreams: 5 } }).on(
    'stream',
    (stream: ServerHttp2Stream, headers) => {
      stream.on('error', () => stream.destroy());
      handle(stream, String(headers[':path']));
    },
  );

test('no request waits for another one to the same address', async (context) => {
  const paths = Array.from({ length: 20 }, (_, index) => `/${index}`);
  const waiting: (() => void)[] = [];
  const whenAllArrived = (respond: () => void): void => {
    if (waiting.push(respond) === paths.length) for (const next of waiting.splice(0)) next();
  };
  for (const server of [
    createServer((request, response) => whenAllArrived(() => response.end(request.url))),
    http2Server((stream, path) => whenAllArrived(() => stream.end(path))),
  ]) {
    const request = await clientOf(context, server);
    for (const round of ['new', 'reused'])
      assert.deepEqual(await Promise.all(paths.map((path) => request(path))), paths, round);
  }
});

test('when a reused connection is reset, a GET is repeated and a POST is not', async (context) => {
  const used = new WeakSet<object>();
  const request = await clientOf(
    context,
    createServer(({ socket }, response) => {
      if (used.has(socket)) socket.resetAndDestroy();
      else response.end('ok');
      used.add(socket);
    }),
  );
  for (let i = 0; i < 3; i++) assert.equal(await request('/'), 'ok');
  await assert.rejects(request('/', { method: 'POST', body: 'a' }), { code: 'ECONNRESET' });
});

test('HTTP/2: a response outlasts GOAWAY, a refused stream is repeated, a cut response fails', async (context) => {
  let refusals = 0;
  const request = await clientOf(
    context,
    http2Server((stream, path) => {
      if (path === '/refused' && refusals++ === 0) return stream.close(constants.NGHTTP2_REFUSED_STREAM);
      stream.resume().respond();
      if (path === '/goaway') stream.session?.goaway();
      stream.write('a', () =>
        setImmediate(() => {
          if (path === '/reset') stream.destroy(new Error('reset'));
          else if (path === '/lost') stream.session?.destroy();
          else stream.end('b');
        }),
      );
    }),
  );
  for (let i = 0; i < 3; i++) assert.equal(await request('/goaway'), 'ab');
  assert.equal(await request('/refused', { method: 'POST', body: 'a' }), 'ab');
  await assert.rejects(request('/reset'), { code: 'ERR_HTTP2_STREAM_ERROR' });
  await assert.rejects(request('/lost'), { code: 'EOF' });
  assert.equal(await request('/'), 'ab');
});

test('HTTP/2: a request that is aborted does not disturb another one on its connection', async (context) => {
  const abort = new AbortController();
  let slow: ServerHttp2Stream | undefined;
  const request = await clientOf(
    context,
    http2Server((stream, path) => {
      if (path === '/slow') slow = stream;
      else if (path === '/') stream.end('ok');
      else {
        stream.on('close', () => slow?.end('late'));
        abort.abort();
      }
    }),
  );
  await request('/');
  const late = request('/slow');
  await assert.rejects(request('/hangs', { signal: abort.signal }), { name: 'AbortError' });
  assert.equal(await late, 'late');
});
