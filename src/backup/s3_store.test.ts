/** Paging and failures, against a server on loopback. test/transfer/backup.test.ts uses a real one. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { systemClock } from '../base/index.ts';
import { bucketUrl, openS3Store } from './s3_store.ts';

for (const name of Object.keys(process.env)) if (/^AWS_|_proxy$/i.test(name)) delete process.env[name];
Object.assign(process.env, {
  AWS_ACCESS_KEY_ID: 'id',
  AWS_SECRET_ACCESS_KEY: 'key',
  AWS_EC2_METADATA_DISABLED: 'true',
});

const error = (code: string) => `<Error><Code>${code}</Code><Message>No.</Message></Error>`;
const page = (key: string, rest: string) =>
  `<ListBucketResult><Contents><Key>a&amp;b/${key}</Key><Size>7</Size><LastModified>1970-01-01T00:00:01.000Z</LastModified></Contents>${rest}</ListBucketResult>`;

test('lists are paged, passing failures are retried, and others are named', async (context) => {
  const responses: [number, string][] = [];
  const requests: string[] = [];
  const server = createServer(({ method, url }, response) => {
    requests.push(`${method} ${url}`);
    const [status, body] = responses.shift() ?? [400, ''];
    if (status === 0) response.destroy();
    else response.writeHead(status).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clock = { ...systemClock, after: (_: number, run: () => void) => systemClock.after(0, run) };
  const store = await openS3Store('s3://bucket/a&b/', { endpoint, region: 'r' }, clock);
  context.after(() => store.close().then(() => server.close()));
  const list = async () => {
    const found = [];
    for await (const object of store.list('x')) found.push(object);
    return found;
  };

  const truncated = '<IsTruncated>true</IsTruncated>';
  responses.push([200, page('x/1', `${truncated}<NextContinuationToken>1+/=</NextContinuationToken>`)]);
  responses.push([503, error('SlowDown')], [200, page('x/2', '')]);
  assert.deepEqual(
    await list(),
    ['x/1', 'x/2'].map((key) => ({ key, bytes: 7, modifiedMs: 1000 })),
  );
  assert.equal(requests.at(-1), 'GET /bucket/?list-type=2&prefix=a%26b%2Fx%2F&continuation-token=1%2B%2F%3D');
  for (const body of [page('x/1', truncated), page('x/1', '').slice(0, -9), '<html></html>']) {
    responses.push([200, body]);
    await assert.rejects(list(), /complete S3 object list/);
  }

  responses.push([0, ''], [200, ''], [404, error('NoSuchKey')], [404, error('NoSuchBucket')]);
  await store.put('k', Buffer.from('v'));
  assert.equal(await store.get('k'), undefined);
  await assert.rejects(store.get('k'), {
    message: `GET ${endpoint}/bucket/a%26b/k: HTTP 404 NoSuchBucket: No.`,
  });
});

test("the bucket is in the host name only at Amazon's endpoints, or on request", () => {
  const amazon = 'https://s3.eu-west-1.amazonaws.com';
  assert.equal(bucketUrl(amazon, 'b'), 'https://b.s3.eu-west-1.amazonaws.com');
  assert.equal(bucketUrl(amazon, 'a.b'), `${amazon}/a.b`);
  assert.equal(bucketUrl('http://store:9000/', 'b'), 'http://store:9000/b');
  assert.equal(bucketUrl('https://store', 'b', true), 'https://b.store');
  assert.throws(() => bucketUrl('store:9000', 'b'), /not an http/);
});
