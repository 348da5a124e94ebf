import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { reportFigure } from '../../../src/lib/base/testing/measure.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { write } from '../../stress/replication/client.ts';
import { type ClockedNode, createNodes, samples } from './clocked_nodes.ts';

const options = { skip: process.platform !== 'linux' && 'reads /proc' };

function peakMebibytes({ child }: ClockedNode): number {
  return Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${child?.pid}/status`, 'utf8'))?.[1]) / 1024;
}

/** The status and the start of the body of a query with 10,000 steps. */
async function rangeQuery({ url }: ClockedNode, query: string, startMs: number): Promise<string> {
  const range = { start: `${startMs / 1000}`, end: `${startMs / 1000 + 100}`, step: '0.01' };
  const response = await fetch(`${url}/api/v1/query_range?${new URLSearchParams({ query, ...range })}`);
  return `${response.status} ${(await response.text()).slice(0, 200)}`;
}

test('operators stop near --query.max-memory', options, async (context) => {
  const [node] = await createNodes(context, 1);
  await node.start(node.idle, '--query.max-memory=32MB');
  const startMs = Date.now();
  assert.equal(await write(node.url, samples('x', [startMs], 2000)), 204);
  const before = peakMebibytes(node);
  for (const expr of [
    'count_values("v", x)',
    'stddev by (i) (x)',
    'topk(2000, x)',
    'topk by (i) (5, x)',
    'quantile(0.5, x)',
    'timestamp(x)',
    'x + on (i) x',
  ]) {
    assert.match(await rangeQuery(node, expr, startMs), /^422 .*query.max-memory/, expr);
    const grown = peakMebibytes(node) - before;
    context.diagnostic(`${expr}: ${Math.round(grown)} MiB`);
    reportFigure('growth under refused queries', grown);
  }
  assert.match(await rangeQuery(node, 'sum(x)', startMs), /^200/);
});

test(
  'near its memory limit a node refuses a flood of new series and heavy queries, and keeps recording',
  options,
  async (context) => {
    const [node] = await createNodes(context, 1);
    await node.start('--memory.limit=260MB');
    await node.untilRecording();
    const startMs = Date.now();
    assert.equal(await write(node.url, samples('x', [startMs], 2000)), 204);
    // It fits --query.max-memory, which is checked first.
    const heavy = 'x{i=~"[1-4]."}';
    assert.match(await rangeQuery(node, heavy, startMs), /^200/);
    let round = 0;
    // A collection can take the node below its thresholds again, so the flood goes on until all three are seen together.
    await until(
      'new series and heavy queries are refused, and the problem is listed',
      async () => {
        if ((await write(node.url, samples(`flood_${round++}`, [Date.now()], 10_000))) !== 400)
          return undefined;
        const isRefused = /^422 .*close to its memory limit/.test(await rangeQuery(node, heavy, startMs));
        return (isRefused && /260 MiB/.test((await node.problems('memory_pressure')).join())) || undefined;
      },
      { withinMs: 270_000 },
    );
    assert.equal(await write(node.url, samples('x', [Date.now()], 2000)), 204);
    await node.untilRecording();
  },
);
