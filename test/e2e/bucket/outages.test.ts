/** An outage of a bucket ends when its cause does. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../src/lib/base/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { sigv4 } from '../../../src/lib/config/index.ts';
import { createAwsSigner } from '../../../src/lib/http/index.ts';
import { secondIdentity } from '../../../src/lib/http/testing/identities.ts';
import { open, serve, tempFile, useVariables, XmlBucket, xmlError } from './clouds.ts';

const keys = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'key' };
const one = Uint8Array.of(1);

async function startS3(context: TestContext, variables: Record<string, string> = keys): Promise<XmlBucket> {
  const bucket = new XmlBucket();
  useVariables(context, { AWS_ENDPOINT_URL: await serve(context, bucket.handle), ...variables });
  return bucket;
}

test('a replaced AWS credentials file is picked up, even by a signer whose requests were never refused', async (context) => {
  const profile = (id: string): string => `[default]\naws_access_key_id=${id}\naws_secret_access_key=s\n`;
  const file = tempFile(context, profile('OLD'));
  const bucket = await startS3(context, { AWS_SHARED_CREDENTIALS_FILE: file });
  const store = await open(context, 's3://torchring');
  const signer = await createAwsSigner({ ...sigv4.initial(), region: 'r' }, 'aps', systemClock);
  const signedWith = async () => (await signer.credentials(new AbortController().signal)).accessKeyId;
  await store.put('k', one);
  assert.equal(await signedWith(), 'OLD');
  bucket.intercept = ({ headers }) =>
    headers.authorization?.includes('=NEW/') ? undefined : xmlError(400, 'ExpiredToken');
  writeFileSync(file, profile('NEW'));
  assert.equal((await store.get('k'))?.length, 1);
  assert.ok(bucket.requests.length <= 3);
  await until('the signer has the new key', async () => (await signedWith()) === 'NEW');
});

test('S3 and STS both use HTTPS_PROXY and AWS_CA_BUNDLE', async (context) => {
  const bucket = new XmlBucket();
  const credentials = `<AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration>`;
  const action = 'AssumeRoleWithWebIdentity';
  const issued = `<${action}Response><${action}Result><Credentials>${credentials}</Credentials></${action}Result></${action}Response>`;
  const [s3, sts] = [
    await serve(context, bucket.handle, secondIdentity),
    await serve(context, () => [200, issued], secondIdentity),
  ];
  const tunnels = new Set<string>();
  const proxy = createServer().on('connect', ({ url = '' }, socket) => {
    tunnels.add(`https://${url}`);
    const server = connect(Number(url.split(':')[1]), '127.0.0.1').on('error', () => socket.destroy());
    socket.on('error', () => server.destroy()).write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(server).pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  context.after(() => proxy.close());
  // Loopback addresses bypass a proxy. Only the proxy knows this name.
  const [s3Url = '', stsUrl = ''] = [s3, sts].map((url) => url.replace('127.0.0.1', 'target.test'));
  useVariables(context, {
    AWS_ENDPOINT_URL_S3: s3Url,
    AWS_ENDPOINT_URL_STS: stsUrl,
    AWS_ROLE_ARN: 'arn:aws:iam::1:role/r',
    AWS_WEB_IDENTITY_TOKEN_FILE: tempFile(context, 'pod'),
    HTTPS_PROXY: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
  });
  await assert.rejects((await open(context, 's3://torchring', true)).put('k', one), /certificate/);
  process.env['AWS_CA_BUNDLE'] = tempFile(context, secondIdentity.cert);
  await (await open(context, 's3://torchring')).put('k', one);
  assert.deepEqual([...tunnels], [stsUrl, s3Url]);
});

test('AccessDenied counts as a missing key only if a list confirms it', async (context) => {
  const bucket = await startS3(context);
  const store = await open(context, 's3://torchring/prod', true);
  for (const key of ['present', 'absent.1']) await store.put(key, one);
  bucket.intercept = (_, url) =>
    url.searchParams.get('prefix')?.startsWith('prod/') ? undefined : xmlError(403, 'AccessDenied');
  assert.equal(await store.get('absent'), undefined);
  await assert.rejects(store.get('present'), /HTTP 403 AccessDenied/);
  await assert.rejects(store.delete('present'), /HTTP 403 AccessDenied/);
  bucket.intercept = () => xmlError(403, 'AccessDenied');
  await assert.rejects(store.get('absent'), /HTTP 403 AccessDenied/);
});

test('a transient error repeats only the failed request, also if it is the first one or a page of a list', async (context) => {
  const bucket = await startS3(context);
  const store = await open(context, 's3://torchring');
  bucket.intercept = () => (bucket.requests.length === 1 ? [0] : undefined);
  for (const name of 'abcdef') await store.put(`x/${name}`, one);
  bucket.requests.length = 0;
  bucket.intercept = () => (bucket.requests.length === 3 ? xmlError(503, 'SlowDown') : undefined);
  let count = 0;
  for await (const _ of (await open(context, 's3://torchring', true)).list('x')) count++;
  assert.deepEqual([count, bucket.requests.length], [6, 4]);
});
