/** Large queries at nodes that are nearly full: they stay within the limit, and give way to new series. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { write } from '../../stress/replication/client.ts';

const options = { skip: process.platform !== 'linux' && 'reads /proc' };
const preload = new URL('./taken_memory.ts', import.meta.url);
const [limitMebibytes, fullPercent] = [512, 72];
const [series, points, stepMs] = [9_000, 480, 5_000];
const endMs = Date.now() - 60_000;

const usedPercent = ({ pid }: TestNode): number =>
  Math.round(
    Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) /
      10.24 /
      limitMebibytes,
  );

function counters(name: string, first: number, count: number, timesMs: readonly number[]) {
  const builder = new WriteBatchBuilder();
  for (let i = first; i < first + count; i++) {
    const labels = Labels.fromRecord({ __name__: name, job: name, instance: `${i % 300}`, i: `${i}` });
    for (const timeMs of timesMs) builder.add(labels, timeMs, (timeMs - endMs) / 1000 + i);
  }
  return builder.finish();
}

/** Three nodes with the series `x`. Ballast takes the place of their other series. */
async function fullCluster(context: TestContext): Promise<[TestNode, TestNode, TestNode]> {
  const nodes = await new TestNodes(context).addCluster(3, () => ({
    flags: [`--memory.limit=${limitMebibytes}MB`],
    environment: { FILLED_MIB: `${(limitMebibytes * fullPercent) / 100}` },
    preload,
  }));
  await Promise.all(nodes.map((node) => node.restart()));
  const [first] = nodes as [TestNode];
  await first.replicated(3);
  for (let point = 0; point < points; point += 120) {
    const timesMs = Array.from({ length: 120 }, (_, i) => endMs - (points - 1 - point - i) * stepMs);
    for (let at = 0; at < series; at += 300)
      assert.equal(await write(first.url, counters('x', at, 300, timesMs)), 204);
  }
  for (const node of nodes) process.kill(node.pid, 'SIGUSR2');
  await first.waitFor('all are full', () => nodes.every((node) => usedPercent(node) >= fullPercent));
  return nodes as [TestNode, TestNode, TestNode];
}

/** Clients that keep asking for all series of `x`. The returned function stops them, and counts their statuses. */
function askForGraphs(node: TestNode, clients: number, steps: number): () => Promise<Record<number, number>> {
  const statuses: Record<number, number> = {};
  let [isStopped, sent] = [false, 0];
  const range = `start=${(endMs - (steps - 1) * stepMs) / 1000}&end=${endMs / 1000}&step=${stepMs / 1000}`;
  const running = Array.from({ length: clients }, async () => {
    while (!isStopped) {
      // Each text is new, so that no cache helps.
      const response = await node.get(`/api/v1/query_range?query=x{i!="-${sent++}"}&${range}`);
      await response.body?.pipeTo(new WritableStream());
      statuses[response.status] = (statuses[response.status] ?? 0) + 1;
    }
  });
  return async () => {
    isStopped = true;
    await Promise.all(running);
    return statuses;
  };
}

/** Returns a function that gives each node's highest use so far. */
function watchPeaks(context: TestContext, nodes: readonly TestNode[]): () => number[] {
  let peaks = nodes.map(usedPercent);
  const timer = setInterval(() => {
    peaks = nodes.map((node, i) => Math.max(peaks[i] ?? 0, node.exit === null ? usedPercent(node) : 0));
  }, 10);
  context.after(() => clearInterval(timer));
  return () => peaks;
}

test('large queries at nodes that are 72% full', options, async (context) => {
  const nodes = await fullCluster(context);
  const [asked, other] = nodes;

  await context.test('take no node past its limit, and give their memory back', async (inner) => {
    const peaks = watchPeaks(inner, nodes);
    const stop = askForGraphs(asked, 6, points);
    await sleep(15_000);
    inner.diagnostic(`${JSON.stringify(await stop())}, peaks ${peaks()}, now ${nodes.map(usedPercent)}`);
    assert.ok(Math.max(...peaks()) < 96, `${peaks()}`);
    await asked.waitFor('memory is returned', () => nodes.every((node) => usedPercent(node) < 80), 20_000);
    inner.diagnostic(`afterwards ${nodes.map(usedPercent)}`);
  });

  await context.test('cost a rollout at another node no series', async (inner) => {
    const peaks = watchPeaks(inner, nodes);
    const stop = askForGraphs(asked, 4, 120);
    await sleep(6_000);
    const refusals: string[] = [];
    for (let at = 0; at < series; at += 500) {
      await write(other.url, counters('new', at, 500, [Date.now()]), (text) => text && refusals.push(text));
      await sleep(400);
    }
    inner.diagnostic(`${JSON.stringify(await stop())}, peaks ${peaks()}`);
    assert.equal(refusals[0], undefined);
    assert.ok(Math.max(...peaks()) < 96, `${peaks()}`);
  });
});
