import assert from 'node:assert/strict';
import { createPublicKey, generateKeyPairSync, verify } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Clock, systemClock } from '../base/index.ts';
import { until } from '../base/testing/until.ts';
import { VirtualClock } from '../base/testing/virtual_clock.ts';
import { httpClient, type OAuth2Config } from '../config/index.ts';
import { googleTokens } from './google_tokens.ts';
import { TokenSource } from './oauth2.ts';
import { tokenDeadlineMs } from './renewable.ts';

interface Asked {
  readonly authorization: string | undefined;
  readonly form: URLSearchParams;
}

type Reply = (asked: Asked, response: ServerResponse) => void;

async function tokenServer(context: TestContext, result: Reply): Promise<{ url: string; asked: Asked[] }> {
  const asked: Asked[] = [];
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => {
      body += chunk.toString();
    });
    request.on('end', () => {
      const one = { authorization: request.headers.authorization, form: new URLSearchParams(body) };
      asked.push(one);
      result(one, response);
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  context.after(() => {
    server.close();
    server.closeAllConnections();
  });
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/token`, asked };
}

const configOf = (tokenUrl: string, changes: Partial<OAuth2Config> = {}): OAuth2Config => ({
  ...httpClient().initial(),
  clientId: 'me:1',
  clientSecret: 'se cret',
  clientSecretFile: '',
  clientSecretRef: '',
  clientCertificateKeyId: '',
  clientCertificateKey: '',
  clientCertificateKeyFile: '',
  clientCertificateKeyRef: '',
  signatureAlgorithm: '',
  iss: '',
  audience: '',
  grantType: '',
  claims: {},
  scopes: ['a', 'b'],
  tokenUrl,
  endpointParams: { audience: 'x' },
  ...changes,
});

const signal = new AbortController().signal;

function movableClock(): Clock & { nowMsValue: number } {
  const clock = { ...systemClock, nowMsValue: 1_000_000, monotonicMs: () => clock.nowMsValue };
  return clock;
}

test('a token is requested once, and again shortly before it expires', async (context) => {
  let count = 0;
  const { url, asked } = await tokenServer(context, (_, response) => {
    response.end(JSON.stringify({ access_token: `t${++count}`, token_type: 'bearer', expires_in: 60 }));
  });
  const clock = movableClock();
  const source = new TokenSource(configOf(url), clock);
  assert.deepEqual(await Promise.all([source.header(signal), source.header(signal)]), [
    'Bearer t1',
    'Bearer t1',
  ]);
  clock.nowMsValue += 49_000;
  assert.equal(await source.header(signal), 'Bearer t1');
  clock.nowMsValue += 2_000;
  assert.equal(await source.header(signal), 'Bearer t2');
  const credentials = Buffer.from('me%3A1:se+cret').toString('base64');
  assert.equal(asked[0]?.authorization, `Basic ${credentials}`);
  assert.deepEqual(Object.fromEntries(asked[0]?.form ?? []), {
    grant_type: 'client_credentials',
    scope: 'a b',
    audience: 'x',
  });
});

test('a server that wants the credentials in the body gets them there', async (context) => {
  const { url, asked } = await tokenServer(context, ({ form }, response) => {
    if (form.get('client_secret') === 'se cret') response.end('{"access_token":"t","token_type":"MAC"}');
    else response.writeHead(401).end('no');
  });
  const source = new TokenSource(configOf(url), systemClock);
  assert.equal(await source.header(signal), 'MAC t');
  assert.equal(asked.length, 2);
});

test('a refusal quotes the server, and a changed secret file requests a new token', async (context) => {
  const directory = await mkdtemp(join(tmpdir(), 'torchring-oauth-'));
  context.after(() => rm(directory, { recursive: true }));
  const clientSecretFile = join(directory, 'secret');
  const right = `Basic ${Buffer.from('me%3A1:right').toString('base64')}`;
  const { url } = await tokenServer(context, ({ authorization }, response) => {
    if (authorization === right) response.end('{"access_token":"t"}');
    else response.writeHead(401).end('{"error":"invalid_client","error_description":"who?"}');
  });
  const source = new TokenSource(configOf(url, { clientSecret: '', clientSecretFile }), systemClock);
  await assert.rejects(
    source.header(signal),
    /^Error: unable to read oauth2 client secret: unable to read file .*: no such file or directory$/,
  );
  await writeFile(clientSecretFile, 'wrong\n');
  await assert.rejects(source.header(signal), (error: Error) => {
    assert.equal(error.message, 'oauth2: "invalid_client" "who?"');
    return true;
  });
  await writeFile(clientSecretFile, 'right\n');
  assert.equal(await source.header(signal), 'Bearer t');
  await writeFile(clientSecretFile, 'wrong\n');
  await assert.rejects(source.header(signal), /invalid_client/);
});

test('a response without a token is an error', async (context) => {
  const { url } = await tokenServer(context, (_, response) => response.end('{}'));
  await assert.rejects(new TokenSource(configOf(url), systemClock).header(signal), /missing access_token/);
});

test('the JWT bearer grant signs the issuer and subject', async (context) => {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const { url, asked } = await tokenServer(context, (_, response) => response.end('{"access_token":"t"}'));
  const source = new TokenSource(
    configOf(url, {
      grantType: 'urn:ietf:params:oauth:grant-type:jwt-bearer',
      clientCertificateKey: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
      clientCertificateKeyId: 'k1',
      signatureAlgorithm: 'RS512',
      claims: { own: 1 },
    }),
    systemClock,
  );
  assert.equal(await source.header(signal), 'Bearer t');
  const [header = '', claims = '', signature = ''] = (asked[0]?.form.get('assertion') ?? '').split('.');
  const decoded = (part: string): Record<string, unknown> =>
    JSON.parse(Buffer.from(part, 'base64url').toString());
  assert.deepEqual(decoded(header), { alg: 'RS512', typ: 'JWT', kid: 'k1' });
  const { iss, sub, aud, scope, own } = decoded(claims);
  assert.deepEqual([iss, sub, aud, scope, own], ['me:1', 'me:1', url, 'a b', 1]);
  const key = createPublicKey(publicKey.export({ type: 'spki', format: 'pem' }));
  const isGood = verify(
    'RSA-SHA512',
    Buffer.from(`${header}.${claims}`),
    key,
    Buffer.from(signature, 'base64url'),
  );
  assert.ok(isGood);
});

async function googleSource(url: string, context: TestContext): Promise<() => Promise<string>> {
  const directory = await mkdtemp(join(tmpdir(), 'torchring-google-'));
  context.after(() => rm(directory, { recursive: true }));
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 1024 });
  const pem = privateKey.export({ type: 'pkcs8', format: 'pem' });
  const key = { type: 'service_account', client_email: 'a@b.test', private_key: pem, token_uri: url };
  await writeFile(join(directory, 'key.json'), JSON.stringify(key));
  const tokens = googleTokens('monitoring.write', join(directory, 'key.json'));
  return () => tokens.get();
}

async function oauth2Source(url: string): Promise<() => Promise<string>> {
  const source = new TokenSource(configOf(url), systemClock);
  return () => source.header(new AbortController().signal);
}

for (const [name, open] of Object.entries({ Google: googleSource, oauth2: oauth2Source })) {
  test(`${name}: an unanswered token request times out, and the next one succeeds`, async (context) => {
    const grant = (response: ServerResponse): void =>
      void response
        .setHeader('content-type', 'application/json')
        .end('{"access_token":"fresh","expires_in":3600}');
    let held: ServerResponse | undefined;
    const { url } = await tokenServer(context, (_, response) => {
      if (held === undefined) held = response;
      else grant(response);
    });
    const clock = new VirtualClock();
    context.mock.method(systemClock, 'after', clock.after.bind(clock));
    const next = await open(url, context);
    const first = assert.rejects(next(), /the token service did not respond/);
    const unanswered = await until('the first request', async () => held);
    clock.advance(tokenDeadlineMs);
    await first;
    assert.match(await next(), /fresh$/);
    grant(unanswered);
  });
}
