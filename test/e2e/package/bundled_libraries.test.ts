/** The cloud libraries work from the bundle. Most other tests load them from node_modules, and test/e2e/package covers S3. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import { serve, startGoogle, tempFile, useVariables } from '../bucket/clouds.ts';

async function assertListsNothing(location: string): Promise<void> {
  const words = [join(import.meta.dirname, '../../../bin/torchring'), 'backup', 'list', location];
  const { stderr } = await promisify(execFile)(process.execPath, words);
  assert.equal(stderr.replace('torchring: building the UI\n', ''), `There is no backup in ${location}\n`);
}

test("Google's library gets a token", async (context) => {
  await startGoogle(context);
  await assertListsNothing('gs://torchring/backups');
});

test("Azure's library gets a token", async (context) => {
  const url: string = await serve(
    context,
    ({ method, headers }, _, { pathname }) => {
      const base = `${url}/tenant`;
      const discovery = {
        issuer: `${base}/v2.0`,
        token_endpoint: `${base}/token`,
        authorization_endpoint: base,
        jwks_uri: base,
      };
      if (method === 'POST')
        return [200, '{"access_token":"issued","token_type":"Bearer","expires_in":3600}'];
      if (pathname.startsWith('/tenant')) return [200, JSON.stringify(discovery)];
      return headers.authorization === 'Bearer issued'
        ? [200, '<EnumerationResults><Blobs/></EnumerationResults>']
        : [403];
    },
    firstIdentity,
  );
  useVariables(context, {
    AZURE_STORAGE_ACCOUNT: 'account',
    AZURE_STORAGE_SERVICE_ENDPOINT: `${url}/account`,
    AZURE_AUTHORITY_HOST: url,
    AZURE_TENANT_ID: 'tenant',
    AZURE_CLIENT_ID: 'client',
    AZURE_FEDERATED_TOKEN_FILE: tempFile(context, 'assertion'),
    // A request for any other host would end here too.
    HTTPS_PROXY: url,
    NO_PROXY: '127.0.0.1',
  });
  await assertListsNothing('azblob://torchring/backups');
});
