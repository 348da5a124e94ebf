/** Bulk writes and reads on three real nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels } from '../../../src/lib/model/index.ts';
import type { StoredRange, WriteCounts } from '../../../src/storage/transfer/index.ts';
import { cluster, query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import {
  bitsOf,
  connect,
  differing,
  hourMs,
  json,
  readAll,
  someSeries,
  startAdminCluster,
  untilInSync,
  writeAll,
} from './samples.ts';

const nowMs = Date.now();
const series = [
  ...someSeries({ targets: 24, metrics: 6, fromMs: nowMs - 72 * hourMs, toMs: nowMs, stepMs: 300_000 }),
];
const samples = series.reduce((sum, { timestamps }) => sum + timestamps.length, 0);

async function value(url: string, expr: string) {
  const { data, warnings } = await query(url, expr, nowMs / 1000);
  assert.equal(warnings, undefined);
  return data.result.map(({ value }) => Number(value[1]))[0];
}

test('history is written and read bit for bit', async (context) => {
  const nodes = await startAdminCluster(context, 3, ['--cluster.shards=4', '--web.enable-otlp-receiver']);
  const client = await connect(context, nodes);
  const expected = await bitsOf(series);
  const [first, , { url }] = nodes as [TestNode, TestNode, TestNode];
  const step = (Math.floor(nowMs / hourMs) - 50) * 3600;
  const cached = async () => {
    const range = `query=count(m1)&start=${step}&end=${step + 86_400}&step=600`;
    const { data } = await json<{ data: { result: { values: [] }[] } }>(`${url}/api/v1/query_range?${range}`);
    return data.result[0]?.values.length;
  };

  await context.test('through the kill of the called node', async () => {
    assert.equal(await cached(), undefined);
    let killed: Promise<void> | undefined;
    const onProgress = ({ added }: WriteCounts) => {
      if (added > samples / 4) killed ??= first.kill();
    };
    const { added, present, conflicting } = await writeAll(client, series, { onProgress });
    await killed;
    assert.deepEqual([added + present, conflicting], [samples, 0]);
    assert.deepEqual(differing(await bitsOf(readAll(client)), expected), []);
    assert.equal(await value(url, 'sum(count_over_time({job="old",__name__="m2"}[4d]))'), samples / 6 - 24);
    assert.equal(await cached(), 145);
  });

  await context.test('the node catches up, and a second run stores nothing', async () => {
    await first.restart();
    await until('the node has shards again', async () => {
      return (await cluster(url)).shards.some(({ owner }) => owner === 'node-1') || undefined;
    });
    await untilInSync(url, 2);
    const checked = await writeAll(client, series, { isCheckOnly: true });
    assert.deepEqual([checked.added, checked.present], [0, samples]);
    await fetch(`${url}/api/v1/admin/tsdb/clean_tombstones`, { method: 'POST' });
    const ranges = await client.ranges(0);
    const again = await writeAll(client, series.toReversed().slice(1));
    assert.equal(again.added, 0);
    const fingerprints = (list: readonly StoredRange[]) => list.map(({ fingerprint }) => fingerprint);
    assert.deepEqual(fingerprints(await client.ranges(0)), fingerprints(ranges));
    let counted = 0;
    for (let shard = 0; shard < client.info.shards; shard++)
      counted += (await client.count({ shard, fromMs: 0, toMs: nowMs, selectors: ['m1', '{job="old"}'] }))
        .samples;
    assert.equal(counted, samples);
  });

  await context.test('deleted series can be written again at once', async () => {
    const deletion = `${url}/api/v1/admin/tsdb/delete_series?match[]=m2`;
    assert.equal((await fetch(deletion, { method: 'POST' })).status, 204);
    assert.equal((await bitsOf(readAll(client))).size, 24 * 5);
    assert.equal((await writeAll(client, series)).added, samples / 6);
    assert.equal((await writeAll(client, series, { isCheckOnly: true })).added, 0);
  });

  await context.test('stored samples win, and recent history does not block lagging writers', async () => {
    const timeMs = nowMs - 55 * 60_000;
    const metrics = [
      { name: 'live', gauge: { dataPoints: [{ timeUnixNano: `${timeMs}000000`, asDouble: 1 }] } },
    ];
    const labels = Labels.fromRecord({ __name__: 'live' });
    const old = (...times: number[]) => [
      { labels, timestamps: Float64Array.from(times), values: Float64Array.from(times, () => 2) },
    ];
    await writeAll(client, old(timeMs + 1));
    const response = await fetch(`${url}/api/v1/otlp/v1/metrics`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ resourceMetrics: [{ scopeMetrics: [{ metrics }] }] }),
    });
    assert.equal(response.status, 200);
    const { bytes: _, ...counts } = await writeAll(client, [
      ...old(-5, nowMs - 400 * hourMs, timeMs - 1, timeMs, nowMs + hourMs),
      ...old(timeMs - 1),
    ]);
    assert.deepEqual(counts, { added: 1, present: 1, conflicting: 1, expired: 2, future: 1 });
    assert.equal(await value(url, 'sum_over_time(live[2h])'), 5);
  });

  await context.test('a bad selector is not retried', async () => {
    const reading = client.read({ shard: 0, fromMs: 0, toMs: 1, selectors: ['{'] }).next();
    await assert.rejects(reading, /invalid selector \{.*HTTP 400/);
  });
});
