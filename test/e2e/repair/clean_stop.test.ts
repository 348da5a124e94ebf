/** SIGTERM under scrape load. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { samplesSince } from '../../stress/replication/client.ts';
import { ProbeCluster } from './probe_cluster.ts';

const targets = 30;
/** So that several scrapes are in flight at any moment. */
const responseMs = 500;

for (const nodes of [1, 3]) {
  test(`one of ${nodes} nodes stores its scrapes in flight when it stops, and logs no warning`, async (context) => {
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
    await cluster.logged(async () => {
      await cluster.start(nodes, { config });
      const node = cluster.node(0);
      const first = requests + 1;
      await until('targets are being scraped', async () => requests > first + 12 || undefined);
      const [last, linesBefore] = [requests, node.logLines().length];
      assert.equal(await node.stop(), 0);
      const warnings = node
        .logLines()
        .slice(linesBefore)
        .filter((line) => /level=(WARN|ERROR)/.test(line));
      assert.deepEqual(warnings, []);
      if (nodes === 1) node.start();
      await until(`scrapes ${first} to ${last} are stored`, async () => {
        const series = await samplesSince(cluster.node(nodes - 1).url, 'request', startMs);
        if (typeof series === 'string') throw new Error(series);
        const stored = series.flatMap(({ values }) => values.map(([, value]) => Number(value)));
        return (
          stored.filter((value) => value >= first && value <= last).length === last - first + 1 || undefined
        );
      });
    })();
  });
}
