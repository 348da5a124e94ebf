import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { WriteRequestSchema } from '../../../proto/gen/prometheus/remote_pb.ts';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { snappyCompress } from '../../../src/lib/base/index.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { FloatHistogram, Labels, type WriteBatch, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { batchOf } from '../../../src/storage/tsdb/testing/fixtures.ts';
import { skipWithoutPeers } from '../../compatibility/peers/programs.ts';
import { query } from '../../harness/api.ts';
import { type Cleanup, startCluster, testDirectory } from '../../harness/nodes.ts';
import { startTargets } from './faults.ts';
import { metricSum, rawSamples, startPrometheus, untilReceived } from './receivers.ts';

const options = { skip: skipWithoutPeers };
const small = ['--workers=1', '--cluster.shards=4'];

async function startNode(context: Cleanup, config: object, flags: string[] = []) {
  const file = join(testDirectory(context), 'prometheus.yml');
  writeFileSync(file, JSON.stringify(config));
  const [node] = await startCluster(context, 1, file, [...small, ...flags]);
  return { file, node: node ?? assert.fail() };
}

async function push(url: string, batch: WriteBatch | Uint8Array): Promise<void> {
  const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
  const response = await fetch(`${url}/api/v1/write`, {
    method: 'POST',
    headers,
    body: batch instanceof Uint8Array ? batch : encodeRemoteWrite(batch),
  });
  assert.equal(response.status, 204, await response.text());
}

const json = async (url: string) => (await (await fetch(url)).json()) as { data: unknown; error?: string };

test(
  'Prometheus is sent 2.0 with histograms and exemplars, and read for older history',
  options,
  async (context) => {
    const prometheus = await startPrometheus(context, [
      '--enable-feature=native-histograms,exemplar-storage',
    ]);
    const nowMs = Date.now();
    const histogram = new FloatHistogram({
      count: 3,
      sum: 9,
      positiveSpans: [{ offset: 1, length: 2 }],
      positiveBuckets: Float64Array.of(1, 2),
    });
    const samples = (timesMs: number[], more: Record<string, string>): WriteBatchBuilder => {
      const builder = new WriteBatchBuilder();
      for (const timeMs of timesMs) {
        builder.add(Labels.fromRecord({ __name__: 'jobs', ...more }), timeMs, 2);
        builder.addHistogram(Labels.fromRecord({ __name__: 'latency', ...more }), timeMs, histogram);
      }
      return builder;
    };
    await push(prometheus.url, samples([nowMs - 1_800_000, nowMs - 1_700_000], { site: 'a' }).finish());
    await push(prometheus.url, samples([nowMs - 1_800_000], { site: 'b' }).finish());
    const source = { url: `${prometheus.url}/api/v1/read` };
    const config = {
      global: { external_labels: { site: 'a' } },
      remote_write: [
        {
          url: `${prometheus.url}/api/v1/write`,
          protobuf_message: 'io.prometheus.write.v2.Request',
          send_exemplars: true,
          queue_config: { batch_send_deadline: '100ms' },
        },
      ],
      remote_read: [source],
    };
    const { node, file } = await startNode(context, config, ['--enable-feature=exemplar-storage']);
    await push(node.url, samples([nowMs], {}).finish());
    const sample = { value: 1, timestamp: BigInt(nowMs) };
    const traced = {
      labels: [{ name: '__name__', value: 'traced' }],
      samples: [sample],
      exemplars: [{ ...sample, labels: [{ name: 'trace', value: 't' }] }],
    };
    await push(
      node.url,
      snappyCompress(toBinary(WriteRequestSchema, create(WriteRequestSchema, { timeseries: [traced] }))),
    );

    const all = await rawSamples(node.url, '{__name__=~"jobs|latency|traced"}', nowMs);
    assert.equal(all.size, 7);
    await untilReceived(all, () => rawSamples(prometheus.url, '{site="a"}', nowMs, 'site'));
    assert.match(
      JSON.stringify(await json(`${prometheus.url}/api/v1/query_exemplars?query=traced`)),
      /"trace":"t"/,
    );
    const value = async (expr: string) => (await query(node.url, expr)).data.result[0]?.value[1];
    assert.equal(await value('sum(sum_over_time(jobs[1h]))'), '6');
    assert.equal(await value('count_over_time(jobs{site="b"}[1h])'), '1');
    const series = await json(`${node.url}/api/v1/series?match[]=jobs{site="b"}`);
    assert.deepEqual(series.data, [{ __name__: 'jobs', site: 'b' }]);
    assert.deepEqual((await json(`${node.url}/api/v1/metadata`)).data, {});

    await push(prometheus.url, batchOf([{ __name__: 'elsewhere', site: 'a', team: 'x' }, Date.now(), 7]));
    const later = `[${Math.max(1, Date.now() - nowMs - 1)}ms] @ ${Date.now() / 1000}`;
    await until(
      'the node knows its oldest sample',
      async () => (await value(`last_over_time(elsewhere${later})`)) === undefined || undefined,
    );
    writeFileSync(
      file,
      JSON.stringify({
        ...config,
        remote_read: [{ ...source, read_recent: true, required_matchers: { team: 'x' } }],
      }),
    );
    assert.ok((await fetch(`${node.url}/-/reload`, { method: 'POST' })).ok);
    assert.equal(await value(`last_over_time(elsewhere{team="x"}${later})`), '7');
    assert.equal(await value('elsewhere'), undefined);

    await prometheus.stop();
    const { data, warnings } = await query(node.url, 'elsewhere{team="x"} or jobs');
    assert.equal(data.result.length, 1);
    assert.match(warnings?.join() ?? '', /^remote_read: http:\S+: .*(refused|EOF|reset)/);
  },
);

