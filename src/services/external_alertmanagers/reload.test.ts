import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import type { PostedAlert } from '../../alerts/rules/index.ts';
import { createDiscoveryMetrics } from '../../collect/discovery/index.ts';
import { Registry, seededRandom, silentLogger, systemClock } from '../../lib/base/index.ts';
import { until } from '../../lib/base/testing/until.ts';
import { httpClient } from '../../lib/config/index.ts';
import { testWorld } from '../../lib/runtime/testing/index.ts';
import { AlertSender } from './alert_sender.ts';
import { AlertmanagerEndpoints } from './alertmanager_endpoints.ts';
import type { AlertmanagerEndpointConfig } from './endpoint_config.ts';

function section(address: string, pathPrefix = '/'): AlertmanagerEndpointConfig {
  const targets = { mechanism: 'static', groups: [{ targets: [address], labels: {} }] } as const;
  return {
    scheme: 'http',
    pathPrefix,
    timeoutMs: 600_000,
    apiVersion: 'v2',
    httpClientConfig: httpClient().initial(),
    sigv4: undefined,
    serviceDiscoveryConfigs: [targets],
    relabelConfigs: [],
    alertRelabelConfigs: [],
  };
}

const alert = (id: string): PostedAlert => ({
  labels: { id },
  annotations: {},
  startsAt: '',
  endsAt: '',
  generatorURL: '',
});

/** An Alertmanager that responds only after `release`. */
async function slowAlertmanager(context: TestContext) {
  const received: string[] = [];
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const server = createServer(async (request, response) => {
    for (const { labels } of (await json(request)) as PostedAlert[])
      received.push(`${request.url} ${labels['id']}`);
    await released;
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, received, release };
}

const reloads: [string, (address: string) => AlertmanagerEndpointConfig[], string[]][] = [
  ['changes nothing', (address) => [section(address)], ['/api/v2/alerts later']],
  [
    'changes the timeout',
    (address) => [{ ...section(address), timeoutMs: 300_000 }],
    ['/api/v2/alerts later'],
  ],
  ['changes the URL', (address) => [section(address, '/new')], ['/new/api/v2/alerts later']],
  ['removes the Alertmanager', () => [], []],
];

for (const [change, sections, later] of reloads) {
  test(`a reload that ${change} loses no alert that is in flight or queued`, async (context) => {
    const { address, received, release } = await slowAlertmanager(context);
    const { system, scheduler } = testWorld();
    const registry = new Registry();
    const deps = { clock: systemClock, log: silentLogger, registry };
    const metrics = createDiscoveryMetrics(registry);
    const discovery = { ...deps, random: seededRandom(1), version: '0', metrics };
    const endpoints = new AlertmanagerEndpoints(() => undefined, { system, registry, discovery });
    const sender = new AlertSender(endpoints, deps);
    endpoints.configure([section(address)]);
    await until('it is discovered', async () => {
      await scheduler.runUntilIdle();
      return endpoints.receivers().length === 1;
    });

    sender.send([alert('in flight')]);
    await until('the request has arrived', () => received.length === 1);
    sender.send([alert('queued')]);
    endpoints.configure(sections(address));
    sender.send([alert('later')]);
    release();
    await until('the queues are empty', async () => /_queue_length 0$/m.test(await registry.metrics()));
    await sender.stop();

    assert.deepEqual(
      received.toSorted(),
      ['/api/v2/alerts in flight', '/api/v2/alerts queued', ...later].sort(),
    );
    assert.match(await registry.metrics(), /^prometheus_notifications_dropped_total 0$/m);
    assert.deepEqual(sender.problems(), []);
  });
}
