/** SIGTERM under scrape load. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../harness/node.ts';
import { samplesSince } from '../../stress/replication/client.ts';
import { ProbeCluster } from './probe_cluster.ts';

/** So that several scrapes are in flight at any moment. */
const responseMs = 500;
const hangMs = 8_000;
/** What the compose files allow. */
const gracePeriodMs = 30_000;

/** Each response of the exporter has the next number, so a lost scrape is a missing value. */
async function prepare(context: TestContext, targets: number) {
  let requests = 0;
  const exporter = createServer((_, response) => {
    const body = `request ${++requests}\n`;
    setTimeout(() => response.setHeader('content-type', 'text/plain').end(body), responseMs);
  }).listen(0, '127.0.0.1');
  await once(exporter, 'listening');
  const cluster = new ProbeCluster();
  context.after(() => cluster.close().finally(() => exporter.close()));
  const address = `127.0.0.1:${(exporter.address() as AddressInfo).port}`;
  const groups = Array.from({ length: targets }, (_, i) => ({
    targets: [address],
    labels: { instance: `t${i}` },
  }));
  const config = JSON.stringify({
    scrape_configs: [{ job_name: 'slow', scrape_interval: '4s', static_configs: groups }],
  });
  const startMs = Date.now();
  /** Resolves with the numbers of the next dozen requests, or a few more. */
  const nextScrapes = async (): Promise<Scrapes> => {
    const first = requests + 1;
    await until('targets are being scraped', async () => requests > first + 12 || undefined);
    return { first, last: requests };
  };
  const untilStored = ({ url }: TestNode, { first, last }: Scrapes): Promise<boolean> =>
    until(`scrapes ${first} to ${last} are stored`, async () => {
      const series = await samplesSince(url, 'request', startMs);
      if (typeof series === 'string') throw new Error(series);
      const stored = new Set(series.flatMap(({ values }) => values.map(([, value]) => Number(value))));
      const wanted = Array.from({ length: last - first + 1 }, (_, i) => first + i);
      const missing = wanted.filter((number) => !stored.has(number));
      if (missing.length > 0) throw new Error(`missing: ${missing.join(', ')}`);
      return true;
    });
  return { cluster, config, requests: () => requests, nextScrapes, untilStored };
}

interface Scrapes {
  readonly first: number;
  readonly last: number;
}

/** Resolves with the warnings and errors that the node logs during its stop. */
async function stop(node: TestNode): Promise<string[]> {
  const linesBefore = node.logLines().length;
  assert.equal(await node.stop(gracePeriodMs), 0);
  return node
    .logLines()
    .slice(linesBefore)
    .filter((line) => /level=(WARN|ERROR)/.test(line));
}

for (const nodes of [1, 3]) {
  test(`one of ${nodes} nodes stores its scrapes in flight when it stops, and logs no warning`, async (context) => {
    const { cluster, config, nextScrapes, untilStored } = await prepare(context, 30);
    await cluster.logged(async () => {
      await cluster.start(nodes, { config });
      const node = cluster.node(0);
      const scrapes = await nextScrapes();
      assert.deepEqual(await stop(node), []);
      if (nodes === 1) node.start();
      await untilStored(cluster.node(nodes - 1), scrapes);
    })();
  });
}

for (const nodes of [2, 3]) {
  test(`one of ${nodes} nodes stores its scrapes in flight when it stops while another hangs`, async (context) => {
    const { cluster, config, requests, nextScrapes, untilStored } = await prepare(context, 200);
    await cluster.logged(async () => {
      await cluster.start(nodes, { config });
      const node = cluster.node(0);
      await node.replicated(nodes);
      // With a running leader, the stopping node's shards move to the one that hangs.
      const leader = await until('there is a leader', async () => (await node.view()).leader ?? undefined);
      const hung = cluster.nodes.slice(1).find(({ id }) => id !== leader) ?? cluster.node(1);
      await nextScrapes();
      hung.pause();
      // These may include the last requests of the node that hangs.
      await nextScrapes();
      const { first } = await nextScrapes();
      const stopped = stop(node);
      // The kill makes the failover quick on a busy machine too. If the node resumed, it would read what was sent to it.
      await Promise.race([stopped, sleep(hangMs)]);
      await hung.kill();
      const warnings = await stopped;
      const last = requests();
      hung.start();
      node.start();
      await untilStored(node, { first, last });
      assert.deepEqual(
        warnings.filter((line) => line.includes('Failed to store')),
        [],
      );
    })();
  });
}