test('an agent keeps samples until they are sent, and serves no queries', options, async (context) => {
  const prometheus = await startPrometheus(context);
  await prometheus.stop();
  const config = {
    global: { scrape_interval: '500ms' },
    scrape_configs: [JSON.parse(await startTargets(context, 2))],
    remote_write: [
      {
        url: `${prometheus.url}/api/v1/write`,
        queue_config: { batch_send_deadline: '100ms', max_backoff: '200ms' },
      },
    ],
  };
  const flags = [
    '--agent',
    '--storage.agent.retention.min-time=1ms',
    '--storage.agent.wal-truncate-frequency=200ms',
  ];
  const started = await startNode(context, config, flags);
  const nowMs = Date.now();
  await push(started.node.url, batchOf([{ __name__: 'pushed' }, nowMs - 600_000, 1]));
  const appended = 'prometheus_remote_storage_samples_in_total';
  await until(
    'scrapes pile up',
    async () => (await metricSum(started.node.url, appended)) > 200 || undefined,
  );
  await started.node.kill();
  const node = await started.node.restart();
  await prometheus.restart();
  const count = async (selector: string) => (await rawSamples(prometheus.url, selector, Date.now())).size;
  await until('the backlog arrives', async () => (await count('pushed')) === 1 || undefined);
  const oldestMs = async () =>
    ((await json(`${node.url}/api/v1/status/tsdb`)).data as { headStats: { minTime: number } }).headStats
      .minTime;
  const sentMs = Date.now();
  await until('sent samples are deleted', async () => (await oldestMs()) > sentMs || undefined);
  assert.ok((await count('ticks_total')) > 160);

  assert.equal((await json(`${node.url}/api/v1/query?query=up`)).error, 'unavailable with Prometheus Agent');
  writeFileSync(started.file, JSON.stringify({ ...config, rule_files: ['rules.yml'] }));
  const reload = await fetch(`${node.url}/-/reload`, { method: 'POST' });
  assert.match(await reload.text(), /field rule_files is not allowed in agent mode/);
});
