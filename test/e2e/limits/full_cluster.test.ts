/** Three nearly full nodes lose one. The others scrape its targets, within their limits. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

const options = { skip: process.platform !== 'linux' && 'reads /proc' };
const [targets, seriesPerTarget, limitMebibytes] = [400, 1_000, 512];
const waitMs = 300_000;

const usedShare = ({ pid }: TestNode): number =>
  Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024 / limitMebibytes;

/** Returns the configuration that scrapes them. The length of `id` makes the nodes about 80% full. */
async function serveTargets(context: TestContext): Promise<object> {
  const bodies = Array.from({ length: targets }, (_, target) => {
    const lineOf = (i: number) => `requests_${i % 50}{id="${`${target}-${i}-`.padEnd(200, 'x')}"} 1\n`;
    return Buffer.from(Array.from({ length: seriesPerTarget }, (_, i) => lineOf(i)).join(''));
  });
  const server = createServer(({ url = '' }, response) =>
    response.setHeader('content-type', 'text/plain').end(bodies[Number(url.slice(1))]),
  );
  context.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const static_configs = bodies.map((_, i) => ({
    targets: [`127.0.0.1:${(server.address() as AddressInfo).port}`],
    labels: { instance: `app-${i}`, __metrics_path__: `/${i}` },
  }));
  return { scrape_configs: [{ job_name: 'app', scrape_interval: '30s', static_configs }] };
}

/** Waits until the last series of every target has a sample from after now. Those before it are refused later. */
function untilAllScraped(node: TestNode): Promise<void> {
  const expr = `count(timestamp(requests_49{id=~".*-999-.*"}) > ${Date.now() / 1000})`;
  const isDone = async () => (await query(node.url, expr)).data?.result[0]?.value[1] === `${targets}`;
  return node.waitFor('all series get samples', isDone, waitMs, 5_000);
}

test('stored series go on with fewer replicas, and no node passes its limit', options, async (context) => {
  const nodes = new TestNodes(context);
  nodes.file('prometheus.yml', JSON.stringify(await serveTargets(context)));
  const flags = [`--memory.limit=${limitMebibytes}MB`, '--cluster.replace-after=30s'];
  const [a, b, c] = (await nodes.addCluster(3, () => ({ flags }))) as [TestNode, TestNode, TestNode];
  await Promise.all([a, b, c].map((node) => node.restart()));
  let peak = 0;
  // As a container would.
  const watch = setInterval(() => {
    for (const node of [a, b].filter(({ exit }) => exit === null)) {
      peak = Math.max(peak, usedShare(node) || 0);
      if (peak > 1) void node.kill();
    }
  }, 50);
  context.after(() => {
    clearInterval(watch);
    context.diagnostic(`peak ${peak.toFixed(2)}`);
  });
  await untilAllScraped(a);
  const before = [a, b].map(usedShare);
  context.diagnostic(`before ${before.map((share) => share.toFixed(2))}`);
  // A node takes no new replica from 80% on, and needs far more than another 5% for those of the lost node.
  assert.ok(Math.max(...before) > 0.75, 'the nodes are too full for a rebuild');

  await c.kill();
  await a.waitFor('replicas are refused', () => a.hasProblem('replicas_refused'), waitMs, 1_000);
  await untilAllScraped(a);
  // The caches of a target have their full size after three scrapes.
  await sleep(60_000);
  await untilAllScraped(a);
  assert.deepEqual([a.exit, b.exit], [null, null]);
});
