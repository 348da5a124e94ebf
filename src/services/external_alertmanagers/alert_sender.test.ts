import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { createPostClient } from '../../alerts/alertmanager/index.ts';
import type { PostedAlert } from '../../alerts/rules/index.ts';
import { Relabeler } from '../../collect/scrape/settings.ts';
import { Registry, silentLogger, systemClock } from '../../lib/base/index.ts';
import { until } from '../../lib/base/testing/until.ts';
import { httpClient } from '../../lib/config/index.ts';
import { queueCapacity } from './alert_queue.ts';
import { AlertSender } from './alert_sender.ts';

const alertsOf = (count: number, endsAt = ''): PostedAlert[] =>
  Array.from({ length: count }, (_, i) => ({
    labels: { id: `${i}` },
    annotations: {},
    startsAt: '',
    endsAt,
    generatorURL: '',
  }));

/** One Alertmanager for each path. The one at `/hung` never responds. */
async function begin(context: TestContext, paths: readonly string[]) {
  const received = paths.map((): PostedAlert[] => []);
  const server = createServer(async (request, response) => {
    if (request.url === '/hung') return;
    received[paths.indexOf(request.url ?? '')]?.push(...((await json(request)) as PostedAlert[]));
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = createPostClient(httpClient().initial());
  const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const receivers = paths.map((id) => ({
    id,
    url: origin + id,
    timeoutMs: 600_000,
    client,
    alertRelabeler: new Relabeler([]),
  }));
  context.after(async () => {
    receivers.length = 0;
    await client.close();
    server.close().closeAllConnections();
  });
  const registry = new Registry();
  const sender = new AlertSender(
    { receivers: () => receivers },
    { clock: systemClock, log: silentLogger, registry },
  );
  return { sender, received, registry };
}

test('three Alertmanagers get 8,000 alerts each while a fourth hangs', async (context) => {
  const { sender, received } = await begin(context, ['/hung', '/a', '/b', '/c']);
  const alerts = alertsOf(8_000);
  for (let at = 0; at < alerts.length; at += 1_000) sender.send(alerts.slice(at, at + 1_000));
  await until('all arrive', async () => received.flat().length >= 24_000 || undefined);
  assert.deepEqual(
    received.map((each) => new Set(each.map(({ labels }) => labels['id'])).size),
    [0, 8_000, 8_000, 8_000],
  );
});

test('a newer report replaces a waiting one, and a stop waits for it', async (context) => {
  const { sender, received } = await begin(context, ['/a']);
  for (const endsAt of ['first', 'second', 'third']) sender.send(alertsOf(1, endsAt));
  await sender.stop();
  assert.deepEqual(received.flat(), [...alertsOf(1, 'first'), ...alertsOf(1, 'third')]);
});

test('the status and the metrics show what a full queue drops', async (context) => {
  const { sender, registry } = await begin(context, ['/hung']);
  sender.send(alertsOf(queueCapacity + 7));
  assert.match(sender.problems()[0]?.message ?? '', /hung: its queue of 100000 alerts was full/);
  assert.match(await registry.metrics(), /^prometheus_notifications_dropped_total 7$/m);
});
