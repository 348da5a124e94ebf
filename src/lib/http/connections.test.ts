import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer as createPlainServer } from 'node:http';
import { createSecureServer } from 'node:http2';
import { createServer } from 'node:https';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type HttpClientConfig, httpClient } from '../config/index.ts';
import { openDispatcher } from './dispatcher.ts';
import { BodyBeginning } from './exchange.ts';
import { proxyFor, proxyRules } from './proxy.ts';
import { requestErrorText } from './request_error.ts';
import { send } from './send.ts';
import { firstIdentity, secondIdentity } from './testing/identities.ts';

const defaults: HttpClientConfig = httpClient().initial();
const receive = (): undefined => undefined;
const connections = { perOriginMax: 2, idleMs: 60_000, connectTimeoutMs: 5_000 };

async function directoryOf(context: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'torchring-http-'));
  context.after(() => rm(directory, { recursive: true }));
  return directory;
}

test('changed TLS files take effect without a new client, missing ones fail the request', async (context) => {
  const directory = await directoryOf(context);
  const caFile = join(directory, 'ca.crt');
  const server = createServer({ ...firstIdentity }, (_, response) => response.end('ok'));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const config = { ...defaults, tlsConfig: { ...defaults.tlsConfig, caFile } };
  await assert.rejects(openDispatcher(config, connections), /unable to read CA cert: .*ca\.crt: no such/);
  await writeFile(caFile, secondIdentity.cert);
  const opened = await openDispatcher(config, connections);
  context.after(async () => {
    await opened.destroy();
    server.closeAllConnections();
    server.close();
  });
  const get = async (): Promise<number> => {
    const signal = AbortSignal.timeout(5_000);
    return (await send({ method: 'GET', url, headers: {}, signal, receive }, config, opened)).status;
  };
  await assert.rejects(get(), (error) =>
    requestErrorText(error).startsWith('tls: failed to verify certificate: x509: certificate signed by'),
  );
  await writeFile(caFile, firstIdentity.cert);
  assert.equal(await get(), 200);
  await writeFile(caFile, secondIdentity.cert);
  await assert.rejects(get(), 'the connection made with the old file is not used any more');
  await rm(caFile);
  await assert.rejects(get(), /unable to read CA cert/);
});

