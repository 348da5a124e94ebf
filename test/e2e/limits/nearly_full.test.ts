/** A node does what fits into its free memory, and its status and `cluster capacity` agree on what does not. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { CapacityView } from '../../../src/server/api/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';

const options = { skip: process.platform !== 'linux' && 'reads /proc' };
const preload = new URL('./taken_memory.ts', import.meta.url);
const [series, stepMs, hourMs] = [2_000, 15_000, 3_600_000];

async function start(context: TestContext, flag: string, environment: Record<string, string>) {
  const node = await new TestNodes(context).start({ name: 'node', flags: [flag], environment, preload });
  await node.ready();
  return node;
}

function counters(count: number, timesMs: readonly number[]) {
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < count; i++) {
    const labels = Labels.fromRecord({ __name__: 'x', instance: `${i % 100}`, i: `${i}` });
    for (const timeMs of timesMs) builder.add(labels, timeMs, timeMs / 1000);
  }
  return builder.finish();
}

async function capacityOf(node: TestNode): Promise<CapacityView> {
  await node.waitFor('knows its size', async () => (await node.get('/api/v1/cluster/capacity')).ok);
  return ((await (await node.get('/api/v1/cluster/capacity')).json()) as { data: CapacityView }).data;
}

test(
  'a node of 1 GiB that is three quarters full draws a graph of 2,000 series',
  options,
  async (context) => {
    // The node itself takes about 190 MiB.
    const node = await start(context, '--memory.limit=1GB', { BALLAST_MIB: '580' });
    const startMs = Date.now() - hourMs;
    for (let fromMs = startMs; fromMs < startMs + hourMs; fromMs += 20 * stepMs) {
      const timesMs = Array.from({ length: 20 }, (_, i) => fromMs + i * stepMs);
      assert.equal(await write(node.url, counters(series, timesMs)), 204);
    }
    const range = `start=${startMs / 1000}&end=${(startMs + hourMs) / 1000}&step=15`;
    const response = await node.get(`/api/v1/query_range?query=rate(x[5m])&${range}`);
    const { data, error } = (await response.json()) as { data?: { result: unknown[] }; error?: string };
    assert.deepEqual([error, data?.result.length], [undefined, series]);
  },
);

test('a node that refuses work for lack of memory needs another node', options, async (context) => {
  const node = await start(context, '--memory.limit=1GB', { BALLAST_MIB: '780' });
  const { state, moreSeries, summary } = await capacityOf(node);
  assert.deepEqual([await node.hasProblem('memory_pressure'), state, moreSeries], [true, 'warning', 0]);
  assert.match(summary, /^Add \d nodes?, or more memory/);
});

test('a node to which other programs leave 240 MiB stores a new series', options, async (context) => {
  const node = await start(context, '--memory.shared', { AVAILABLE_MIB: '240' });
  assert.equal(await write(node.url, counters(1, [Date.now()])), 204);
  assert.equal(await node.hasProblem('memory_pressure'), false);
  const { moreSeries } = await capacityOf(node);
  // No series takes less than 600 bytes.
  assert.ok(moreSeries > 0 && moreSeries < (240 * 2 ** 20) / 600, `${moreSeries}`);
});
