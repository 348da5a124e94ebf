/** A node as HTTP clients meet it: administration, big answers, live notifications. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { startNode } from '../../harness/nodes.ts';
import { type Probes, startProbing } from './probe_thread.ts';

interface Json {
  readonly status: string;
  readonly data: unknown;
  readonly error?: string;
}

async function write(node: TestNode, build: (batch: WriteBatchBuilder) => void): Promise<void> {
  const batch = new WriteBatchBuilder();
  build(batch);
  const response = await fetch(`${node.url}/api/v1/write`, {
    method: 'POST',
    body: encodeRemoteWrite(batch.finish()),
    headers: { 'content-encoding': 'snappy', 'content-type': 'application/x-protobuf' },
  });
  assert.equal(response.status, 204, await response.text());
}

async function json(node: TestNode, path: string, init?: RequestInit): Promise<Json> {
  const response = await fetch(`${node.url}/api/v1/${path}`, init);
  return (await response.json()) as Json;
}

const labels = (name: string, i: number): Labels =>
  Labels.fromRecord({ __name__: name, job: `job-${i % 7}`, instance: `host-${i}`, path: `/a/${i}` });

test('deletions hold at once, and a node starts from a snapshot', async (context) => {
  const node = await startNode(context, ['--web.enable-admin-api']);
  const nowMs = Date.now();
  await write(node, (batch) => {
    for (let i = 0; i < 50; i++) batch.add(labels(i % 2 === 0 ? 'kept' : 'gone', i), nowMs, i);
  });
  const names = async (at: TestNode): Promise<unknown> => (await json(at, 'label/__name__/values')).data;
  assert.deepEqual(await names(node), ['gone', 'kept']);
  const deleted = await fetch(`${node.url}/api/v1/admin/tsdb/delete_series?match[]=gone`, { method: 'POST' });
  assert.equal(deleted.status, 204);
  assert.deepEqual(await names(node), ['kept']);
  const cleaned = await fetch(`${node.url}/api/v1/admin/tsdb/clean_tombstones`, { method: 'POST' });
  assert.equal(cleaned.status, 204);
  const taken = await json(node, 'admin/tsdb/snapshot', { method: 'POST' });
  const { name } = taken.data as { name: string };
  // What comes later is not in it.
  await write(node, (batch) => batch.add(labels('later', 1), nowMs, 1));
  await node.stop();
  const copy = await startNode(context, [`--storage.tsdb.path=${join(node.data, 'snapshots', name)}`]);
  assert.deepEqual(await names(copy), ['kept']);
  assert.equal(((await json(copy, 'series?match[]=kept')).data as unknown[]).length, 25);
  await write(copy, (batch) => batch.add(labels('kept', 0), nowMs + 1000, 1));
});

test('counts of what is in memory are those of the data', async (context) => {
  const node = await startNode(context);
  const nowMs = Date.now();
  await write(node, (batch) => {
    for (let i = 0; i < 30; i++) batch.add(labels(i < 20 ? 'many' : 'few', i), nowMs - 1000 + i, 1);
  });
  assert.deepEqual((await json(node, 'status/tsdb?limit=2')).data, {
    headStats: {
      numSeries: 30,
      // 2 names, 7 jobs, 30 instances, 30 paths
      numLabelPairs: 69,
      chunkCount: 30,
      minTime: nowMs - 1000,
      maxTime: nowMs - 971,
    },
    seriesCountByMetricName: [
      { name: 'many', value: 20 },
      { name: 'few', value: 10 },
    ],
    labelValueCountByLabelName: [
      { name: 'instance', value: 30 },
      { name: 'path', value: 30 },
    ],
    memoryInBytesByLabelName: [
      { name: 'instance', value: 200 },
      { name: 'path', value: 140 },
    ],
    seriesCountByLabelValuePair: [
      { name: '__name__=many', value: 20 },
      { name: '__name__=few', value: 10 },
    ],
  });
  const limited = (await json(node, 'series?match[]=many&limit=3')) as Json & { warnings: string[] };
  assert.equal((limited.data as unknown[]).length, 3);
  assert.deepEqual(limited.warnings, ['results truncated due to limit']);
});

const probeMsMax = 100;

/** A probe crosses three threads, each of which waits for the processor as a timer does. */
function assertProbed({ times, latestTimer }: Probes): void {
  const worst = Math.max(...times);
  const allowed = probeMsMax + 3 * latestTimer;
  assert.ok(
    worst < allowed,
    `of ${times.length} probes one took ${worst} ms, timers up to ${latestTimer} ms`,
  );
}

