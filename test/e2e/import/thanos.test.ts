/** `torchring import` of a Thanos bucket into a real node. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { filesOf } from '../../../src/bulk/migrate/testing/directories.ts';
import { BlockWriter } from '../../../src/formats/prometheus_files/index.ts';
import { writeDownsampledBlock } from '../../../src/formats/prometheus_files/testing/downsampled_block.ts';
import { systemClock } from '../../../src/lib/base/index.ts';
import { freePorts, skipWithoutPeers } from '../../../src/lib/base/testing/peer.ts';
import { Labels } from '../../../src/lib/model/index.ts';
import { openBucket } from '../../../src/storage/objects/index.ts';
import { startReal } from '../../compatibility/peers/programs.ts';
import { skipWithoutServices, startService } from '../../compatibility/peers/services.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';

const bin = join(import.meta.dirname, '../../../bin/torchring');

const startMs = Math.floor(Date.now() / 60_000 - 120) * 60_000;

function writeBlocks(context: TestContext): string {
  const bucket = testDirectory(context);
  const servers = [
    { cluster: 'eu', replica: 'a', base: 0, from: 0, to: 1800 },
    { cluster: 'eu', replica: 'b', base: 0, from: 7, to: 3600 },
    { cluster: 'us', replica: 'a', base: 1e6, from: 3, to: 3600 },
    { cluster: 'us', replica: 'b', base: 1e6 - 20, from: 9, to: 3600 },
  ];
  for (const [i, { base, from, to, ...labels }] of servers.entries()) {
    const seconds = Float64Array.from({ length: (to - from) / 15 }, (_, n) => from + 15 * n);
    const writer = new BlockWriter(bucket, i + 1);
    writer.add({
      labels: Labels.fromRecord({ __name__: 'requests_total' }),
      timestamps: seconds.map((second) => startMs + second * 1000),
      values: seconds.map((second) => base + second),
    });
    const meta = join(writer.finish(), 'meta.json');
    writeFileSync(meta, JSON.stringify({ ...JSON.parse(readFileSync(meta, 'utf8')), thanos: { labels } }));
  }
  return bucket;
}

async function startNode(context: TestContext) {
  const work = testDirectory(context);
  writeFileSync(join(work, 'prometheus.yml'), '{}');
  const [node] = await startCluster(context, 1, join(work, 'prometheus.yml'), [
    '--web.enable-admin-api',
    '--cluster.shards=8',
  ]);
  const url = node?.url;

  const run = (words: readonly string[], env = {}) =>
    promisify(execFile)(
      process.execPath,
      [bin, 'import', 'prometheus', ...words, '--replica-label=replica', `--url=${url}`],
      {
        env: { ...process.env, ...env, XDG_STATE_HOME: work },
      },
    );
  return { url, run };
}

async function assertImported(
  url: string | undefined,
  { stdout, stderr }: { stdout: string; stderr: string },
) {
  assert.match(stderr, /in 4 blocks with the external labels cluster, replica\./);
  assert.match(stdout, /Verified 478 samples/);
  const parameters = new URLSearchParams({
    query: 'round(rate(requests_total[50m]), 0.0001)',
    time: String(startMs / 1000 + 3300),
  });
  const { data } = JSON.parse(await (await fetch(`${url}/api/v1/query?${parameters}`)).text());
  const value = [startMs / 1000 + 3300, '1'];
  assert.deepEqual(
    new Set(data.result),
    new Set([
      { metric: { cluster: 'eu' }, value },
      { metric: { cluster: 'us' }, value },
    ]),
  );
}

test('two clusters with two replicas each become two counters with the right rate', async (context) => {
  const { url, run } = await startNode(context);
  await assertImported(url, await run([writeBlocks(context)]));
});

async function assertRemoteRead(
  context: TestContext,
  url: string | undefined,
  timeMs: number,
): Promise<void> {
  const directory = testDirectory(context);
  writeFileSync(join(directory, 'reader.yml'), `remote_read: [{url: "${url}/api/v1/read"}]`);
  const [port = 0] = await freePorts(1);
  const reader = await startReal(context, 'prometheus', port, [
    `--config.file=${directory}/reader.yml`,
    `--storage.tsdb.path=${directory}/data`,
  ]);
  for (const query of ['increase(counter[3d])', 'max_over_time(gauge[3d])']) {
    const parameters = new URLSearchParams({ query, time: `${timeMs / 1000}` });
    const { data } = JSON.parse(await (await fetch(`${reader.url}/api/v1/query?${parameters}`)).text());
    const [mixed, raw] = data.result.map(({ value }: { value: string[] }) => Number(value[1]));
    assert.ok(Math.abs(mixed - raw) < raw / 1000, `${query}: ${mixed} instead of ${raw}`);
  }
}

test('where only downsampled blocks remain, queries agree with those of the raw samples', async (context) => {
  const [hourMs, dayMs] = [3_600_000, 86_400_000];
  const firstMs = (Math.floor(Date.now() / dayMs) - 7) * dayMs;
  const bucket = testDirectory(context);
  const daysOf = (from: number, to: number) => {
    const minutes = Float64Array.from({ length: (to - from) * 1440 }, (_, at) => from * 1440 + at);
    const timestamps = minutes.map((minute) => firstMs + minute * 60_000 + 7000);
    const values = {
      counter: minutes.map((minute) => (minute % 1000) * 6),
      gauge: minutes.map((minute) => (minute * 37) % 101),
    };
    return Object.entries(values).map(([name, values]) => ({
      labels: Labels.fromRecord({ __name__: name }),
      timestamps,
      values,
    }));
  };
  for (const [resolutionMs, from, source] of [
    [hourMs, 0, 'mixed'],
    [300_000, 3, 'mixed'],
    [0, 4, 'mixed'],
    [0, 0, 'raw'],
  ] as const) {
    const [series, externalLabels] = [daysOf(from, 5), { source }];
    if (resolutionMs > 0) {
      writeDownsampledBlock(bucket, {
        resolutionMs,
        externalLabels,
        series,
        minMs: firstMs + from * dayMs,
        maxMs: firstMs + 5 * dayMs,
      });
      continue;
    }
    const writer = new BlockWriter(bucket, from + 1);
    for (const one of series) writer.add(one);
    const meta = join(writer.finish(), 'meta.json');
    writeFileSync(
      meta,
      JSON.stringify({
        ...JSON.parse(readFileSync(meta, 'utf8')),
        minTime: firstMs + from * dayMs,
        maxTime: firstMs + 5 * dayMs,
        thanos: { labels: externalLabels },
      }),
    );
  }
  const { url, run } = await startNode(context);
  const { stdout, stderr } = await run([bucket]);
  assert.match(stderr, /Importing downsampled data with a resolution of 1h/);
  assert.match(stdout, /Verified/);
  assert.match((await run([bucket])).stdout, / 0 new/);
  await context.test('also for a Prometheus that reads remotely', { skip: skipWithoutPeers }, (inner) =>
    assertRemoteRead(inner, url, firstMs + 3 * dayMs),
  );
  const tolerances = {
    ...Object.fromEntries(
      ['min', 'max', 'sum', 'count', 'avg'].map((name) => [`${name}_over_time(gauge[2h])`, 1e-9]),
    ),
    'increase(counter[3h])': 0.02,
    'rate(counter[1h])': 0.05,
    counter: 0,
    'gauge * 0': 0,
  };
  for (const [query, tolerance] of Object.entries(tolerances)) {
    const range = {
      start: `${(firstMs + hourMs) / 1000}`,
      end: `${(firstMs + 5 * dayMs) / 1000}`,
      step: '3600',
    };
    const { data } = JSON.parse(
      await (await fetch(`${url}/api/v1/query_range?${new URLSearchParams({ query, ...range })}`)).text(),
    );
    const [mixed, raw] = data.result.map(({ values }: { values: [number, string][] }) => values);
    assert.deepEqual([mixed.length, raw.length], [120, 120], query);
    for (const [at, [time, value]] of raw.entries())
      assert.ok(
        Math.abs(mixed[at][1] - value) <= tolerance * value,
        `${query} at ${time}: ${mixed[at][1]} instead of ${value}`,
      );
  }
});

test('two clusters with two replicas each are imported from a real S3 server', {
  skip: skipWithoutServices,
}, async (context) => {
  const server = await startService(context, 's3');
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name];
  const lines = readFileSync(join(server.directory, 'env'), 'utf8').trim().split('\n');
  Object.assign(process.env, Object.fromEntries(lines.map((line) => line.split('='))), {
    AWS_EC2_METADATA_DISABLED: 'true',
  });
  const directory = writeBlocks(context);
  const bucket = await openBucket('s3://torchring/blocks/team-a', { endpoint: server.url }, systemClock);
  for (const file of filesOf(directory)) await bucket?.put(relative(directory, file), readFileSync(file));
  await bucket?.close();
  const { url, run } = await startNode(context);
  const endpoint = `--s3.endpoint=${server.url}`;
  await assert.rejects(run(['s3://torchring/blocks', endpoint]), /such as s3:\/\/torchring\/blocks\/team-a,/);
  const words = ['s3://torchring/blocks/team-a', endpoint];
  await assert.rejects(
    run(words, { AWS_SECRET_ACCESS_KEY: 'wrong' }),
    /cannot list .*HTTP 403 SignatureDoesNotMatch/,
  );
  const output = await run(words);
  assert.match(output.stderr, /The import downloads [\d.]+ k?B, and keeps up to/);
  await assertImported(url, output);
  // The cluster's count differs from the tenant's, so each sample is looked up.
  assert.match((await run([...words, '--label=tenant=b'])).stdout, /478 new.*\nVerified 478 samples/);
});
