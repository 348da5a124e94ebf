/** Real nodes page for an incident that begins when most of them die. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { ProcessCluster } from '../node/process_cluster.ts';
import { startWebhook } from './webhook.ts';

const instances = ['a', 'b', 'c', 'd', 'e', 'f'];

test('the last of three nodes pages for six targets while its rules are held', async (context) => {
  const paged: string[] = [];
  const webhook = await startWebhook('127.0.0.1', ({ groupLabels: { alertname = '', instance } }) => {
    if (!alertname.startsWith('Torchring')) paged.push(`${alertname} ${instance}`);
  });
  context.after(() => webhook.close());
  let status = 200;
  const target = createServer((_, response) =>
    response.writeHead(status, { 'content-type': 'text/plain' }).end(),
  );
  await once(target.listen(0, '127.0.0.1'), 'listening');
  context.after(() => target.close().closeAllConnections());
  const targets = [`127.0.0.1:${(target.address() as AddressInfo).port}`];
  const listed = instances.map((instance) => ({ targets, labels: { instance } }));
  const rules = [
    { alert: 'Down', expr: 'up == 0', for: '5s' },
    { alert: 'Count', expr: 'count(up == 0) > 0' },
  ];
  const files = {
    // With this interval, rules wait five minutes for the data of a dead node.
    'prometheus.yml': JSON.stringify({
      global: { evaluation_interval: '150s' },
      rule_files: ['rules.yml'],
      scrape_configs: [{ job_name: 'app', scrape_interval: '1s', static_configs: listed }],
    }),
    'rules.yml': JSON.stringify({ groups: [{ name: 'g', interval: '1s', rules }] }),
    'alertmanager.yml': JSON.stringify({
      route: { receiver: 'r', group_by: ['...'], group_wait: '1s' },
      receivers: [{ name: 'r', webhook_configs: [{ url: webhook.url }] }],
    }),
  };
  const cluster = await ProcessCluster.start(3, 3, { files });
  context.after(() => cluster.close());
  const [survivor, ...others] = cluster.nodes;
  const get = async <T>(path: string): Promise<T> =>
    ((await (await fetch(`${survivor?.url}/api/v1/${path}`)).json()) as { data: T }).data;
  await until('five scrapes of each target', async () => {
    const { result } = await get<{ result: unknown[] }>('query?query=sum_over_time(up[1m])>=5');
    return result.length === instances.length || undefined;
  });

  await Promise.all(others.map((node) => node.kill()));
  status = 500;
  await until('six pages', async () => paged.length >= instances.length || undefined);
  assert.deepEqual(
    paged.sort(),
    instances.map((instance) => `Down ${instance}`),
  );
  const { groups } = await get<{ groups: { rules: { state: string; lastError: string }[] }[] }>('rules');
  assert.deepEqual(
    groups[0]?.rules.map(({ state, lastError }) => [state, lastError.includes('holds its state')]),
    [
      ['firing', true],
      ['inactive', true],
    ],
  );
});