test('big answers come whole in every encoding, and no health probe waits for them', async (context) => {
  const node = await startNode(context);
  const startMs = Date.now() - 600_000;
  for (let part = 0; part < 10; part++) {
    await write(node, (batch) => {
      for (let i = 0; i < 300; i++) {
        for (let k = 0; k < 40; k++) batch.add(labels('m', part * 300 + i), startMs + k * 15_000, i + k / 7);
      }
    });
  }
  const probing = startProbing(node.webPort, node.pid);
  const range = `start=${startMs / 1000}&end=${startMs / 1000 + 600}&step=1`;
  const query = `query_range?query=${encodeURIComponent('m * 1.000001')}&${range}`;
  const texts = new Map<string, string>();
  for (const encoding of ['identity', 'gzip', 'deflate', 'zstd']) {
    const response = await fetch(`${node.url}/api/v1/${query}`, { headers: { 'accept-encoding': encoding } });
    assert.equal(response.headers.get('content-encoding'), encoding === 'identity' ? null : encoding);
    const text = await response.text();
    texts.set(encoding, text);
    assert.equal(text, texts.get('identity'), encoding);
  }
  assertProbed(await probing.stop());
  const size = texts.get('identity')?.length ?? 0;
  assert.ok(size > 20_000_000, `${size} bytes`);
});

test('no health probe waits for what is heavy to compute', async (context) => {
  const node = await startNode(context);
  const startMs = Date.now() - 600_000;
  for (let part = 0; part < 10; part++) {
    await write(node, (batch) => {
      for (let i = 0; i < 2000; i++)
        for (let k = 0; k < 5; k++) batch.add(labels('m', part * 2000 + i), startMs + k * 60_000, i + k);
    });
  }
  const probing = startProbing(node.webPort, node.pid);
  const range = `start=${startMs / 1000}&end=${startMs / 1000 + 300}&step=1`;
  const heavy = [
    'sum by (job) (avg_over_time(m[5m]))',
    'quantile by (job) (0.9, m)',
    'count(m{path=~".*(1|3|5).*(2|4|6).*[0-9]?", instance=~"(host-[0-9]*[02468])|.*99.*"})',
    'count_values("v", m)',
  ];
  for (const query of heavy) {
    const { status, data } = await json(node, `query_range?query=${encodeURIComponent(query)}&${range}`);
    assert.equal(status, 'success', query);
    assert.ok((data as { result: unknown[] }).result.length > 0, query);
  }
  const matching = encodeURIComponent('{path=~".*(7|8).*(7|9).*"}');
  assert.ok(((await json(node, `label/path/values?match[]=${matching}`)).data as unknown[]).length > 0);
  assertProbed(await probing.stop());
});

test('a client that says no more does not keep a node from ending', { timeout: 40_000 }, async (context) => {
  const node = await startNode(context);
  const client = connect(node.webPort, '127.0.0.1');
  // The node may cut it off.
  client.on('error', () => undefined);
  await once(client, 'connect');
  client.write('POST /api/v1/write HTTP/1.1\r\nhost: node\r\ncontent-length: 100\r\n\r\nhalf');
  assert.equal(await node.stop(), 0);
  client.destroy();
});
