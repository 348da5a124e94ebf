/** `torchring import` of a Thanos bucket into a real node. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { Labels } from '../../src/model/index.ts';
import { BlockWriter } from '../../src/promdata/index.ts';
import { startCluster, testDirectory } from '../peers/programs.ts';

const bin = join(import.meta.dirname, '../../bin/torchring');

test('two clusters with two replicas each become two counters with the right rate', async (context) => {
  const [work, bucket] = [testDirectory(context), testDirectory(context)];
  const startMs = Math.floor(Date.now() / 60_000 - 120) * 60_000;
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
  writeFileSync(join(work, 'prometheus.yml'), '{}');
  const [node] = await startCluster(context, 1, join(work, 'prometheus.yml'), [
    '--web.enable-admin-api',
    '--cluster.shards=8',
  ]);
  const url = node?.url;

  const { stdout, stderr } = await promisify(execFile)(
    process.execPath,
    [bin, 'import', 'prometheus', bucket, '--replica-label=replica', `--url=${url}`],
    { env: { ...process.env, XDG_STATE_HOME: work } },
  );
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
});
