/** One contract for all object stores, their ways to authenticate, and a node and a backup on each cloud. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { firstIdentity } from '../../../src/lib/http/testing/identities.ts';
import {
  ArchivedError,
  type Bucket,
  DirectoryStore,
  type StoredObject,
} from '../../../src/storage/objects/index.ts';
import { azuriteAccount, skipWithoutAzurite } from '../../compatibility/peers/azurite.ts';
import { skipWithoutServices } from '../../compatibility/peers/services.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes, testDirectory } from '../../harness/nodes.ts';
import { connect, someSeries, writeAll } from '../transfer/samples.ts';
import { bucketStatus, emptyCache, old, torchring, untilResults } from './bucket_cluster.ts';
import { azureRequest, open, serve, startAzure, startGoogle, tempFile, useVariables } from './clouds.ts';
import { FaultyS3 } from './faulty_s3.ts';

async function listed(store: Bucket, folder: string): Promise<StoredObject[]> {
  const all = [];
  for await (const object of store.list(folder)) all.push(object);
  return all.sort((a, b) => (a.key < b.key ? -1 : 1));
}

async function assertContract(store: Bucket): Promise<void> {
  const keysIn = async (folder: string) => (await listed(store, folder)).map(({ key }) => key);
  const read = async (bytes: Promise<Uint8Array | undefined>) => Buffer.from((await bytes) ?? assert.fail());
  assert.deepEqual(await keysIn('a'), []);
  assert.equal(await store.get('a/none'), undefined);
  assert.equal(await store.getRange('a/none', 0, 1), undefined);
  await store.delete('a/none');
  const keys = ['a/007', 'a/b/c.0', 'a/empty', "a/it's & <é> 100%+?#"];
  for (const key of [...keys, 'ab/other']) await store.put(key, Buffer.from(key === 'a/empty' ? '' : key));
  for (const key of keys) assert.equal(String(await read(store.get(key))), key === 'a/empty' ? '' : key);
  assert.deepEqual(await keysIn('a'), keys);
  assert.equal((await keysIn('')).length, keys.length + 1);
  const large = randomBytes(5 << 20);
  await store.put('a/007', large);
  assert.ok(large.equals(await read(store.get('a/007'))));
  assert.deepEqual(await read(store.getRange('a/007', 1 << 20, 9)), large.subarray(1 << 20, (1 << 20) + 9));
  assert.deepEqual(await read(store.getRange('a/007', large.length - 2, 9)), large.subarray(-2));
  assert.equal((await read(store.getRange('a/007', large.length + 1, 9))).length, 0);
  const [{ bytes, modifiedMs, isArchived } = assert.fail()] = await listed(store, 'a');
  assert.deepEqual([bytes, (await isArchived?.()) ?? false], [large.length, false]);
  assert.ok(Math.abs(modifiedMs - Date.now()) < 3_600_000);
  await store.delete('a/007');
  assert.deepEqual(await keysIn('a'), keys.slice(1));
}

async function assertCloud(context: TestContext, scheme: string): Promise<void> {
  await (await open(context, `${scheme}://torchring/prod2`)).put('a/outside', Uint8Array.of(1));
  await assertContract(await open(context, `${scheme}://torchring/prod`, true));
  await assert.rejects(listed(await open(context, `${scheme}://absent`), 'a'), /cannot list .*HTTP 40[34]/);
}

async function assertNode(context: TestContext, scheme: string): Promise<TestNode> {
  const group = new TestNodes(context);
  group.file('prometheus.yml', 'global: {}\n');
  const flags = ['--cluster.shards=2', '--web.enable-admin-api', '--storage.tsdb.retention.time=40d'];
  const node = await group.start({
    name: 'a',
    flags: [...flags, `--storage.bucket.url=${scheme}://torchring/node`],
  });
  await node.ready();
  await writeAll(await connect(context, [node]), [
    ...someSeries({ targets: 2, metrics: 4, ...old, stepMs: 900_000 }),
  ]);
  const expected = await untilResults(node);
  await node.post('/api/v1/admin/tsdb/clean_tombstones');
  await node.waitFor('the blocks have moved', async () => {
    const { bucketBlocks, pendingBytes } = await bucketStatus(node);
    return bucketBlocks > 0 && pendingBytes === 0;
  });
  await node.kill();
  emptyCache(node.data);
  await node.restart();
  await untilResults(node, expected);
  await torchring(node, `backup ${scheme}://torchring/backup`);
  await torchring(node, `restore ${scheme}://torchring/backup`);
  return node;
}

test('a directory', (context) => assertContract(new DirectoryStore(testDirectory(context))));

test('Google Cloud Storage', async (context) => {
  const google = await startGoogle(context);
  await context.test('the contract, with a key', (inner) => assertCloud(inner, 'gs'));
  await context.test('a node and a backup', async (inner) => void (await assertNode(inner, 'gs')));
  await context.test('a missing bucket is not a missing object', async (inner) => {
    await assert.rejects((await open(inner, 'gs://absent')).get('k'), /HTTP 404 NoSuchBucket/);
  });
  await context.test('a replaced key, and then a federated identity, are used at once', async (inner) => {
    const store = await open(inner, 'gs://torchring');
    await store.put('k', Uint8Array.of(1));
    google.accepted = 'second';
    await assert.rejects(store.get('k'), /HTTP 401/);
    writeFileSync(google.keyFile, google.keyOf('second'));
    assert.equal((await store.get('k'))?.length, 1);
    google.accepted = 'pod';
    const federated = {
      type: 'external_account',
      audience: 'pool',
      subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
      token_url: google.tokenUrl,
      credential_source: { file: tempFile(inner, 'pod') },
    };
    writeFileSync(google.keyFile, JSON.stringify(federated));
    assert.equal((await store.get('k'))?.length, 1);
  });
});

test('Azure Blob Storage', { skip: skipWithoutAzurite }, async (context) => {
  const { endpoint, signature } = await startAzure(context);
  await context.test('the contract, with an account key', (inner) => assertCloud(inner, 'azblob'));
  await context.test('a node, and backups of which one has a snapshot', async (inner) => {
    const node = await assertNode(inner, 'azblob');
    const [manifest] = await listed(await open(inner, 'azblob://torchring'), 'backup/backups');
    await azureRequest(`${endpoint}/torchring/${manifest?.key}?comp=snapshot&${signature}`);
    const output = await torchring(node, 'backup azblob://torchring/backup --keep=1');
    assert.ok(
      output.includes(`cannot delete azblob://torchring/${manifest?.key}: HTTP 409 SnapshotsPresent`),
      output,
    );
  });
  await context.test('an archived blob and a missing container are not missing objects', async (inner) => {
    const store = await open(inner, 'azblob://torchring/cold');
    await store.put('a/k', Uint8Array.of(1));
    await azureRequest(`${endpoint}/torchring/cold/a/k?comp=tier&${signature}`, {
      'x-ms-access-tier': 'Archive',
    });
    await assert.rejects(store.get('a/k'), ArchivedError);
    assert.equal(await (await listed(store, 'a'))[0]?.isArchived?.(), true);
    await assert.rejects((await open(inner, 'azblob://absent')).get('k'), /HTTP 404 ContainerNotFound/);
  });
  await context.test('connection strings', async (inner) => {
    const connect = (fields: string): Promise<Bucket> => {
      useVariables(inner, { AZURE_STORAGE_CONNECTION_STRING: `BlobEndpoint=${endpoint}/;${fields}` });
      return open(inner, `azblob://torchring/${randomBytes(4).toString('hex')}`, true);
    };
    const { name, key } = azuriteAccount;
    await assertContract(await connect(`SharedAccessSignature=${signature}`));
    assert.equal(await (await connect(`AccountName=${name};AccountKey=${key};`)).get('k'), undefined);
    await assert.rejects(
      (await connect(`AccountName=${name};AccountKey=d3Jvbmc=`)).get('k'),
      /HTTP 40[03] \w*Auth/,
    );
  });
  await context.test('workload identity', async (inner) => {
    const assertions: (string | null)[] = [];
    const authority: string = await serve(
      inner,
      ({ method }, body) => {
        const base = `${authority}/tenant`;
        if (method === 'GET') {
          const urls = {
            authorization_endpoint: `${base}/authorize`,
            token_endpoint: `${base}/token`,
            jwks_uri: `${base}/keys`,
          };
          return [200, JSON.stringify({ ...urls, issuer: `${base}/v2.0` })];
        }
        const form = new URLSearchParams(String(body));
        assertions.push(form.get('client_assertion'));
        const now = Math.floor(Date.now() / 1000);
        const aud = form.get('scope')?.replace('/.default', '');
        const claims = {
          aud,
          iss: 'https://sts.windows.net/tenant/',
          iat: now - 60,
          nbf: now - 60,
          exp: now + 3600,
        };
        const parts = [{ alg: 'RS256', typ: 'JWT' }, claims, ''].map((one) =>
          Buffer.from(JSON.stringify(one)).toString('base64url'),
        );
        return [
          200,
          JSON.stringify({ access_token: parts.join('.'), token_type: 'Bearer', expires_in: 3600 }),
        ];
      },
      firstIdentity,
    );
    useVariables(inner, {
      AZURE_STORAGE_SERVICE_ENDPOINT: endpoint,
      AZURE_AUTHORITY_HOST: authority,
      AZURE_TENANT_ID: 'tenant',
      AZURE_CLIENT_ID: 'client',
      AZURE_FEDERATED_TOKEN_FILE: tempFile(inner, 'pod'),
    });
    await assertContract(await open(inner, 'azblob://torchring/identity', true));
    assert.deepEqual(assertions, ['pod']);
  });
});

test("Azure's lists are paged and have no directories, and an incomplete one is an error", async (context) => {
  const blob = (name: string, type: string): string =>
    `<Blob><Name>${name}</Name><Properties><ResourceType>${type}</ResourceType></Properties></Blob>`;
  const pages: Record<string, string> = {
    '': `<Blobs>${blob('a/d', 'directory')}${blob('a/d/1', 'file')}</Blobs><NextMarker>2!+=</NextMarker>`,
    '2!+=': '<Blobs /><NextMarker>3</NextMarker>',
    3: `<Blobs>${blob('a/e', 'file')}</Blobs><NextMarker />`,
  };
  let end = '</EnumerationResults>';
  const endpoint = await serve(context, (_request, _body, { searchParams }) => [
    200,
    `\ufeff<?xml version="1.0" encoding="utf-8"?><EnumerationResults>${pages[searchParams.get('marker') ?? '']}${end}`,
  ]);
  useVariables(context, { AZURE_STORAGE_SERVICE_ENDPOINT: endpoint, AZURE_STORAGE_SAS_TOKEN: 'sig=x' });
  const store = await open(context, 'azblob://torchring');
  assert.deepEqual(
    (await listed(store, 'a')).map(({ key }) => key),
    ['a/d/1', 'a/e'],
  );
  end = '';
  await assert.rejects(listed(store, 'a'), /complete blob list/);
  useVariables(context, {});
  await assert.rejects(open(context, 'azblob://torchring'), /set AZURE_STORAGE_ACCOUNT/);
});

test('S3', { skip: skipWithoutServices }, async (context) => {
  useVariables(context, {});
  await FaultyS3.start(context);
  await assertCloud(context, 's3');
});
