import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { hashSync } from 'bcryptjs';
import type { FastifyInstance } from 'fastify';
import { silentLogger } from '../../lib/base/index.ts';
import { listen, WebSettings } from '../../server/web/index.ts';
import { ApiClient, type QueriedNode, splitUrls } from './api_client.ts';

const certificates = join(import.meta.dirname, '../../server/web/testing/tls');

/** Starts a node that requires TLS and basic auth. Returns its address and a function that writes client files. */
async function serve(context: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'torchring-client-'));
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  const [cert, key] = ['server.pem', 'server.key'].map((name) => join(certificates, name));
  const web = `tls_server_config: {cert_file: ${cert}, key_file: ${key}}\nbasic_auth_users: {ann: "${hashSync('a b', 4)}"}`;
  const settings = new WebSettings(file('web.yml', web), silentLogger);
  const mount = async (app: FastifyInstance): Promise<void> => {
    app.get('/api/v1/x', async () => ({ data: 1 }));
  };
  const limits = { readTimeoutMs: 10_000, connectionsMax: 10 };
  const listener = await listen('127.0.0.1:0', mount, { flag: 'web.listen-address', settings, limits });
  context.after(async () => {
    await listener.close();
    await settings.passwords.close();
    rmSync(folder, { recursive: true });
  });
  return { address: listener.address, file };
}

async function ask(node: QueriedNode): Promise<unknown> {
  const client = await ApiClient.open(node);
  try {
    const { status, json } = await client.ask('GET', 'x', 5_000);
    return status === 200 ? json : status;
  } finally {
    await client.close();
  }
}

test('requests use the credentials and TLS settings of a file, or the user in the URL', async (context) => {
  const { address, file } = await serve(context);
  const tls = `tls_config: {ca_file: ${join(certificates, 'ca.pem')}, server_name: server.test}\n`;
  const url = `https://${address}/`;
  await assert.rejects(ask({ url }), /no response from \S+: tls: .*certificate/);
  assert.equal(await ask({ url, httpConfigFile: file('tls.yml', tls) }), 401);
  file('password', 'a b\n');
  const user = `${tls}basic_auth: {username: ann, password_file: password}\n`;
  assert.deepEqual(await ask({ url, httpConfigFile: file('user.yml', user) }), { data: 1 });
  const withUser = { url: `https://ann:a%20b@${address}`, httpConfigFile: file('tls.yml', tls) };
  assert.deepEqual(await ask(withUser), { data: 1 });
  await assert.rejects(ask({ url, httpConfigFile: file('bad.yml', 'user: ann') }), /bad\.yml:1: .*user/);
});

test('a password in a URL is in no error', async () => {
  await assert.rejects(ask({ url: 'http://ann:secret@127.0.0.1:2' }), ({ message }: Error) => {
    assert.doesNotMatch(message, /secret/);
    return /connection refused/.test(message);
  });
});

test('of several nodes, a ready one is used, and only a read is repeated on another', async (context) => {
  const start = async (name: string, readiness: number) => {
    const node = { url: '', posts: 0, diesAtRequest: false, isDead: false };
    const server = createServer((request, response) => {
      const isProbe = request.url === '/-/ready';
      if (request.method === 'POST') node.posts++;
      node.isDead ||= node.diesAtRequest && !isProbe;
      if (node.isDead) request.destroy();
      else response.writeHead(isProbe ? readiness : 200).end(JSON.stringify(name));
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    context.after(() => server.close());
    node.url = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    return node;
  };
  const [starting, a, b] = await Promise.all([start('starting', 503), start('a', 200), start('b', 200)]);
  const client = await ApiClient.open({ url: ['127.0.0.1:2', starting.url, a.url, b.url].join() });
  context.after(() => client.close());
  const read = async (): Promise<unknown> => (await client.ask('GET', 'x', 5_000)).json;
  assert.equal(await read(), 'a');
  a.diesAtRequest = true;
  assert.equal(await read(), 'b');
  b.diesAtRequest = true;
  await assert.rejects(client.ask('POST', 'x', 5_000), /no response/);
  assert.equal(starting.posts, 0);
  assert.equal(await read(), 'starting');
  starting.isDead = true;
  await assert.rejects(read(), /^Error: (no response from [^;]+(; |$)){4}/);
  assert.deepEqual(splitUrls('http://u:a,b@one, http://u:c@two,'), ['http://u:a,b@one', 'http://u:c@two']);
});
