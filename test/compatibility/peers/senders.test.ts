/** Two real Prometheus servers scrape the same targets and send to a cluster, while they and a node are killed in turn. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';
import { samplesSince } from '../../stress/replication/client.ts';
import { skipWithoutPeers, startReal } from './programs.ts';

const targets = 6;

test('a pair of senders is stored as one series, without a gap or a reset', {
  skip: skipWithoutPeers,
}, async (context) => {
  const startedMs = Date.now();
  const exporter = createServer((request, response) => {
    // The first sender never reaches the first target.
    response.statusCode = request.url?.includes('sender=0&target=0') === true ? 500 : 200;
    response
      .setHeader('content-type', 'text/plain; version=0.0.4')
      .end(`loaves_total ${Date.now() - startedMs}\n`);
  });
  await once(exporter.listen(0, '127.0.0.1'), 'listening');
  context.after(() => exporter.close().closeAllConnections());

  const nodes = new TestNodes(context);
  const policy = `--policy.file=${nodes.file('policy.yml', 'ha_senders: {replica_label: __replica__}')}`;
  const ports = await freePorts(5);
  const addresses = ports.slice(2).map((port) => `127.0.0.1:${port}`);
  const start = (at: number) =>
    nodes.start({ name: `n${at}`, flags: [policy, ...memberFlags(addresses, at)] });
  const [first, second, third] = await Promise.all([start(0), start(1), start(2)]);
  await first.replicated(3);

  const startSender = (sender: number) => {
    const config = {
      global: { scrape_interval: '2s', external_labels: { cluster: 'eu', __replica__: `eu-${sender}` } },
      scrape_configs: [
        {
          job_name: 'bakery',
          params: { sender: [String(sender)] },
          static_configs: Array.from({ length: targets }, (_, target) => ({
            targets: [`127.0.0.1:${(exporter.address() as AddressInfo).port}`],
            labels: { instance: `oven-${target}`, __param_target: String(target) },
          })),
        },
      ],
      remote_write: [
        {
          url: `${[first, second][sender]?.url}/api/v1/write`,
          queue_config: { batch_send_deadline: '200ms' },
        },
      ],
    };
    return startReal(context, 'prometheus', ports[sender] ?? 0, [
      `--config.file=${nodes.file(`sender-${sender}.yml`, JSON.stringify(config))}`,
      `--storage.tsdb.path=${join(nodes.directory, `sender-${sender}`)}`,
    ]);
  };
  const uses = async (): Promise<{ sender: string; site: object; seriesInUse: number; newestMs: number }[]> =>
    ((await (await first.get('/api/v1/status/senders')).json()) as { data: [] }).data;
  const read = async (selector: string) => {
    const series = await samplesSince(first.url, selector, startedMs);
    return typeof series === 'string' ? [] : series;
  };
  /** Waits until the targets have samples from after this call. */
  const scraped = (selector = 'loaves_total', count = targets, fromMs = Date.now()) =>
    first.waitFor(`new samples of ${selector}`, async () => {
      const fresh = (await read(selector)).filter(({ values }) => (values.at(-3)?.[0] ?? 0) * 1000 > fromMs);
      return fresh.length === count;
    });

  const one = await startSender(1);
  await scraped();
  const zero = await startSender(0);
  await first.waitFor('both senders', async () => (await uses()).length === 2);
  await scraped();
  assert.partialDeepStrictEqual(await uses(), [
    { sender: 'eu-0', site: { cluster: 'eu' } },
    { sender: 'eu-1' },
  ]);
  await third.kill();
  await scraped();
  const [failing] = await read('up{instance="oven-0"}');
  assert.deepEqual(new Set(failing?.values.map(([, value]) => value)), new Set(['1']));

  const reachable = 'loaves_total{instance!="oven-0"}';
  await one.stop();
  await scraped(reachable, targets - 1);
  await startSender(1);
  await scraped();
  await zero.stop();
  await scraped();

  const stored = await read(reachable);
  assert.equal(stored.length, targets - 1);
  for (const { metric, values } of stored) {
    assert.deepEqual(Object.keys(metric), ['__name__', 'cluster', 'instance', 'job']);
    const steps = values.slice(1).map(([seconds, value], at) => {
      const [secondsBefore = 0, valueBefore] = values[at] ?? [];
      assert.ok(Number(value) >= Number(valueBefore), `a reset in ${values.join(' ')}`);
      return seconds - secondsBefore;
    });
    assert.ok(Math.max(...steps) < 4.1, `a gap in ${steps.join(' ')}`);
    assert.ok(steps.filter((step) => step < 1.9).length < 10, `both senders are in ${steps.join(' ')}`);
  }
});
