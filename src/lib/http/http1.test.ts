import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { httpClient } from '../config/index.ts';
import { openDispatcher } from './dispatcher.ts';
import { BodyBeginning } from './exchange.ts';
import { send } from './send.ts';

const config = httpClient().initial();
const chunked = 'Transfer-Encoding: chunked';

interface Asked {
  /** The response bodies, or the errors. */
  readonly bodies: string[];
  readonly connections: number;
  readonly requests: readonly string[];
}

/** Sends GET requests, whose responses arrive in the given pieces. */
async function ask(
  context: TestContext,
  responses: readonly (readonly string[])[],
  count: number = responses.length,
): Promise<Asked> {
  const requests: string[] = [];
  let connections = 0;
  const server = createServer((socket) => {
    connections++;
    socket.setNoDelay(true);
    socket.on('error', () => socket.destroy());
    socket.on('data', async (request) => {
      requests.push(request.toString());
      for (const piece of responses[requests.length - 1] ?? []) {
        if (piece === 'end') socket.end();
        else await new Promise((resolve) => socket.write(piece, () => setImmediate(resolve)));
      }
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  const opened = await openDispatcher(config, { perOriginMax: 2, idleMs: 60_000, connectTimeoutMs: 5_000 });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/metrics?a=b`;
  const bodies: string[] = [];
  const headers = { accept: 'text/plain' };
  for (let i = 0; i < count; i++) {
    const body = new BodyBeginning(1000);
    const request = { method: 'GET', url, headers, receive: () => body.take } as const;
    const sent = send({ ...request, signal: AbortSignal.timeout(5_000) }, config, opened);
    bodies.push(
      await sent.then(
        () => body.bytes.toString(),
        (error: unknown) => String((error as { code?: string }).code),
      ),
    );
  }
  await opened.destroy();
  return { bodies, connections, requests };
}

const first = ['HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na\n'];

test('a connection is reused, however the responses are split into packets', async (context) => {
  const { bodies, connections, requests } = await ask(context, [
    first,
    ['HTTP/1.1 200 OK\r\nConte', 'nt-Length: 4\r\n\r', '\nb ', '1\n'],
    [
      `HTTP/1.1 200 OK\r\n${chunked}\r\n\r\n4;x=y\r\nc 1\n\r\n`,
      '0',
      'A\r\n0123',
      '456789\r',
      '\n0\r\nT: u\r\n\r\n',
    ],
    ['HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n'],
    [`HTTP/1.1 200 OK\r\n${chunked}\r\n\r\n0\r\n\r\n`],
    ['HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nd\n'],
  ]);
  assert.deepEqual(bodies, ['a\n', 'b 1\n', 'c 1\n0123456789', '', '', 'd\n']);
  assert.equal(connections, 1);
  assert.match(requests[1] ?? '', /^GET \/metrics\?a=b HTTP\/1\.1\r\nHost: 127\.0\.0\.1:\d+\r\n/);
  assert.match(requests[1] ?? '', /\r\nAccept: text\/plain\r\nConnection: keep-alive\r\n\r\n$/);
  assert.equal(new Set(requests.slice(1)).size, 1);
});

test('a body may end with the connection, but one that is cut short fails', async (context) => {
  const untilEnd = ['HTTP/1.1 200 OK\r\n\r\nb\n', 'end'];
  const odd = await ask(context, [first, untilEnd, untilEnd, untilEnd], 3);
  assert.equal(odd.requests.length, 3);
  assert.deepEqual(odd.bodies, ['a\n', 'b\n', 'b\n']);
  const broken = await ask(context, [
    first,
    ['HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nb', 'end'],
    first,
    [`HTTP/1.1 200 OK\r\n${chunked}\r\n\r\n4\r\nb`, 'end'],
  ]);
  assert.deepEqual(broken.bodies, ['a\n', 'EOF', 'a\n', 'EOF']);
});

test('a request under way fails when its connections are destroyed', async (context) => {
  let requests = 0;
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.on('data', () => {
      if (++requests === 1) socket.write(first[0] ?? '');
      else void opened.destroy();
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  const opened = await openDispatcher(config, { perOriginMax: 2, idleMs: 60_000, connectTimeoutMs: 5_000 });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const { signal } = new AbortController();
  const request = { method: 'GET', url, headers: {}, signal, receive: () => undefined } as const;
  await send(request, config, opened);
  await assert.rejects(send(request, config, opened), /closed on this side/);
});

test('malformed chunks and conflicting lengths are rejected', async (context) => {
  const chunks = ['\r\n', 'x\r\n', '-1\r\n', ';a\r\n', '1\r\naz\r\n', `${'f'.repeat(17)}\r\n`];
  const rests = [
    ...chunks.map((text) => `${chunked}\r\n\r\n${text}`),
    'Content-Length: 1\r\nContent-Length: 2\r\n\r\nab',
  ];
  const { bodies } = await ask(
    context,
    rests.map((rest) => [`HTTP/1.1 200 OK\r\n${rest}`]),
  );
  for (const [index, rest] of rests.entries()) assert.match(bodies[index] ?? '', /^HPE_/, rest);
});

test('a connection that the server announces to close within a second is not reused', async (context) => {
  const kept = (seconds: number) => [
    `HTTP/1.1 200 OK\r\nKeep-Alive: timeout=${seconds}, max=9\r\nContent-Length: 2\r\n\r\na\n`,
  ];
  assert.equal((await ask(context, [kept(1), kept(1), kept(1)])).connections, 3);
  assert.equal((await ask(context, [kept(60), kept(60), kept(60)])).connections, 1);
});

test('an idle connection is closed, but not one that waits for a response', async (context) => {
  const idleMs = 100;
  const closed: Promise<unknown>[] = [];
  let requests = 0;
  const server = createServer((socket) => {
    closed.push(once(socket, 'close', { signal: AbortSignal.timeout(20_000) }));
    socket.on('data', () => setTimeout(() => socket.write(first[0] ?? ''), requests++ * 3 * idleMs));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const opened = await openDispatcher(config, { perOriginMax: 2, idleMs, connectTimeoutMs: 5_000 });
  context.after(() => opened.destroy().then(() => server.close()));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const signal = AbortSignal.timeout(20_000);
  const request = { method: 'GET', url, headers: {}, signal, receive: () => undefined } as const;
  for (let i = 0; i < 2; i++) assert.equal((await send(request, config, opened)).status, 200);
  assert.equal(requests, 2);
  await Promise.all(closed);
});
