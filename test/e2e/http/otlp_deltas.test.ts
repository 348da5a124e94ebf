/** Delta metrics are sent to the nodes in turn while the only replica of their shards moves. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { batchOf } from '../../../src/storage/tsdb/testing/fixtures.ts';
import { cluster, query } from '../../harness/api.ts';
import { changeCluster } from '../../harness/cluster_change.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';

const services = 16;

/** For each service a counter that grows by 2, and a histogram with one observation. */
function request(timeMs: number): string {
  const timeUnixNano = `${timeMs}000000`;
  const point = { timeUnixNano, count: 1, sum: 3, bucketCounts: [0, 1], explicitBounds: [1] };
  const metrics = [
    {
      name: 'orders',
      sum: { aggregationTemporality: 1, isMonotonic: true, dataPoints: [{ timeUnixNano, asInt: 2 }] },
    },
    { name: 'size', histogram: { aggregationTemporality: 1, dataPoints: [point] } },
  ];
  const resourceMetrics = Array.from({ length: services }, (_, i) => ({
    resource: {
      attributes: ['service.name', 'service.instance.id'].map((key) => ({
        key,
        value: { stringValue: `s${i}` },
      })),
    },
    scopeMetrics: [{ metrics }],
  }));
  return JSON.stringify({ resourceMetrics });
}

test('totals of OTLP deltas depend neither on the receiving node nor on moves of shards or series', async (context) => {
  const configFile = join(testDirectory(context), 'prometheus.yml');
  writeFileSync(configFile, '{}');
  const [first, second] = await startCluster(context, 2, configFile, [
    ...['--workers=1', '--cluster.shards=8', '--cluster.replication-factor=1', '--web.enable-admin-api'],
    ...[
      // So that deltas arrive while their totals are still on the former owner.
      '--cluster.max-move-rate=2KB',
      '--web.enable-otlp-receiver',
      '--web.enable-lifecycle',
      '--web.enable-remote-write-receiver',
    ],
  ]);
  assert.ok(first !== undefined && second !== undefined);
  const post = (url: string, timeMs: number): Promise<string> =>
    until('the request is accepted', async () => {
      const headers = { 'content-type': 'application/json' };
      const response = await fetch(`${url}/api/v1/otlp/v1/metrics`, {
        method: 'POST',
        headers,
        body: request(timeMs),
      });
      const text = await response.text();
      return response.status === 503 ? undefined : text;
    });
  const startMs = Date.now() - 60_000;
  let sent = 0;
  const sendNext = async (): Promise<void> => {
    const urls = sent++ % 2 === 0 ? [first.url, second.url] : [second.url, first.url];
    // The second is a retry, as after a lost response.
    for (const url of urls) assert.equal(await post(url, startMs + sent * 10), '{}');
  };
  const sendUntil = (what: string, isDone: (member: { shards: number; status?: string }) => boolean) =>
    until(what, async () => {
      await sendNext();
      const member = (await cluster(first.url)).members.find(({ id }) => id === second.id);
      return (member !== undefined && isDone(member)) || undefined;
    });

  await sendUntil('both nodes have shards', ({ shards }) => shards > 0);
  await sendNext();
  const jobs = Array.from({ length: services }, (_, i) => ({ job_name: `s${i}`, placement_labels: ['le'] }));
  writeFileSync(configFile, JSON.stringify({ scrape_configs: jobs }));
  for (const { url } of [first, second]) assert.ok((await fetch(`${url}/-/reload`, { method: 'POST' })).ok);
  await until('the buckets are spread', async () => {
    await sendNext();
    return (await cluster(first.url)).placement.length === services;
  });
  await sendNext();
  const drain = await changeCluster(`${first.url}/api/v1/cluster/drain?id=${second.id}`);
  assert.equal(drain.status, 204, await drain.text());
  await sendUntil('the node is drained', ({ status }) => status === 'drained');
  await sendNext();

  const scalar = async (expr: string): Promise<number> =>
    Number((await query(first.url, expr)).data.result[0]?.value[1]);
  const totals = ['orders_total', 'size_sum', 'size_bucket{le="+Inf"}'].map((name) => scalar(`sum(${name})`));
  assert.deepEqual(
    await Promise.all(totals),
    [2, 3, 1].map((delta) => delta * sent * services),
  );
  assert.equal(await scalar('sum(resets(orders_total[10m]))'), 0);
  const overtaken = JSON.parse(await post(second.url, startMs + 15)).partialSuccess;
  assert.equal(overtaken.rejectedDataPoints, String(2 * services));
  assert.match(overtaken.errorMessage, /^a delta of orders_total.* arrived after a newer one/);

  // The drained node owns no shard, so it has to pass on the owner's refusal of a remote write too.
  const body = encodeRemoteWrite(
    batchOf([{ __name__: 'orders_total', job: 's0', instance: 's0' }, startMs + 15, 1]),
  );
  const written = await fetch(`${second.url}/api/v1/write`, { method: 'POST', body: Buffer.from(body) });
  assert.match(`${written.status} ${await written.text()}`, /^400 out of order sample/);
  assert.equal(written.headers.get('x-prometheus-remote-write-samples-written'), '0');
});
