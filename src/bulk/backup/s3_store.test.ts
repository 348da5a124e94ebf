/** Paging, checksums and failures, against a server on loopback. test/e2e/transfer/backup.test.ts uses a real one. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { isolateAws } from '../../lib/base/testing/aws.ts';
import { openBucket, usesPathStyle } from '../../storage/objects/index.ts';
import { blockKey, DamagedBlockError, Repository } from './repository.ts';

const openS3Store = async (...args: Parameters<typeof openBucket>) =>
  (await openBucket(...args)) ?? assert.fail();

isolateAws();

const error = (code: string, rest = '') => `<Error><Code>${code}</Code><Message>No.</Message>${rest}</Error>`;
const object = (key: string, storageClass = 'STANDARD') =>
  `<Contents><Key>it&#39;s&amp;/${key}</Key><Size>7</Size><LastModified>1970-01-01T00:00:01.000Z</LastModified><StorageClass>${storageClass}</StorageClass></Contents>`;
const page = (objects: string, rest = '<IsTruncated>false</IsTruncated>') =>
  `<ListBucketResult>${objects}${rest}</ListBucketResult>`;

/** A store whose server gives the queued responses. Status 0 breaks the connection in the middle of a body. */
async function scriptedStore(context: TestContext) {
  const responses: [status: number, body: string, headers?: Record<string, string>][] = [];
  const requests: { line: string; headers: IncomingHttpHeaders; body: Buffer }[] = [];
  const server = createServer(async (request, response) => {
    requests.push({
      line: `${request.method} ${request.url}`,
      headers: request.headers,
      body: await buffer(request),
    });
    const [status, body, headers] = responses.shift() ?? [400, ''];
    if (status === 0) response.write('part', () => response.destroy());
    else response.writeHead(status, headers).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clock = { ...systemClock, after: (_: number, run: () => void) => systemClock.after(0, run) };
  const store = await openS3Store("s3://bucket/it's&/", { endpoint, region: 'r' }, clock);
  context.after(() => store.close().then(() => server.close()));
  return { store, responses, requests };
}

test('lists are paged, and an incomplete one is an error', async (context) => {
  const { store, responses, requests } = await scriptedStore(context);
  const list = async () => {
    const found = [];
    for await (const { key, bytes, modifiedMs } of store.list('x')) found.push([key, bytes, modifiedMs]);
    return found;
  };
  const truncated = '<IsTruncated>true</IsTruncated>';
  responses.push([
    200,
    page(object('x/1'), `${truncated}<NextContinuationToken>1+/=</NextContinuationToken>`),
  ]);
  responses.push([503, error('SlowDown')], [200, page(object('x/2'))]);
  assert.deepEqual(await list(), [
    ['x/1', 7, 1000],
    ['x/2', 7, 1000],
  ]);
  assert.equal(
    requests.at(-1)?.line,
    'GET /bucket/?continuation-token=1%2B%2F%3D&list-type=2&prefix=it%27s%26%2Fx%2F',
  );
  for (const body of [
    page(object('x/1'), truncated),
    page(object('x/1')).slice(0, -9),
    '<html></html>',
    '',
  ]) {
    responses.push([200, body]);
    await assert.rejects(list(), /^Error: cannot list s3:\/\/bucket\/it's&\/x\/: /, body);
  }
});

test('uploads carry a checksum, transient failures are retried, and others are named', async (context) => {
  const { store, responses, requests } = await scriptedStore(context);
  responses.push([502, '<html>Bad Gateway'], [0, ''], [200, '']);
  const bytes = Buffer.alloc(3 << 20, 'v');
  await store.put('k', bytes);
  const { line, headers, body } = requests[2] ?? assert.fail();
  assert.match(line, /^PUT \/bucket\/it%27s%26\/k\b/);
  assert.ok(body.equals(bytes));
  assert.equal(headers['content-md5'], hash('md5', bytes, 'base64'));
  responses.push([0, ''], [200, 'whole'], [404, error('NoSuchKey')], [404, error('NoSuchBucket')]);
  assert.equal(Buffer.from((await store.get('k')) ?? []).toString(), 'whole');
  assert.equal(await store.get('k'), undefined);
  await assert.rejects(store.get('k'), {
    message: "cannot download s3://bucket/it's&/k: HTTP 404 NoSuchBucket: No.",
  });
});

test('a wrong region names the right one', async (context) => {
  const { store, responses } = await scriptedStore(context);
  responses.push(
    [301, error('PermanentRedirect'), { 'x-amz-bucket-region': 'eu-west-1' }],
    [400, error('AuthorizationHeaderMalformed', '<Region>eu-west-1</Region>')],
  );
  while (responses.length > 0)
    await assert.rejects(store.get('k'), /in region eu-west-1, not r; use --s3.region=eu-west-1$/);
});

test('archived blocks are not reused, and reading one says how to get it back', async (context) => {
  const { store, responses } = await scriptedStore(context);
  const repository = new Repository(store);
  const keyOf = (i: number): string => blockKey(String(i).repeat(64));
  const classes = ['STANDARD', 'GLACIER_IR', 'GLACIER', 'DEEP_ARCHIVE', 'INTELLIGENT_TIERING'];
  const listed = page(classes.map((name, i) => object(keyOf(i), name)).join(''));
  responses.push([200, listed], [200, '', { 'x-amz-archive-status': 'ARCHIVE_ACCESS' }]);
  assert.deepEqual([...(await repository.readableBlockSizes()).keys()], [0, 1].map(keyOf));
  responses.push([200, listed], [200, '']);
  assert.deepEqual([...(await repository.readableBlockSizes()).keys()], [0, 1, 4].map(keyOf));
  responses.push([200, listed], [403, error('InvalidObjectState')]);
  assert.equal((await repository.blockSizes()).size, classes.length);
  await assert.rejects(
    repository.block({ sha256: '2'.repeat(64), bytes: 7, samples: 1 }),
    (cause) => cause instanceof DamagedBlockError && cause.message.endsWith('restore it in S3 first'),
  );
});

test("the bucket is in the host name only at Amazon's endpoints, or on request", () => {
  assert.equal(usesPathStyle(undefined), false);
  assert.equal(usesPathStyle('https://s3.eu-west-1.amazonaws.com'), false);
  assert.equal(usesPathStyle('http://store:9000/'), true);
  assert.equal(usesPathStyle('https://store', true), false);
  assert.throws(() => usesPathStyle('store:9000'), /not an http/);
});
