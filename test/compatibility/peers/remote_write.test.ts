/**
 * A real Prometheus sends floats, exemplars and native histograms to one node of a cluster. That node and then
 * another one are killed and restarted. In the end each node has exactly the float samples that the sender has.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts, skipWithoutPeers } from '../../../src/lib/base/testing/peer.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { settledTime } from '../../harness/api.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { api, type LabelRecord, labelText } from './compare.ts';
import { startReal } from './programs.ts';
import { ownMetric, passSeconds, untilSameSamples } from './remote_write.ts';

/** Samples go on coming in while a node is dead; the first is shorter than detection takes, the second longer. */
const shortOutageMs = 2_000;
const longOutageMs = 15_000;

test('what a real Prometheus has sent is at every node, through the death of two of them', {
  skip: skipWithoutPeers,
}, async (context) => {
  const directory = testDirectory(context);
  const nothing = join(directory, 'nothing.yml');
  writeFileSync(nothing, 'global: {}\n');
  const nodes = await startCluster(context, 3, nothing);
  const [receiving, other] = nodes;
  assert.ok(receiving && other);
  const [realPort, exporterPort] = (await freePorts(2)) as [number, number];
  await startReal(context, 'node_exporter', exporterPort, [], '/');
  const config = join(directory, 'prometheus.yml');
  writeFileSync(
    config,
    `global: {scrape_interval: 1s}
remote_write:
- url: ${receiving.url}/api/v1/write
  send_exemplars: true
  send_native_histograms: true
  queue_config: {batch_send_deadline: 500ms, min_backoff: 30ms, max_backoff: 1s}
scrape_configs:
- {job_name: prometheus, static_configs: [{targets: ["127.0.0.1:${realPort}"]}]}
- {job_name: node, static_configs: [{targets: ["127.0.0.1:${exporterPort}"]}]}
`,
  );
  const real = await startReal(context, 'prometheus', realPort, [
    `--config.file=${config}`,
    `--storage.tsdb.path=${directory}/tsdb`,
    '--enable-feature=native-histograms,exemplar-storage',
  ]);
  const startSeconds = Math.floor(Date.now() / 1000);
  await until('the first samples', async () =>
    (await ownMetric(real, 'prometheus_remote_storage_samples_total')) > 0 ? true : undefined,
  );
  await passSeconds(real, 8);

  await receiving.kill();
  await passSeconds(real, shortOutageMs / 1000);
  await receiving.restart();
  await passSeconds(real, 5);
  await other.kill();
  await passSeconds(real, longOutageMs / 1000);
  await other.restart();
  await passSeconds(real, 3);

  const endSeconds = Math.floor(await settledTime(real.url));
  const rangeSeconds = endSeconds - startSeconds + 5;
  for (const node of nodes) {
    const series = await untilSameSamples(node, real, endSeconds, rangeSeconds);
    assert.ok(series > 500, `only ${series} series`);
  }
  assert.ok((await ownMetric(real, 'prometheus_remote_storage_samples_retried_total')) > 0, 'it retried');
  assert.equal(await ownMetric(real, 'prometheus_remote_storage_samples_failed_total'), 0);
  assert.equal(await ownMetric(real, 'prometheus_remote_storage_samples_dropped_total'), 0);

  const counts = { query: 'sum by (job, instance) (count_over_time(up[1m]))', time: String(endSeconds) };
  const [count, ...responses] = await Promise.all(
    [real, ...nodes].map(({ url }) => api(url, 'query', counts)),
  );
  const byJob = (data: unknown): string[] =>
    (data as { result: { metric: LabelRecord; value: unknown }[] }).result
      .map(({ metric, value }) => `${labelText(metric)} ${JSON.stringify(value)}`)
      .sort();
  for (const response of responses) assert.deepEqual(byJob(response.data), byJob(count?.data));
});
