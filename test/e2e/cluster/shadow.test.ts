import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { uncompress } from 'snappyjs';
import { WriteRequestSchema } from '../../../proto/gen/prometheus/remote_pb.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import type { TestNode } from '../../harness/node.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';

const json = async <T>(node: TestNode, path: string): Promise<T> =>
  (await (await node.get(path)).json()) as T;

test('--shadow sends nothing, and without it a firing alert pages once and new samples are sent', async (context) => {
  const requests: { path: string; body: Buffer }[] = [];
  const outside = createServer(async (request, response) => {
    const body = await buffer(request).catch(() => Buffer.alloc(0));
    if (request.method === 'POST') requests.push({ path: request.url ?? '', body });
    response.writeHead(request.url === '/api/v2/alerts' ? 500 : 200, { 'content-type': 'text/plain' }).end();
  });
  await once(outside.listen(0, '127.0.0.1'), 'listening');
  context.after(() => outside.close().closeAllConnections());
  const address = `127.0.0.1:${(outside.address() as AddressInfo).port}`;
  const to = (path: string) => requests.filter((request) => request.path === path);

  const nodes = new TestNodes(context);
  nodes.file('rules.yml', 'groups: [{name: g, rules: [{alert: Always, expr: vector(1)}]}]');
  nodes.file(
    'prometheus.yml',
    `global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [rules.yml]
scrape_configs: [{job_name: j, static_configs: [{targets: ['${address}']}]}]
alerting: {alertmanagers: [{static_configs: [{targets: ['${address}']}]}]}
remote_write: [{url: 'http://${address}/write', queue_config: {batch_send_deadline: 100ms}}]
tracing: {client_type: http, endpoint: '${address}', insecure: true, sampling_fraction: 1}`,
  );
  const receivers = `route: {receiver: pager, group_wait: 0s, group_interval: 1s}
receivers: [{name: pager, webhook_configs: [{url: 'http://${address}/page'}]}]`;
  const addresses = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const start = (index: number, ...more: string[]): Promise<TestNode> => {
    const flags = [
      `--alertmanager.config.file=${nodes.file('am.yml', receivers)}`,
      '--rules.alert.resend-delay=1s',
    ];
    return nodes.start({ name: `n${index}`, flags: [...memberFlags(addresses, index), ...flags, ...more] });
  };
  const [a, b] = [await start(0, '--shadow'), await start(1, '--shadow')];
  await a.replicated(2);

  type Report = { alerts: { labels: object }[]; remoteWrite: string[] };
  const reports = async () => (await json<{ data: Report[] }>(a, '/api/v1/status/shadow')).data;
  const history = (node: TestNode, outcome: string) =>
    json<unknown[]>(node, `/alertmanager/api/v2/notifications?outcome=${outcome}`);
  await a.waitFor('an unsent alert', async () => (await reports()).some(({ alerts }) => alerts.length > 0));
  await a.waitFor('an unsent notification', async () => (await history(a, 'not_sent')).length === 1);
  assert.deepEqual((await reports()).flatMap(({ alerts }) => alerts)[0]?.labels, { alertname: 'Always' });
  assert.deepEqual((await reports())[0]?.remoteWrite, [`http://${address}/write`]);
  await a.waitFor('the delivery state', async () =>
    (await (await a.get('/alertmanager/api/v2/alerts/delivery')).text()).includes('"state":"not_sent"'),
  );
  for (const code of ['shadow_mode', 'duplicate_notifications'])
    await a.waitFor(code, () => a.hasProblem(code));
  assert.ok(a.logLines().some((line) => /WARN.*every alert can page twice/.test(line)));
  assert.equal(await b.stop(), 0);
  assert.deepEqual(requests, []);

  const liveFromMs = Date.now();
  const live = await start(1);
  await a.waitFor('the mismatch', () => a.hasProblem('shadow_mismatch'));
  await live.waitFor('a page', () => to('/page').length > 0);
  await live.replicated(2);
  assert.equal(await a.stop(), 0);
  await live.waitFor('samples', () => to('/write').length > 0);
  await live.waitFor('a failing Alertmanager', () => live.hasProblem('external_alertmanager_failing'));
  assert.deepEqual([to('/page').length, (await history(live, 'delivered')).length], [1, 1]);
  const times = to('/write')
    .flatMap(({ body }) => fromBinary(WriteRequestSchema, uncompress(body)).timeseries)
    .flatMap(({ samples }) => samples.map(({ timestamp }) => Number(timestamp)));
  assert.ok(Math.min(...times) >= liveFromMs, 'samples of the time in shadow mode are not sent afterwards');
});
