/** Three nodes write to Prometheus and VictoriaMetrics through node kills, a receiver outage and a scale-out. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../src/lib/base/testing/until.ts';
import { query, targets } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { type Cleanup, startCluster, startJoiner, testDirectory } from '../../harness/nodes.ts';
import {
  metricSum,
  rawSamples,
  refusedTimesMs,
  startPrometheus,
  startVictoriaMetrics,
  timeMsOf,
  untilReceived,
} from './receivers.ts';

/** Enough for every shard to have one, whichever the new node gets. */
const targetCount = 32;
const selector = '{__name__=~"ticks_total|up|job:ticks:sum"}';
const flags = ['--cluster.shards=8', '--workers=1'];

/** Returns the scrape job. Every scrape has new values. */
export async function startTargets(context: Cleanup, count: number): Promise<string> {
  let ticks = 0;
  const server = createServer((_, response) => {
    const lines = Array.from({ length: 20 }, (_, i) => `ticks_total{lane="${i}"} ${ticks++}\n`);
    response.setHeader('content-type', 'text/plain; version=0.0.4');
    response.end(`# HELP ticks_total Ticks.\n# TYPE ticks_total counter\n${lines.join('')}`);
  }).listen(0, '127.0.0.1');
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const groups = Array.from({ length: count }, (_, i) => ({
    targets: [address],
    labels: { instance: `t${i}` },
  }));
  return JSON.stringify({ job_name: 'ticks', static_configs: groups });
}

/** Resolves when every target has been scraped `scrapes` more times. */
async function progress({ url }: TestNode, scrapes: number): Promise<void> {
  const sinceMs = Date.now();
  await until('every target is scraped', async () => {
    const { data } = await query(url, `count_over_time(up[${Date.now() - sinceMs + 1}ms]) >= ${scrapes}`);
    return data.result.length === targetCount || undefined;
  });
}

export async function writeThroughFaults(
  context: Cleanup,
  kills: number,
  report: (line: string) => void,
): Promise<void> {
  const receivers = await Promise.all([startPrometheus(context), startVictoriaMetrics(context)]);
  const [prometheus, victoria] = receivers;
  const directory = testDirectory(context);
  const configFile = join(directory, 'prometheus.yml');
  writeFileSync(
    join(directory, 'rules.yml'),
    'groups: [{name: g, rules: [{record: "job:ticks:sum", expr: sum by (job) (ticks_total)}]}]',
  );
  // Memory holds four scrapes, so the outage is caught up from the shards.
  const queue =
    '{batch_send_deadline: 300ms, max_backoff: 500ms, capacity: 200, max_shards: 2, max_samples_per_send: 400}';
  writeFileSync(
    configFile,
    `global: {scrape_interval: 1s, evaluation_interval: 2s, external_labels: {site: a}}
rule_files: [rules.yml]
scrape_configs: [${await startTargets(context, targetCount)}]
remote_write: [${receivers.map(({ url }) => `{url: "${url}/api/v1/write", queue_config: ${queue}}`)}]`,
  );
  const nodes = await startCluster(context, 3, configFile, flags);
  const node = (index: number): TestNode => nodes[index % nodes.length] as TestNode;
  const kill = async (index: number): Promise<void> => {
    await until('all replicas are in sync', async () => {
      const responses = await Promise.all(nodes.map(({ url }) => fetch(`${url}/-/in-sync`)));
      return responses.every(({ ok }) => ok) || undefined;
    });
    // While the others are paused, scrapes reach only this node's WAL.
    const others = nodes.filter((other) => other !== node(index));
    for (const other of others) other.pause();
    await sleep(1_000);
    await node(index).kill();
    for (const other of others) other.resume();
    await progress(node(index + 1), 3);
    nodes[index % nodes.length] = await node(index).restart();
    report(`killed and restarted ${node(index).id}`);
  };
  await progress(node(0), 3);
  for (let round = 0; round < kills; round++) await kill(round);

  await Promise.all(receivers.map((one) => one.stop()));
  await progress(node(0), 4);
  await kill(kills);
  await Promise.all(receivers.map((one) => one.restart()));
  report('the receivers are back');

  const joiner = await startJoiner(context, nodes, configFile, flags);
  nodes.push(joiner);
  await until('the new node scrapes and sends', async () => {
    const hasSent = (await metricSum(joiner.url, 'prometheus_remote_storage_samples_total')) > 0;
    return (hasSent && (await targets(joiner.url)).length === targetCount) || undefined;
  });
  await progress(joiner, 3);

  const atMs = Date.now();
  await progress(joiner, 2);
  const expected = await until('a complete result', () => rawSamples(joiner.url, selector, atMs));
  const sent = selector.replace('}', ',site="a"}');
  const delivered = await untilReceived(expected, async () => {
    await fetch(`${victoria.url}/internal/force_flush`);
    return rawSamples(victoria.url, sent, atMs, 'site');
  });
  // At a change of owner, both nodes can make the same scheduled scrape. The cluster keeps the new owner's values, but
  // both are sent, and Prometheus keeps the first.
  const doubled = [...delivered.values()].filter(({ size }) => size > 1).length;
  assert.ok(doubled < 0.01 * expected.size, `${doubled} of ${expected.size} samples have two values`);
  // A killed node's WAL, or a node that stalled until it lost its shards, delivers a scrape after later ones.
  const received = await until('Prometheus has stored or refused every sample', async () => {
    const found = await rawSamples(prometheus.url, sent, atMs, 'site');
    const refused = refusedTimesMs(prometheus);
    for (const key of expected.keys()) {
      const [stored] = found.get(key) ?? [];
      if (stored !== undefined) assert.ok(delivered.get(key)?.has(stored), key);
      else if (!refused.has(timeMsOf(key))) throw new Error(`${key} has not arrived`);
    }
    return found;
  });
  assert.ok(
    received.size > 0.98 * expected.size,
    `${received.size} of ${expected.size} samples arrived in order`,
  );
  assert.ok([...expected.keys()].some((key) => key.includes('job:ticks:sum')));
  const refused = await Promise.all(
    nodes.map(({ url }) => metricSum(url, 'prometheus_remote_storage_samples_failed_total')),
  );
  report(
    `the receivers have ${received.size} and ${expected.size} samples; repeats refused, by node: ${refused.join(', ')}`,
  );
}
