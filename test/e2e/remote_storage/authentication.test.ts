import assert from 'node:assert/strict';
import { createHash, createHmac, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { setDefaultCACertificates } from 'node:tls';
import { jwtVerify } from 'jose';
import { createPostClient } from '../../../src/alerts/alertmanager/index.ts';
import { systemClock } from '../../../src/lib/base/index.ts';
import { trustSystemRoots } from '../../../src/lib/http/index.ts';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import { Endpoint } from '../../../src/remote/endpoint.ts';
import { writeConfig } from '../../../src/remote/testing/world.ts';
import { withSigV4 } from '../../../src/services/external_alertmanagers/signed_client.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { serveProvider } from '../discovery/provider.ts';

const signal = new AbortController().signal;
const sigv4 = { region: 'eu-west-1', access_key: 'AKID', secret_key: 'secret' };

/** The receiver and every identity provider, so that no library tries its default address. */
async function startServer(context: TestContext) {
  const requests: { url: string; headers: IncomingHttpHeaders; body: string }[] = [];
  const server = createServer(async (request, response) => {
    requests.push({ url: request.url ?? '', headers: request.headers, body: await text(request) });
    const expiry = { expires_in: 3600, expires_on: Math.floor(Date.now() / 1000) + 36_000 };
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ access_token: 'issued', token_type: 'Bearer', ...expiry }));
  }).listen(0, '127.0.0.1');
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const url = `http://${host}`;
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: url,
    AWS_EC2_METADATA_DISABLED: 'true',
    IDENTITY_ENDPOINT: `${url}/identity`,
    IDENTITY_HEADER: 'header',
    AZURE_POD_IDENTITY_AUTHORITY_HOST: url,
    GCE_METADATA_HOST: host,
    METADATA_SERVER_DETECTION: 'none',
    HTTPS_PROXY: url,
    NO_PROXY: '127.0.0.1',
  });
  const post = async (fields: object): Promise<IncomingHttpHeaders> => {
    const endpoint = new Endpoint(writeConfig(`${url}/write`, fields), { clock: systemClock, version: '1' });
    context.after(() => endpoint.close());
    for (let i = 0; i < 2; i++) await endpoint.post(Buffer.from('body'), {}, () => undefined, signal);
    return requests.at(-1)?.headers ?? {};
  };
  return { url, requests, post };
}

/** Computes the signature from AWS' description of Signature Version 4. */
function assertSigned(headers: IncomingHttpHeaders, path: string, body: string): void {
  const found =
    /^AWS4-HMAC-SHA256 Credential=AKID\/(\d+\/eu-west-1\/aps\/aws4_request), SignedHeaders=(.*), Signature=(.*)$/.exec(
      headers.authorization ?? '',
    );
  const [, scope = '', names = '', signature] = found ?? assert.fail(headers.authorization);
  const hash = (data: string) => createHash('sha256').update(data).digest('hex');
  const canonical = [
    'POST',
    path,
    '',
    ...names.split(';').map((name) => `${name}:${headers[name]}`),
    '',
    names,
    hash(body),
  ];
  const signed = ['AWS4-HMAC-SHA256', headers['x-amz-date'], scope, hash(canonical.join('\n'))].join('\n');
  const hmac = (key: Buffer, data: string): Buffer => createHmac('sha256', key).update(data).digest();
  assert.equal(
    [...scope.split('/'), signed].reduce(hmac, Buffer.from('AWS4secret')).toString('hex'),
    signature,
  );
}

test('sigv4 signs remote write and alerts', async (context) => {
  const { url, requests, post } = await startServer(context);
  assertSigned(await post({ sigv4 }), '/write', 'body');
  const config = writeConfig(url, { sigv4 });
  const client = withSigV4(createPostClient(config.httpClientConfig), config.sigv4, systemClock);
  context.after(() => client.close());
  await client.post(`${url}/api/v2/alerts`, '[]', { 'content-type': 'application/json' }, signal);
  assertSigned(requests.at(-1)?.headers ?? {}, '/api/v2/alerts', '[]');
});