test('HTTP/2 is spoken where both sides may, and the name that the certificate must have can be given', async (context) => {
  const server = createSecureServer({ ...firstIdentity, allowHTTP1: true }, (request, response) => {
    response.end(request.httpVersion);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  for (const enableHttp2 of [true, false]) {
    const tlsConfig = { ...defaults.tlsConfig, ca: firstIdentity.cert, serverName: 'target.test' };
    const config = { ...defaults, enableHttp2, tlsConfig };
    const opened = await openDispatcher(config, connections);
    for (let i = 0; i < 3; i++) {
      const signal = AbortSignal.timeout(5_000);
      const body = new BodyBeginning(1000);
      const request = {
        method: 'GET',
        url,
        headers: { 'x-a': 'b' },
        signal,
        receive: () => body.take,
      } as const;
      await send(request, config, opened);
      assert.equal(body.bytes.toString(), enableHttp2 ? '2.0' : '1.1');
    }
    await opened.destroy();
  }
  const wrongName = { ...defaults.tlsConfig, ca: firstIdentity.cert, serverName: 'other.test' };
  const config = { ...defaults, tlsConfig: wrongName };
  const opened = await openDispatcher(config, connections);
  const signal = AbortSignal.timeout(5_000);
  await assert.rejects(send({ method: 'GET', url, headers: {}, signal, receive }, config, opened), (error) =>
    /^tls: failed to verify certificate: x509: certificate is valid for target\.test.*, not other\.test$/.test(
      requestErrorText(error),
    ),
  );
  await opened.destroy();
});

test('after a target refuses the certificate over HTTP/2, the next request opens a new connection', async (context) => {
  const options = { ...firstIdentity, allowHTTP1: true, requestCert: true, ca: firstIdentity.cert };
  const server = createSecureServer(options, (_, response) => response.end());
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const tlsConfig = { ...defaults.tlsConfig, insecureSkipVerify: true };
  const opened = await openDispatcher({ ...defaults, tlsConfig }, connections);
  context.after(async () => {
    await opened.destroy();
    server.close();
  });
  for (let i = 0; i < 3; i++) {
    const signal = AbortSignal.timeout(5_000);
    await assert.rejects(
      send({ method: 'GET', url, headers: {}, signal, receive }, defaults, opened),
      (error) => {
        assert.equal(requestErrorText(error), 'remote error: tls: certificate required');
        return true;
      },
    );
  }
});

test("failures use Go's error messages", async (context) => {
  const server = createPlainServer((request, response) => {
    if (request.url === '/elsewhere') response.writeHead(302, { location: 'ftp://x/' }).end();
    else request.socket.end('garbage\r\n\r\n');
  });
  server.on('connect', (_, socket) => socket.end('HTTP/1.1 407 No\r\n\r\n'));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const proxy = { proxyUrl: `http://${address}` };
  const file = { passwordFile: '/none', usernameFile: '', usernameRef: '', passwordRef: '' };
  const basicAuth = { ...file, username: 'a', password: '' };
  for (const [url, text, fields] of [
    [
      `http://${address}/`,
      'net/http: HTTP/1.x transport connection broken: malformed HTTP response "garbage"',
    ],
    [`http://${address}/elsewhere`, 'unsupported protocol scheme "ftp"'],
    [`https://${address}/`, 'http: server gave HTTP response to HTTPS client'],
    ['//a/', 'unsupported protocol scheme ""'],
    ['http://a:99999/', 'dial tcp: address 99999: invalid port'],
    ['https://a.test/', 'Proxy Authentication Required', proxy],
    [
      'http://a.test/',
      'unable to read basic auth password: unable to read file /none: open /none: no such file or directory',
      { basicAuth },
    ],
  ] as const) {
    const config = { ...defaults, ...fields };
    const opened = await openDispatcher(config, connections);
    const signal = AbortSignal.timeout(5_000);
    await assert.rejects(
      send({ method: 'GET', url, headers: {}, signal, receive }, config, opened),
      (error) => {
        assert.equal(requestErrorText(error), text);
        return true;
      },
    );
    await opened.destroy();
  }
});

test('servers that are careless with HTTP are read all the same, with one request each', async (context) => {
  const type = 'Content-Type: text/plain';
  const responses: Readonly<Record<string, string>> = {
    '/newlines': `HTTP/1.1 200 OK\n${type}\nContent-Length: 4\n\na 1\n`,
    '/folded': `HTTP/1.1 200 OK\r\n${type}\r\nX-A: b\r\n c\r\nContent-Length: 4\r\n\r\na 1\n`,
    '/interim': `HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n${type}\r\nContent-Length: 4\r\n\r\na 1\n`,
    '/large': `HTTP/1.1 200 OK\r\n${type}\r\nX-A: ${'x'.repeat(100_000)}\r\nContent-Length: 4\r\n\r\na 1\n`,
  };
  let asked = 0;
  const server = createTcpServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', (request) => {
      asked++;
      socket.end(responses[/^GET (\S+)/.exec(request.toString())?.[1] ?? ''] ?? '');
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  for (const [path, counts] of Object.entries({
    '/newlines': [1, 2, 3],
    '/folded': [1],
    '/interim': [1],
    '/large': [1],
  })) {
    const opened = await openDispatcher(defaults, connections);
    asked = 0;
    for (const count of counts) {
      const body = new BodyBeginning(1000);
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
      const request = { method: 'GET', url, headers: {}, receive: () => body.take } as const;
      const result = await send({ ...request, signal: AbortSignal.timeout(5_000) }, defaults, opened);
      assert.deepEqual(
        [result.headers['content-type'], body.bytes.toString()],
        ['text/plain', 'a 1\n'],
        path,
      );
      assert.equal(asked, count, path);
    }
    await opened.destroy();
  }
});

test('a SOCKS proxy is asked for the name of the host', async (context) => {
  const asked: string[] = [];
  const server = createTcpServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', () => {
      socket.write(Uint8Array.of(5, 0));
      socket.once('data', (request: Buffer) => {
        asked.push(request.toString('latin1', 5, 5 + (request[4] ?? 0)));
        socket.write(Uint8Array.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0));
        socket.once('data', () => socket.end('HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n'));
      });
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => server.close());
  for (const scheme of ['socks5', 'socks5h']) {
    const proxyUrl = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const opened = await openDispatcher({ ...defaults, proxyUrl }, connections);
    const request = { method: 'GET', url: 'http://only.there/', headers: {}, receive } as const;
    const { status } = await send({ ...request, signal: AbortSignal.timeout(5_000) }, defaults, opened);
    assert.equal(status, 200);
    await opened.destroy();
  }
  assert.deepEqual(asked, ['only.there', 'only.there']);
});

test('no_proxy names domains, addresses, networks and ports as in Go', () => {
  const none = { proxyUrl: '', noProxy: '', proxyFromEnvironment: false, proxyConnectHeader: {} };
  const rules = proxyRules(
    {
      ...none,
      proxyUrl: 'http://p',
      noProxy: 'a.test, .b.test,*.c.test,10.0.0.0/8,1.2.3.4:90,[::5],d.test:81',
    },
    {},
  );
  assert.ok(rules);
  const direct = (url: string): boolean => proxyFor(new URL(url), rules) === '';
  for (const url of [
    'http://a.test',
    'http://x.A.test',
    'http://x.b.test',
    'http://x.c.test',
    'http://10.1.2.3:9',
    'http://1.2.3.4:90',
    'http://[::5]:1',
    'http://d.test:81',
    'http://127.0.0.1',
    'http://localhost:9',
  ]) {
    assert.ok(direct(url), url);
  }
  for (const url of ['http://b.test', 'http://c.test', 'http://11.0.0.1', 'http://1.2.3.4', 'http://d.test'])
    assert.ok(!direct(url), url);
  const always = proxyRules({ ...none, proxyUrl: 'http://p' }, {});
  assert.equal(always && proxyFor(new URL('http://localhost'), always), 'http://p');
  const environment = { HTTPS_PROXY: 'http://s', http_proxy: 'http://h', NO_PROXY: 'x' };
  const found = proxyRules({ ...none, proxyFromEnvironment: true }, environment);
  assert.equal(found && proxyFor(new URL('https://y'), found), 'http://s');
  assert.equal(found && proxyFor(new URL('http://y'), found), 'http://h');
  assert.equal(found && proxyFor(new URL('http://x'), found), '');
  assert.equal(proxyRules({ ...none, proxyFromEnvironment: true }, {}), undefined);
  assert.equal(proxyRules(none, environment), undefined);
});
