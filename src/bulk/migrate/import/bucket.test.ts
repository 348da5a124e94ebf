/** Against a directory that is served as a bucket on loopback. test/e2e/import/thanos.test.ts uses a real server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join, relative } from 'node:path';
import { type TestContext, test } from 'node:test';
import { BlockWriter } from '../../../formats/prometheus_files/index.ts';
import { systemClock } from '../../../lib/base/index.ts';
import { isolateAws } from '../../../lib/base/testing/aws.ts';
import { Labels } from '../../../lib/model/index.ts';
import { openBucket } from '../../../storage/objects/index.ts';
import { filesOf, metaOf, read } from '../testing/directories.ts';
import { addRaw, assertSameSamples, ordered, type RawSamples } from '../testing/raw_samples.ts';
import { noProgress, temporaryDirectory, testScope, unpackFixture } from '../testing/sources.ts';
import { openBucketSource } from './bucket_source.ts';
import { dayMs, groupCount, type Source } from './source.ts';

isolateAws();

let created = 0;

/** One series with a sample an hour, for two days from `day`. */
function writeBlock(directory: string, day: number, labels: object = {}): string {
  const writer = new BlockWriter(directory, ++created);
  const timestamps = Float64Array.from({ length: 48 }, (_, hour) => day * dayMs + hour * 3_600_000);
  writer.add({ labels: Labels.fromRecord({ __name__: 'x' }), timestamps, values: timestamps.map(Math.sqrt) });
  const block = writer.finish();
  writeFileSync(join(block, 'meta.json'), JSON.stringify({ ...metaOf(block), thanos: { labels } }));
  return block;
}

function listing(root: string, query: URLSearchParams): string {
  const keys = filesOf(root)
    .map((file) => relative(root, file))
    .filter((key) => key.startsWith(query.get('prefix') ?? ''));
  const from = Number(query.get('continuation-token'));
  const objects = keys
    .slice(from, from + 5)
    .map((key) => `<Contents><Key>${key}</Key><Size>${statSync(join(root, key)).size}</Size></Contents>`);
  const rest = `<IsTruncated>${from + 5 < keys.length}</IsTruncated><NextContinuationToken>${from + 5}</NextContinuationToken>`;
  return `<ListBucketResult>${objects.join('')}${rest}</ListBucketResult>`;
}

/** Every seventh download breaks off. */
async function serve(context: TestContext, root: string) {
  const state = { downloads: [] as string[], ignoresRanges: false };
  let requests = 0;
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
    const key = pathname.slice('/bucket/'.length);
    const [from = 0, to = Infinity] =
      (state.ignoresRanges ? undefined : request.headers.range?.match(/\d+/g)?.map(Number)) ?? [];
    if (key === '') response.end(listing(root, searchParams));
    else if (!existsSync(join(root, key)))
      response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>');
    else if (++requests % 7 === 0) response.write('part', () => response.destroy());
    else {
      if (from === 0) state.downloads.push(key);
      response.end(readFileSync(join(root, key)).subarray(from, to + 1));
    }
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clock = { ...systemClock, after: (_: number, run: () => void) => systemClock.after(0, run) };
  const open = async (prefix = '', scope = testScope(), limits = {}): Promise<Source> => {
    const bucket =
      (await openBucket(`s3://bucket/${prefix}`, { endpoint, region: 'r' }, clock)) ?? assert.fail();
    context.after(() => bucket.close());
    const source = await openBucketSource(bucket, scope, noProgress, {
      pieceBytes: 200,
      freeBytes: Infinity,
      ...limits,
    });
    context.after(() => source.close());
    return source;
  };
  return { open, state };
}

async function readAll({ parts }: Source, afterFetch = (): void => {}): Promise<RawSamples> {
  const samples: RawSamples = {};
  for (const part of parts) {
    await part.fetch?.(() => {});
    afterFetch();
    for (let group = 0; group < groupCount; group++)
      for (const series of part.read(group)) addRaw(samples, series);
  }
  return ordered(samples);
}

function temporaryBytes(): number {
  const paths = readdirSync('/proc/self/fd')
    .map((name) => `/proc/self/fd/${name}`)
    .filter(existsSync);
  const own = paths.filter((path) => /torchring-import-.*\(deleted\)/.test(readlinkSync(path)));
  return own.reduce((sum, path) => sum + statSync(path).size, 0);
}

test("Prometheus' blocks, with tombstones, read the same from a bucket as from a directory", async (context) => {
  const { directory } = unpackFixture(context, '3.5');
  const { open } = await serve(context, directory);
  const scope = testScope();
  const samples = await readAll(await open('', scope, { pieceBytes: 4096 }));
  assert.match([...scope.findings.warnings].join(), /Skipping the folder wal/);
  for (const folder of ['wal', 'wbl', 'chunks_head']) rmSync(join(directory, folder), { recursive: true });
  assertSameSamples(samples, read(directory).samples);
});