test('basic authentication and OAuth 2 apply', async (context) => {
  const { url, post } = await startServer(context);
  assert.equal(
    (await post({ basic_auth: { username: 'u', password: 'p' } })).authorization,
    `Basic ${btoa('u:p')}`,
  );
  const oauth2 = { client_id: 'id', client_secret: 's', token_url: `${url}/token` };
  assert.equal((await post({ oauth2 })).authorization, 'Bearer issued');
});

test('an Azure managed identity gets one token for Azure Monitor', async (context) => {
  const { requests, post } = await startServer(context);
  const client_id = '00000000-0000-0000-0000-000000000001';
  assert.equal((await post({ azuread: { managed_identity: { client_id } } })).authorization, 'Bearer issued');
  const [token, ...others] = requests.filter(({ url }) => url.startsWith('/identity'));
  const parameters = new URLSearchParams(token?.url.split('?')[1]);
  assert.deepEqual(
    [parameters.get('resource'), parameters.get('client_id'), others],
    ['https://monitor.azure.com/', client_id, []],
  );
});

test('an Azure certificate with an encrypted key signs the token request', async (context) => {
  const { post } = await startServer(context);
  let assertion = '';
  process.env['AZURE_AUTHORITY_HOST'] = await serveProvider(
    context,
    ({ path, headers, body }) => {
      const issuer = `https://${headers.host}/tenant`;
      if (!path.endsWith('/token'))
        return {
          issuer: `${issuer}/v2.0`,
          token_endpoint: `${issuer}/token`,
          authorization_endpoint: issuer,
          jwks_uri: issuer,
        };
      assertion = new URLSearchParams(body).get('client_assertion') ?? '';
      return { access_token: 'certified', token_type: 'Bearer', expires_in: 3600 };
    },
    { tls: firstIdentity },
  );
  trustSystemRoots();
  setDefaultCACertificates([firstIdentity.cert]);
  const directory = testDirectory(context);
  const certificate = {
    client_id: '00000000-0000-0000-0000-000000000001',
    tenant_id: 'tenant',
    certificate_path: join(directory, 'cert.pem'),
    certificate_key_path: join(directory, 'key.pem'),
    certificate_password: 'sesame',
    send_certificate_chain: true,
  };
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  writeFileSync(certificate.certificate_path, firstIdentity.cert);
  writeFileSync(
    certificate.certificate_key_path,
    privateKey.export({ format: 'pem', type: 'pkcs8', cipher: 'aes-256-cbc', passphrase: 'sesame' }),
  );
  assert.equal((await post({ azuread: { certificate } })).authorization, 'Bearer certified');
  const { protectedHeader } = await jwtVerify(assertion, publicKey, {
    subject: certificate.client_id,
    clockTolerance: 5,
  });
  assert.deepEqual(protectedHeader.x5c, [firstIdentity.cert.replace(/-.*-|\n/g, '')]);
});

test('google_iam exchanges its credentials file for a monitoring token', async (context) => {
  const { url, requests, post } = await startServer(context);
  const directory = testDirectory(context);
  writeFileSync(join(directory, 'subject'), 'subject');
  const credentials = {
    type: 'external_account',
    audience: 'pool',
    subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
    token_url: `${url}/sts`,
    cloud_resource_manager_url: `${url}/projects/`,
    credential_source: { file: join(directory, 'subject') },
  };
  const credentials_file = join(directory, 'credentials.json');
  writeFileSync(credentials_file, JSON.stringify(credentials));
  assert.equal((await post({ google_iam: { credentials_file } })).authorization, 'Bearer issued');
  assert.equal(
    new URLSearchParams(requests[0]?.body).get('scope'),
    'https://www.googleapis.com/auth/monitoring.write',
  );
});
