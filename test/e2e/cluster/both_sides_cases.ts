/** One of three nodes is cut off from its peers, and all three still reach the targets. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { samplesSince } from '../../stress/replication/client.ts';
import { hasOwnNetwork, SeparateNetworks } from '../../stress/replication/network.ts';
import { allCopied } from '../node/main_job.ts';
import { ProcessCluster } from '../node/process_cluster.ts';

const [targetCount, intervalMs] = [200, 3_000];
const withinMs = 180_000;

test('a counter that both sides have scraped has no reset after the partition', async (context) => {
  assert.ok(hasOwnNetwork);
  const startMs = Date.now();
  const networks = await SeparateNetworks.create(3);
  context.after(() => networks.close());
  const requests = new Map<string, number>();
  let served = 0;
  // An exporter reads its counters some milliseconds after the request has arrived.
  const server = createServer(({ socket }, response) => {
    const node = `${socket.remoteAddress}`;
    requests.set(node, (requests.get(node) ?? 0) + 1);
    response.setHeader('content-type', 'text/plain');
    setTimeout(() => response.end(`events_total ${++served}\n`), (7 * served) % 20);
  });
  context.after(() => server.close().closeAllConnections());
  await once(server.listen(80, networks.hostAddress), 'listening');
  const static_configs = Array.from({ length: targetCount }, (_, i) => ({
    targets: [`${networks.hostAddress}:80`],
    labels: { instance: `t${i}` },
  }));
  const global = { scrape_interval: `${intervalMs}ms` };
  const files = {
    'prometheus.yml': JSON.stringify({ global, scrape_configs: [{ job_name: 'busy', static_configs }] }),
    'alertmanager.yml': 'route: {receiver: none}\nreceivers: [{name: none}]\n',
  };
  const cluster = await ProcessCluster.start(3, 3, { places: networks, files });
  context.after(() => cluster.close());
  await allCopied(cluster);

  networks.cut(2);
  requests.clear();
  const scrapesAlone = (): number => requests.get(networks.at(2).address) ?? 0;
  await until('the third node scrapes alone', () => scrapesAlone() > 6 * targetCount, { withinMs });
  networks.mend(2);
  const mendedMs = Date.now();

  const samples = async (url: string) => {
    const series = await samplesSince(url, 'events_total', startMs);
    if (typeof series === 'string') throw new Error(series);
    return series.map(({ values }) => values.filter(([seconds]) => seconds * 1000 < mendedMs));
  };
  const union = await until(
    'all nodes have the samples of both sides',
    async () => {
      await allCopied(cluster);
      const results = await Promise.all(cluster.nodes.map(({ url }) => samples(url)));
      return new Set(results.map((one) => JSON.stringify(one))).size === 1 && results[0];
    },
    { withinMs },
  );
  assert.equal(union.length, targetCount);
  // Scrapes that are later than a tenth of the interval keep their true time, which is a known limit.
  const resets = union.flatMap((values) => {
    const phase = ([seconds]: (typeof values)[0]): number => Math.round(seconds * 1000) % intervalMs;
    const [onTime = []] = [...Map.groupBy(values, phase).values()].sort((a, b) => b.length - a.length);
    const lateMs = (sample: (typeof values)[0]): number =>
      (phase(sample) - phase(onTime[0] ?? sample) + intervalMs) % intervalMs;
    return values.flatMap((sample, at) => {
      const before = values[at - 1] ?? sample;
      const isReset = Number(sample[1]) < Number(before[1]) && lateMs(sample) <= intervalMs / 10;
      return isReset ? `${before} and ${sample}` : [];
    });
  });
  assert.deepEqual(resets, []);
});