test('the disk holds only the blocks of one day, and each chunk file is downloaded once', {
  skip: process.platform !== 'linux',
}, async (context) => {
  const root = temporaryDirectory(context);
  const blocks = [0, 2, 4, 6].map((day) => writeBlock(root, day));
  const bytes = Math.max(
    ...blocks.map(
      (block) => statSync(join(block, 'index')).size + statSync(join(block, 'chunks/000001')).size,
    ),
  );
  const { open, state } = await serve(context, root);
  await assert.rejects(
    open('', testScope(), { freeBytes: bytes - 1 }),
    /blocks of 1970-01-0\d take \d+ B, but .* free. Set TMPDIR/,
  );
  const source = await open('', testScope(), { freeBytes: bytes });
  assert.deepEqual([temporaryBytes(), state.downloads.filter((key) => key.includes('chunks'))], [0, []]);
  const samples = await readAll(source, () => assert.ok(temporaryBytes() > 0 && temporaryBytes() <= bytes));
  assertSameSamples(samples, read(root).samples);
  assert.equal(state.downloads.filter((key) => key.includes('chunks')).length, blocks.length);
  source.close();
  assert.equal(temporaryBytes(), 0);
});

test('marked and partial blocks of a tenant are skipped, and the root names the tenants', async (context) => {
  const root = temporaryDirectory(context);
  const tenant = join(root, 'a');
  const [kept = '', marked = '', global = '', partial = ''] = [0, 2, 4, 6].map((day) =>
    writeBlock(tenant, day, { __org_id__: 'a' }),
  );
  writeBlock(join(root, 'ab'), 8);
  writeFileSync(join(marked, 'deletion-mark.json'), '{}');
  mkdirSync(join(tenant, 'markers'));
  writeFileSync(join(tenant, 'markers', `${basename(global)}-deletion-mark.json`), '{}');
  writeFileSync(join(tenant, 'markers', `${basename(kept)}-no-compact-mark.json`), '{}');
  rmSync(join(partial, 'meta.json'));
  const { open } = await serve(context, root);
  const scope = testScope();
  assertSameSamples(await readAll(await open('a', scope)), read(kept).samples);
  assert.match(
    [...scope.findings.warnings].join(),
    /1 block without meta.json.*2 blocks marked for deletion/,
  );
  assert.equal(scope.findings.damage.size, 0);
  assertSameSamples(await readAll(await open(`a/${basename(kept)}`)), read(kept).samples);
  await assert.rejects(open(), /only in its folders a, ab\. Import one at a time, such as s3:\/\/bucket\/a,/);
  await assert.rejects(open('typo'), /s3:\/\/bucket\/typo has no blocks among its 0 objects/);
});

test('blocks that are not selected or have expired are not downloaded', async (context) => {
  const root = temporaryDirectory(context);
  const wanted = writeBlock(root, 4, { cluster: 'eu' });
  for (const [day, cluster] of [
    [4, 'us'],
    [0, 'eu'],
    [8, 'eu'],
  ] as const)
    writeBlock(root, day, { cluster });
  const { open, state } = await serve(context, root);
  const scope = testScope(
    { selectors: ['x{cluster="eu"}'], range: { minMs: 0, maxMs: 7 * dayMs } },
    { nowMs: 10 * dayMs, retentionMs: 7 * dayMs },
  );
  assertSameSamples(await readAll(await open('', scope)), read(wanted).samples);
  assert.deepEqual(
    state.downloads.filter((key) => !key.endsWith('meta.json') && !key.startsWith(basename(wanted))),
    [],
  );
  assert.equal(scope.findings.expired, 48);
});

test('damaged blocks are named, and the others are imported', async (context) => {
  const root = temporaryDirectory(context);
  const [kept = '', a = '', b = '', c = '', d = ''] = [0, 2, 4, 6, 8].map((day) => writeBlock(root, day));
  writeFileSync(join(a, 'meta.json'), '{');
  rmSync(join(b, 'index'));
  truncateSync(join(c, 'index'), 0);
  rmSync(join(d, 'chunks/000001'));
  const scope = testScope();
  assertSameSamples(await readAll(await (await serve(context, root)).open('', scope)), read(kept).samples);
  assert.deepEqual(
    [...scope.findings.damage.keys()],
    [a, b, c, d].map((block) => `block ${basename(block)}`),
  );
});

test('a block that vanishes, or a server that ignores ranges, stops the import', async (context) => {
  const root = temporaryDirectory(context);
  const block = writeBlock(root, 0);
  const { open, state } = await serve(context, root);
  const source = await open();
  state.ignoresRanges = true;
  await assert.rejects(
    readAll(source),
    /cannot download s3:.*: the server sent \d+ bytes for the range bytes=0-199/,
  );
  rmSync(block, { recursive: true });
  await assert.rejects(readAll(source), new RegExp(`block ${basename(block)} was removed from the bucket`));
});
