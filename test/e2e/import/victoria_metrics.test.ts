/** The VictoriaMetrics part of docs/switch/other-servers.md, with the real programs. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  addRaw,
  assertSameSamples,
  ordered,
  type RawSamples,
} from '../../../src/bulk/migrate/testing/raw_samples.ts';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { seededRandom } from '../../../src/lib/base/index.ts';
import { peerPath, skipWithoutPeers } from '../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, setStaleNaN, staleNaNBits, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { query } from '../../harness/api.ts';
import { Server } from '../../harness/child.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { startVictoriaMetrics } from '../remote_storage/receivers.ts';
import { startAdminCluster } from '../transfer/samples.ts';
import { torchring } from './command.ts';
import { readRaw } from './history.ts';

const dayMs = 86_400_000;
const odd = Float64Array.of(0, Infinity, -Infinity, 0.1 + 0.2, -1e300, 0);
new BigUint64Array(odd.buffer)[5] = staleNaNBits;

/** Three days, two days ago. `dense` has more samples in a day than fit on one line of an export. */
function history(startMs: number): Uint8Array {
  const random = seededRandom(1);
  const batch = new WriteBatchBuilder();
  const series = (name: string, more = {}): Labels =>
    Labels.fromRecord({ __name__: name, job: 'app', ...more });
  for (let step = 0; step < 3 * 144; step++) {
    const timeMs = startMs + step * 600_000 - (step % 3);
    batch.addFrom(series('odd'), timeMs, odd, step % odd.length);
    batch.add(
      series('random.näme', { text: 'a"b\\c\nü' }),
      timeMs,
      (random.next() - 0.5) * 10 ** (step % 20),
    );
    batch.add(series('pod_info', { pod: `pod-${step >> 6}` }), timeMs, 1);
    batch.add(series('latency_bucket', { vmrange: '1.000e+00...1.136e+00' }), timeMs, step);
    for (let i = 0; i < 10; i++) batch.add(series(`wide_${i % 2}`, { job: 'wide', i: String(i) }), timeMs, 1);
    batch.add(series('', { job: 'nameless' }), timeMs, step);
  }
  for (let step = 0; step < 30_000; step++) batch.add(series('dense'), startMs + dayMs + step * 1001, step);
  return encodeRemoteWrite(batch.finish());
}

async function exported(victoria: Server, job: string): Promise<RawSamples> {
  await victoria.get('/internal/force_flush');
  const text = await (await victoria.get(`/api/v1/export?match[]={job="${job}"}`)).text();
  const samples: RawSamples = {};
  for (const line of text.split('\n').filter((one) => one !== '')) {
    const { metric, timestamps, values: given } = JSON.parse(line);
    const values = Float64Array.from(given, Number);
    for (const i of values.keys()) if (given[i] === null) setStaleNaN(values, i);
    addRaw(samples, { labels: Labels.fromRecord(metric), timestamps: Float64Array.from(timestamps), values });
  }
  return ordered(samples);
}

test('a cluster gets the new samples of vmagent and the history of VictoriaMetrics', {
  skip: skipWithoutPeers,
}, async (context) => {
  const work = testDirectory(context);
  const [victoria, [node]] = await Promise.all([
    startVictoriaMetrics(context, ['-search.maxExportSeries=11']),
    startAdminCluster(context, 1, ['--cluster.shards=4', '--web.enable-remote-write-receiver']),
  ]);
  assert.ok(node);
  const startMs = (Math.floor(Date.now() / dayMs) - 5) * dayMs;
  const body = history(startMs);
  assert.equal((await fetch(`${victoria.url}/api/v1/write`, { method: 'POST', body })).status, 204);

  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const job = {
    job_name: 'agent',
    scrape_interval: '1s',
    static_configs: [{ targets: [address] }],
    metric_relabel_configs: [{ action: 'keep', source_labels: ['__name__'], regex: 'go_goroutines' }],
  };
  writeFileSync(join(work, 'scrape.yml'), JSON.stringify({ scrape_configs: [job] }));
  const flags = [
    `-httpListenAddr=${address}`,
    `-promscrape.config=${join(work, 'scrape.yml')}`,
    `-remoteWrite.tmpDataPath=${join(work, 'queue')}`,
    ...[victoria, node].map(({ url }) => `-remoteWrite.url=${url}/api/v1/write`),
  ];
  const agent = new Server('vmagent', flags, join(work, 'log'), address, {
    executable: peerPath('vmagent'),
    readyPath: '/health',
  });
  context.after(() => agent.kill());
  await agent.restart();
  const hasUp = (samples: RawSamples) =>
    Object.keys(samples).some((series) => series.startsWith('up')) || undefined;
  await until('the cluster has a scrape', async () => hasUp(await readRaw(node.url, 'agent')));
  await until('VictoriaMetrics has a scrape', async () => hasUp(await exported(victoria, 'agent')));

  const expected = await exported(victoria, 'app');
  assert.equal(Object.keys(expected).length, 11);
  assert.ok(expected['odd{job="app"}']?.[5]?.endsWith('stale'));
  // A request for all metrics exceeds the limit of series.
  const run = (...words: string[]) =>
    torchring(work, 'import', 'victoriametrics', victoria.url, `--url=${node.url}`, ...words);
  const dry = await run('--dry-run');
  assert.equal(dry.code, 0, dry.error);
  assert.match(dry.error, /Warning: These histograms have vmrange labels .*: latency_bucket\./);
  const { code, out, error } = await run();
  assert.equal(code, 0, error);
  assert.match(out, /[1-9]\d* already in the cluster[\s\S]*Verified/);
  assertSameSamples(await readRaw(node.url, 'app'), expected);
  const rules = join(work, 'alerts.yml');
  writeFileSync(rules, 'groups: [{name: g, rules: [{alert: A, expr: "max_over_time(pod_info[1h]) > 0"}]}]');
  const compared = await torchring(
    work,
    'compare',
    victoria.url,
    node.url,
    `--start=${startMs / 1000}`,
    `--end=${(startMs + dayMs) / 1000}`,
    '--no-series',
    rules,
  );
  // MetricsQL keeps the metric name in `max_over_time`. The values agree.
  assert.match(compared.out, /2 queries differ only in that label "__name__" is only on A/, compared.error);
  assert.equal((await run('--match=absent')).code, 1);
  assert.match(JSON.stringify(await query(node.url, 'count_over_time({job="nameless"}[7d])')), /"432"/);
});
