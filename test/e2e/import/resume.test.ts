/** An import that is interrupted, against one node. */
import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { importSamples, Progress, readServerSettings } from '../../../src/bulk/migrate/index.ts';
import { assertSameSamples, filtered, sampleCount } from '../../../src/bulk/migrate/testing/raw_samples.ts';
import { unpackFixture } from '../../../src/bulk/migrate/testing/sources.ts';
import { startStandIn } from '../../../src/bulk/migrate/testing/stand_in.ts';
import { openTransfer } from '../../../src/cli/client/transfer_client.ts';
import { systemClock } from '../../../src/lib/base/index.ts';
import { Labels } from '../../../src/lib/model/index.ts';
import type { SeriesWriter } from '../../../src/storage/transfer/index.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { readRaw } from './history.ts';

test('an interrupted import resumes, and its verification finds samples that are missing', async (context) => {
  const { directory, expected: all } = unpackFixture(context, '2.42');
  const expected = filtered(all, (series) => /^(requests_total|latency)/.test(series));
  const work = testDirectory(context);
  writeFileSync(join(work, 'prometheus.yml'), '{}');
  const flags = ['--web.enable-admin-api', '--storage.tsdb.retention.time=100y', '--cluster.shards=4'];
  const [node] = await startCluster(context, 1, join(work, 'prometheus.yml'), flags);
  assert.ok(node);
  const client = await openTransfer({ url: node.url });
  context.after(() => client.close());
  const stateDirectory = join(work, 'state');

  /** `add` stands in for the writer's method when samples are written, but not when they are looked up. */
  async function run(add: (real: () => Promise<void>) => Promise<void>, isDryRun = false) {
    const open = client.writer.bind(client);
    const mock = context.mock.method(
      client,
      'writer',
      (options: Parameters<typeof open>[0]): SeriesWriter => {
        const writer = open(options);
        const real = writer.add.bind(writer);
        if (options?.isCheckOnly !== true) writer.add = (series) => add(() => real(series));
        return writer;
      },
    );
    let output = '';
    const print = (line: string) => {
      output += `${line.trim()}\n`;
    };
    const selection = {
      selectors: ['requests_total', 'latency_seconds'],
      range: { minMs: 0, maxMs: Infinity },
      labels: [],
      replicaLabels: [],
      normalizes: false,
    };
    const result = await importSamples(
      { ...selection, format: 'prometheus', path: directory, isDryRun, stateDirectory, saveIntervalMs: 0 },
      { client, clock: systemClock, progress: new Progress(print, systemClock, false), print },
    ).catch(String);
    mock.mock.restore();
    return { result, output };
  }

  const dry = await run(() => assert.fail('a dry run writes'), true);
  assert.match(
    dry.output,
    /^Found about [\d,]+ samples from 2026-01-01T14:00:00Z to .* blocks and the WAL\.\nDry run/,
  );

  const scraped = client.writer();
  const timestamps = Float64Array.of(Date.UTC(2026, 0, 2, 4, 25));
  await scraped.add({
    labels: Labels.fromRecord({ __name__: 'up' }),
    timestamps,
    values: Float64Array.of(1),
  });
  await scraped.flush();
  assert.match(
    (await run(() => assert.fail(), true)).output,
    /Warning: The cluster already has scrapes .* set --end/,
  );

  const dropped = await run(async () => {});
  assert.equal(dropped.result, false);
  assert.match(dropped.output, /Verification failed: the cluster lacks [\d,]+ samples of the WAL/);

  // The first series is lost without notice, and the connection after the sixth.
  let added = 0;
  const broken = await run(async (real) => {
    if (++added > 6) throw new Error('gone');
    if (added > 1) await real();
  });
  assert.match(String(broken.result), /the import stopped: gone\. Run the same command again/);
  assert.ok(sampleCount(await readRaw(node.url, 'app')) < sampleCount(expected));

  const resumed = await run((real) => real());
  assert.equal(resumed.result, true);
  assert.match(
    resumed.output,
    /Resuming after .*\n(.*\n)*The cluster lacks samples of the WAL; importing them again/,
  );
  assertSameSamples(await readRaw(node.url, 'app'), expected);
  assert.deepEqual(readdirSync(stateDirectory), []);
});

test('an import from a URL resumes with a later --start, but not with the token of another tenant', async (context) => {
  const work = testDirectory(context);
  writeFileSync(join(work, 'prometheus.yml'), '{}');
  const [node] = await startCluster(context, 1, join(work, 'prometheus.yml'), ['--web.enable-admin-api']);
  assert.ok(node);
  const client = await openTransfer({ url: node.url });
  context.after(() => client.close());
  const nowMs = Date.now();
  const oldestMs = nowMs - 4 * 86_400_000;
  const timestamps = Float64Array.from({ length: 96 }, (_, hour) => oldestMs + hour * 3_600_000);
  const labels = Labels.fromRecord({ __name__: 'a' });
  // The oldest period fails, so every run is interrupted.
  const path = await startStandIn(context, [{ labels, timestamps, values: timestamps }], {
    onRead: ({ series, response }) => series[0]?.timestamps[0] === oldestMs && response.writeHead(403).end(),
  });

  async function run(token: string, minMs: number, url = path): Promise<string> {
    writeFileSync(join(work, 'source.yml'), `authorization: {credentials: ${token}}`);
    const server = { version: 'test', settings: readServerSettings(join(work, 'source.yml')) };
    let output = '';
    const print = (line: string) => {
      output += `${line.trim()}\n`;
    };
    const range = { minMs, maxMs: nowMs };
    const selection = { selectors: [], range, labels: [], replicaLabels: [], normalizes: false };
    await importSamples(
      { ...selection, format: 'query', path: url, server, isDryRun: false, stateDirectory: work },
      { client, clock: systemClock, progress: new Progress(print, systemClock, false), print },
    ).catch((error: unknown) => print(String(error)));
    return output;
  }

  assert.match(await run('team-a', oldestMs - 2000), /the import stopped: .*403/);
  assert.doesNotMatch(await run('team-b', oldestMs - 2000), /Resuming/);
  assert.match(await run('team-a', oldestMs - 1000), /Resuming after/);

  for (const [status, advice] of [
    [401, /401.*--source\.config\.file/],
    [404, /404.*precedes \/api\/v1\//],
  ] as const) {
    const url = await startStandIn(context, [], {
      onLabels: (_, response) => response.writeHead(status).end(),
    });
    assert.match(await run('team-a', oldestMs, url), advice);
  }
});
