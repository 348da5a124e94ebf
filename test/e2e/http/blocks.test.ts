import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

const hourMs = 3_600_000;

async function blocksOf(node: TestNode): Promise<{ ulid: string }[]> {
  const response = await node.get('/api/v1/status/tsdb/blocks');
  return ((await response.json()) as { data: { blocks: { ulid: string }[] } }).data.blocks;
}

test('status/tsdb/blocks sums the shards, counts no replica twice, and is the same on all nodes', async (t) => {
  const flags = ['--web.enable-admin-api', '--cluster.shards=16'];
  const nodes = await new TestNodes(t).addCluster(2, () => ({ flags }));
  const [first, second] = nodes as [TestNode, TestNode];
  await Promise.all(nodes.map((node) => node.restart()));
  await first.replicated(2);
  assert.deepEqual(await blocksOf(first), []);
  const startMs = (Math.floor(Date.now() / (2 * hourMs)) - 3) * 2 * hourMs;
  const builder = new WriteBatchBuilder();
  for (const timeMs of [startMs + 1000, startMs + hourMs, Date.now()])
    for (let i = 0; i < 50; i++)
      builder.add(Labels.fromRecord({ __name__: 'a', instance: `${i}` }), timeMs, 1);
  const headers = { 'content-encoding': 'snappy', 'content-type': 'application/x-protobuf' };
  const body = encodeRemoteWrite(builder.finish());
  assert.equal((await fetch(`${first.url}/api/v1/write`, { method: 'POST', headers, body })).status, 204);
  // This also flushes what is due.
  assert.equal((await first.post('/api/v1/admin/tsdb/clean_tombstones')).status, 204);
  const blocks = await blocksOf(first);
  const ulid = blocks[0]?.ulid ?? '';
  assert.match(ulid, /^[0-9A-HJKMNP-TV-Z]{26}$/);
  const stats = { numSamples: 100, numSeries: 50 };
  const range = { minTime: startMs + 1000, maxTime: startMs + hourMs + 1 };
  assert.deepEqual(blocks, [{ ulid, ...range, stats, compaction: { level: 1 }, version: 1 }]);
  assert.deepEqual(await blocksOf(second), blocks);

  const data = async (path: string) => JSON.parse(await (await second.get(`/api/v1/${path}`)).text());
  const [{ name, value: bytes }, ...others] = (await data('status/tsdb/disk')).data;
  assert.deepEqual([name, others], ['a', []]);
  const metrics = await Promise.all(nodes.map(async (node) => (await node.get('/metrics')).text()));
  const stored = metrics.map((text) => Number(/^prometheus_tsdb_storage_blocks_bytes (.*)/m.exec(text)?.[1]));
  for (const ofNode of stored) assert.ok(Math.abs(ofNode - bytes) <= 16, `${bytes} of ${ofNode} bytes`);
  assert.equal((await data('status/tsdb/disk?label=instance')).data.length, 50);
  assert.deepEqual((await data('status/tsdb/disk?label=team')).data, [{ name: '', value: bytes }]);

  const matched = await data('status/tsdb?match[]=a{instance=~"1."}&match[]={instance="7"}');
  assert.deepEqual(matched.data.seriesCountByMetricName, [{ name: 'a', value: 11 }]);
  assert.match((await data('status/tsdb?match[]={')).error, /^invalid parameter "match\[\]"/);
});
