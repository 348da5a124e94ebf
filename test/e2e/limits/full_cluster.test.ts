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
/** Beyond this, rules fail, and only the timing of a collection keeps a container from being killed. */
const shareMax = 0.96;
const waitMs = 300_000;
const spec = {
  flags: [`--memory.limit=${limitMebibytes}MB`, '--cluster.replace-after=30s'],
  preload: new URL('./taken_memory.ts', import.meta.url),
  environment: { FILLED_MIB: String(0.85 * limitMebibytes) },
};

const percent = (share: number): string => `${(100 * share).toFixed(1)}%`;
const usedShare = ({ pid }: TestNode): number =>
  Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024 / limitMebibytes;

/** Returns the configuration that scrapes them. The length of `id` makes the nodes about 75% full. */
async function serveTargets(context: TestContext): Promise<object> {
  const bodies = Array.from({ length: targets }, (_, target) => {
    const lineOf = (i: number) => `requests_${i % 50}{id="${`${target}-${i}-`.padEnd(160, 'x')}"} 1\n`;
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

/** Ends with the node, so that no wait outlasts a failed test. */
function untilHolds(
  node: TestNode,
  what: string,
  holds: () => boolean | Promise<boolean>,
  intervalMs: number,
): Promise<void> {
  const look = (): boolean | Promise<boolean> => {
    assert.equal(node.exit, null);
    return holds();
  };
  return node.waitFor(what, look, waitMs, intervalMs);
}

/** Waits until the last series of every target has a sample from after now. Those before it are refused later. */
function untilAllScraped(node: TestNode): Promise<void> {
  const expr = `count(timestamp(requests_49{id=~".*-999-.*"}) > ${Date.now() / 1000})`;
  const isDone = async () => (await query(node.url, expr)).data?.result[0]?.value[1] === `${targets}`;
  return untilHolds(node, 'all series get samples', isDone, 5_000);
}

/** Rejects as soon as a node passes `shareMax` of its limit, or ends. */
function watchMemory(context: TestContext, nodes: readonly TestNode[]): Promise<never> {
  const { promise, reject } = Promise.withResolvers<never>();
  let peak = 0;
  const timer = setInterval(() => {
    for (const node of nodes) {
      const share = node.exit === null ? usedShare(node) || 0 : 0;
      peak = Math.max(peak, share);
      if (share <= shareMax && node.exit === null) continue;
      const fault =
        share > shareMax ? `uses ${percent(share)} of its memory limit` : `ended with ${node.exit}`;
      clearInterval(timer);
      reject(new Error(`${node.name} ${fault}\n${node.logTail()}`));
    }
  }, 50);
  context.after(() => {
    clearInterval(timer);
    context.diagnostic(`peak ${percent(peak)}`);
  });
  return promise;
}

test('stored series go on with fewer replicas, and no node passes its limit', options, async (context) => {
  const nodes = new TestNodes(context);
  nodes.file('prometheus.yml', JSON.stringify(await serveTargets(context)));
  const [a, b, c] = (await nodes.addCluster(3, () => spec)) as [TestNode, TestNode, TestNode];
  await Promise.all([a, b, c].map((node) => node.restart()));

  const loseNode = async (): Promise<void> => {
    await untilAllScraped(a);
    context.diagnostic(`with all series ${[a, b].map(usedShare).map(percent)}`);
    // Series alone cannot fill the nodes reliably, because owners ration them once any replica is 84% full.
    for (const { pid } of [a, b]) process.kill(pid, 'SIGUSR2');
    await untilHolds(a, 'the nodes are 84% full', () => [a, b].every((node) => usedShare(node) >= 0.84), 50);

    await c.kill();
    await untilHolds(a, 'replicas are refused', () => a.hasProblem('replicas_refused'), 1_000);
    await untilAllScraped(a);
    // The caches of a target have their full size after three scrapes.
    await sleep(60_000, undefined, { signal: context.signal });
    await untilAllScraped(a);
  };
  await Promise.race([watchMemory(context, [a, b]), loseNode()]);
});
