/** What Torchring adds to the Pushgateway: queries without a scrape job, TTLs and limits. */
import assert from 'node:assert/strict';
import { appendFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../harness/node.ts';
import { startJoiner } from '../../harness/nodes.ts';
import { nativeHistogramBody, protobufType, startGateways, untilValues } from './client.ts';

async function put(url: string, path: string, body: string | Buffer, headers = {}): Promise<string> {
  const response = await fetch(`${url}/pushgateway/metrics/job/${path}`, { method: 'PUT', body, headers });
  return `${response.status} ${await response.text()}`.trim();
}

const exposition = async (url: string): Promise<string> => (await fetch(`${url}/pushgateway/metrics`)).text();

async function checkQueries(url: string): Promise<void> {
  const path = 'a/U__host_2e_name@base64/L8O8';
  assert.equal(await put(url, path, 'kept 1\n# TYPE h histogram\nh_bucket{le="1"} 3\nh_count 4\n'), '200');
  assert.equal(await put(url, 'b', nativeHistogramBody, { 'content-type': protobufType }), '200');
  await untilValues(url, 'h_bucket{le="1.0",job="a","host.name"="/ü"}', [3]);
  await untilValues(url, 'histogram_sum(native)', [9.5]);
  await untilValues(url, 'count_over_time(kept[5m]) > bool 1', [1]);
  assert.equal(await put(url, path, 'kept 2\n'), '200');
  await untilValues(url, '{__name__=~"kept|h_.*"}', [2]);
  for (const group of [path, 'b']) {
    await fetch(`${url}/pushgateway/metrics/job/${group}`, { method: 'DELETE' });
  }
  assert.equal(await exposition(url), '');
  await untilValues(url, '{job=~"a|b"}', []);
}

async function checkLimits(url: string): Promise<void> {
  assert.equal(await put(url, 'a?ttl=0', 'kept 5\n'), '200');
  assert.equal(await put(url, 'b', 'other 1\n'), '200');
  const before = await exposition(url);
  const large = '# comment\n'.repeat(200);
  assert.match(await put(url, 'c', 'x 1\n'), /^429 .*2 groups \(--pushgateway.max-groups/);
  assert.match(
    await put(url, 'b', [...'abcdefghij'].map((name) => `${name} 1\n`).join('')),
    /^429 .*max-series/,
  );
  assert.match(await put(url, 'b', large), /^413 .*max-body-size/);
  assert.match(await put(url, 'b', gzipSync(large), { 'content-encoding': 'gzip' }), /^413 .*max-body-size/);
  assert.match(await put(url, 'b?ttl=soon', ''), /^400 .*"ttl"/);
  assert.match(await put(url, 'b', '', { 'sec-fetch-site': 'cross-site' }), /^403/);
  assert.equal((await fetch(`${url}/pushgateway/api/v1/admin/wipe`, { method: 'PUT' })).status, 405);
  assert.equal(await exposition(url), before);
}

async function checkExpiry(url: string): Promise<void> {
  await untilValues(url, 'other', [1]);
  assert.equal(await put(url, 'b?ttl=100ms', 'other 1\n'), '200');
  await untilValues(url, 'other', []);
  const headers = { 'x-pushgateway-ttl': '100ms' };
  await until(
    'there is room for a group',
    async () => (await put(url, 'c', '', headers)) === '200' || undefined,
  );
  await until('both have expired', async () => !/job="[bc]"/.test(await exposition(url)) || undefined);
}

test('a Pushgateway on a node that joins a leader without the flags', async (context) => {
  const { nodes, configFile } = await startGateways(context, 1, []);
  const [plain] = nodes as [TestNode];
  const [port] = await freePorts(1);
  const { url, address } = await startJoiner(context, nodes, configFile, [
    '--workers=1',
    '--web.enable-pushgateway',
    `--pushgateway.listen-address=127.0.0.1:${port}`,
    '--pushgateway.max-groups=2',
    '--pushgateway.max-series=10',
    '--pushgateway.max-body-size=1KB',
  ]);
  assert.match(await put(plain.url, 'a', 'x 1\n'), /^404/);
  await context.test('pushed series are queryable, and go stale when replaced or deleted', () =>
    checkQueries(url),
  );
  await context.test('a refused request changes nothing', () => checkLimits(url));
  await context.test('an expired group goes stale and frees its place', () => checkExpiry(url));
  await context.test(
    'a scrape job that lists several addresses and adds a label doubles nothing, and its removal resumes the writes',
    async () => {
      const reload = () =>
        Promise.all([plain.url, url].map((base) => fetch(`${base}/-/reload`, { method: 'POST' })));
      const targets = [
        { targets: [`127.0.0.1:${port}`], labels: { env: 'prod' } },
        { targets: [address], labels: { env: 'prod', __metrics_path__: '/pushgateway/metrics' } },
      ];
      const unrelated = '{job_name: other, honor_labels: true, scrape_interval: 1h}';
      appendFileSync(
        configFile,
        `scrape_configs: [${unrelated}, {job_name: gateway, honor_labels: true, static_configs: ${JSON.stringify(targets)}}]\n`,
      );
      await reload();
      await untilValues(url, 'sum(kept) and sum(kept{env="prod",job="a"}) and sum(up) == 2', [5]);
      writeFileSync(configFile, `scrape_configs: [${unrelated}]`);
      await reload();
      await untilValues(url, 'kept{env=""}', [5]);
    },
  );
});
