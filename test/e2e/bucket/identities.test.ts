/** Machine identities and the Azure CLI's login. Every address that the libraries know leads to a loopback server. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { azureTokens } from '../../../src/lib/http/index.ts';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { serveProvider } from '../discovery/provider.ts';
import { open, serve, tempFile, useVariables } from './clouds.ts';

const expiresOn = Math.floor(Date.now() / 1000) + 3600;

/** The store returns the Authorization header as the object. */
async function startMachine(context: TestContext, variables: Record<string, string> = {}) {
  const machine = { isUp: true, tokens: 0, proxied: 0 };
  const metadata = await serveProvider(context, ({ path }, response) => {
    if (!machine.isUp) return void response.writeHead(404).end();
    response.setHeader('metadata-flavor', 'Google');
    if (!path.endsWith('/token')) return {};
    return { access_token: `machine-${++machine.tokens}`, expires_in: 3600, expires_on: expiresOn };
  });
  const proxy = await serve(context, () => [502, String(++machine.proxied)]);
  const store = await serve(context, ({ headers }) => [200, headers.authorization ?? '']);
  useVariables(context, {
    HTTPS_PROXY: proxy,
    NO_PROXY: '127.0.0.0/8',
    TORCHRING_GCS_ENDPOINT: store,
    GOOGLE_APPLICATION_CREDENTIALS: '',
    CLOUDSDK_CONFIG: testDirectory(context),
    GCE_METADATA_HOST: metadata,
    METADATA_SERVER_DETECTION: 'ping-only',
    AZURE_STORAGE_SERVICE_ENDPOINT: store,
    AZURE_TOKEN_CREDENTIALS: 'ManagedIdentityCredential',
    AZURE_POD_IDENTITY_AUTHORITY_HOST: metadata,
    IDENTITY_ENDPOINT: `${metadata}/token`,
    IDENTITY_HEADER: 'header',
    ...variables,
  });
  return machine;
}

// This runs first, because Google's library also remembers that it has found the server.
test("Google's metadata server may start late", async (context) => {
  const machine = await startMachine(context);
  // Where the BIOS shows Google, the library would skip its search for the server.
  (await import('google-auth-library')).gcpMetadata.setGCPResidency(false);
  machine.isUp = false;
  const store = await open(context, 'gs://torchring');
  await assert.rejects(store.get('k'), /no valid Google credentials/);
  machine.isUp = true;
  assert.equal(String(await store.get('k')), 'Bearer machine-1');
});

for (const scheme of ['gs', 'azblob']) {
  test(`${scheme}: the machine's identity is requested once, and not through the proxy`, async (context) => {
    const machine = await startMachine(context);
    const store = await open(context, `${scheme}://torchring`, true);
    for (const key of 'abc') assert.equal(String(await store.get(key)), 'Bearer machine-1');
    assert.equal(machine.proxied, 0);
  });
}

test('federated identities follow a network in NO_PROXY', async (context) => {
  const token = JSON.stringify({ access_token: 'federated', token_type: 'Bearer', expires_in: 3600 });
  const authority: string = await serve(
    context,
    ({ method }) => {
      const endpoints = {
        issuer: `${authority}/tenant/v2.0`,
        token_endpoint: `${authority}/tenant/token`,
        authorization_endpoint: `${authority}/tenant/authorize`,
        jwks_uri: `${authority}/tenant/keys`,
      };
      return [200, method === 'POST' ? token : JSON.stringify(endpoints)];
    },
    firstIdentity,
  );
  const file = tempFile(context, 'pod');
  const account = {
    type: 'external_account',
    audience: 'pool',
    subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
    token_url: authority,
    credential_source: { file },
  };
  await startMachine(context, {
    GOOGLE_APPLICATION_CREDENTIALS: tempFile(context, JSON.stringify(account)),
    AZURE_AUTHORITY_HOST: authority,
    AZURE_TENANT_ID: 'tenant',
    AZURE_CLIENT_ID: 'client',
    AZURE_FEDERATED_TOKEN_FILE: file,
  });
  for (const scheme of ['gs', 'azblob'])
    await context.test(scheme, async (inner) => {
      const store = await open(inner, `${scheme}://torchring`, true);
      assert.equal(String(await store.get('k')), 'Bearer federated');
    });
  const tokens = azureTokens({ managedIdentity: { clientId: '' } }, { scope: `${authority}/.default` });
  assert.equal(await tokens.get(), 'federated');
});

test('the Azure CLI is started once for many requests', async (context) => {
  const directory = testDirectory(context);
  const token = JSON.stringify({ accessToken: 'login', expires_on: expiresOn });
  const script = `#!/bin/sh\necho started >> '${directory}/log'\necho '${token}'\n`;
  writeFileSync(join(directory, 'az'), script, { mode: 0o755 });
  await startMachine(context, {
    AZURE_TOKEN_CREDENTIALS: 'AzureCliCredential',
    PATH: `${directory}:${process.env['PATH']}`,
  });
  const store = await open(context, 'azblob://torchring');
  await Promise.all([...'abcd'].map((key) => store.get(key)));
  assert.equal(String(await store.get('e')), 'Bearer login');
  assert.equal(readFileSync(join(directory, 'log'), 'utf8'), 'started\n');
});

test('an expired shared access signature is named as the cause', async (context) => {
  const detail = 'Signature not valid in the specified time frame: Expiry [Mon, 01 Jan 2024 00:00:00 GMT]';
  const endpoint = await serve(context, () => [
    403,
    `<Error><Code>AuthenticationFailed</Code><Message>Server failed to authenticate the request.\nRequestId:1</Message><AuthenticationErrorDetail>${detail}</AuthenticationErrorDetail></Error>`,
  ]);
  useVariables(context, { AZURE_STORAGE_SERVICE_ENDPOINT: endpoint, AZURE_STORAGE_SAS_TOKEN: 'sig=secret' });
  await assert.rejects((await open(context, 'azblob://torchring')).get('k'), {
    message: `cannot download azblob://torchring/k: HTTP 403 AuthenticationFailed: Server failed to authenticate the request. ${detail}`,
  });
});
