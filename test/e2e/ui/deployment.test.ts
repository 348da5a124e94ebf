/** The web UI of an empty node behind TLS, basic authentication, a route prefix and a proxy that rewrites paths. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { request } from 'node:https';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { hashSync } from 'bcryptjs';
import type { Browser, Page } from 'playwright-core';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { skipWithoutPeers, startReal } from '../../compatibility/peers/programs.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from './browser.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const httpCredentials = { username: 'admin', password: 'correct horse' };
const webConfig = {
  tls_server_config: {
    cert_file: `${root}src/server/web/testing/tls/server.pem`,
    key_file: `${root}src/server/web/testing/tls/server.key`,
  },
  basic_auth_users: { admin: hashSync(httpCredentials.password, 4) },
};

/** Maps /tools/metrics to the node's /prom. */
function rewritingProxy(port: number): Server {
  return createServer((incoming, response) => {
    const { method, headers, url = '' } = incoming;
    const path = url.startsWith('/tools/metrics/') ? url.replace('/tools/metrics', '/prom') : '/not-proxied';
    const upstream = request(
      { host: '127.0.0.1', port, path, method, headers, rejectUnauthorized: false },
      (result) => result.pipe(response.writeHead(result.statusCode ?? 502, result.headers)),
    );
    incoming.pipe(upstream).on('error', () => response.destroy());
  });
}

describe('the web UI of a secured node', { skip: withoutBrowser }, () => {
  let nodes: TestNodes;
  let browser: Browser;
  let node: TestNode;
  let proxy: Server;
  let nodeUrl: string;
  let url: string;
  let page: Page;
  let errors: string[];

  const see = (text: string) => page.getByText(text).first().waitFor();
  const get = (path: string, method = 'GET') =>
    fetch(url + path, {
      method,
      headers: { authorization: `Basic ${btoa(`admin:${httpCredentials.password}`)}` },
    });
  /** Adds fields to a real response, for states that a single node does not reach. */
  async function extend(path: string, fields: object, warnings: string[] = []): Promise<void> {
    const { data } = (await (await get(path)).json()) as { data: object };
    await page.route(`**${path.split('?')[0]}*`, (route) =>
      route.fulfill({ json: { data: { ...data, ...fields }, warnings } }),
    );
  }

  before(async () => {
    nodes = new TestNodes();
    const [proxyPort] = await freePorts(1);
    nodes.file('prometheus.yml', '');
    const flags = [
      `--web.config.file=${nodes.file('web.yml', JSON.stringify(webConfig))}`,
      '--web.route-prefix=/prom',
    ];
    node = await nodes.start({ name: 'node', flags, omit: ['web.enable-remote-write-receiver'] });
    proxy = rewritingProxy(node.webPort).listen(proxyPort, '127.0.0.1');
    await once(proxy, 'listening');
    nodeUrl = `https://${node.address}`;
    url = `http://127.0.0.1:${proxyPort}/tools/metrics`;
    await until('the node is ready', async () => (await get('/-/ready')).ok || undefined);
    browser = await launchBrowser();
  });
  beforeEach(async () => {
    ({ page, errors } = await openPage(browser, { httpCredentials, ignoreHTTPSErrors: true }));
  });
  afterEach(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  after(async () => {
    await Promise.all([browser?.close(), nodes.close()]);
    proxy?.close().closeAllConnections();
  });

  test('works directly and through the proxy, but not without credentials', async () => {
    assert.equal((await fetch(`${url}/query`)).status, 401);
    await page.goto(nodeUrl);
    await see('No recent samples');
    assert.equal(page.url(), `${nodeUrl}/prom/query`);
    await page.goto(`${url}/graph/?g0.expr=111*111`);
    await see('12321');
    const emptyStates = {
      Alerts: 'No alerting rules are configured',
      Silences: 'Alertmanager is not configured',
      Rules: 'No rules',
      Targets: 'No active targets',
      Discovery: 'No targets discovered',
      Usage: 'Query activity',
      Cardinality: 'No active series',
    };
    for (const [name, text] of Object.entries(emptyStates)) {
      await page.getByRole('link', { name, exact: true }).click();
      await see(text);
    }
    assert.equal(await page.getByRole('link', { name: 'Pushgateway' }).count(), 0);
  });

  test('shows incomplete results, moves and failing discovery', async () => {
    await extend('/api/v1/query?query=1', {}, ['incomplete answer: node b is down']);
    await extend('/api/v1/cluster', {
      movements: [
        {
          shard: 7,
          from: 'a',
          to: 'b',
          progress: { bytesDone: 2 ** 20, bytesTotal: 2 ** 22, bytesPerSecond: 2 ** 15, secondsLeft: 90 },
        },
      ],
      problems: [{ node: 'a', code: 'discovery_failed', severity: 'error', message: 'connection refused' }],
    });
    await page.goto(`${url}/query?g0.expr=1`);
    await page.getByRole('alert').getByText('Incomplete result').waitFor();
    await page.getByRole('link', { name: 'Targets' }).click();
    await page.getByRole('link', { name: 'Discovery' }).click();
    await see('Discovery is failing on a');
    await page.getByRole('link', { name: 'Cluster' }).click();
    await see('1 MiB of about 4 MiB, 32 KiB/s, 1m30s left');
    await page.getByRole('button', { name: 'Drain' }).click();
    await see('no node would be left');
    assert.match(errors.shift() ?? '', /status of 400.*cluster\/capacity/);
    await page.getByRole('dialog').getByRole('button', { name: 'Drain' }).click();
    await see('The request failed');
    assert.match(errors.shift() ?? '', /status of 400/);
  });

  test('shows when the maintenance of a node ends', async () => {
    const change = (time: string) => get(`/api/v1/cluster/maintenance?id=node&for=${time}`, 'POST');
    assert.equal((await change('3h')).status, 204);
    await page.goto(`${url}/cluster`);
    await page.getByText(/maintenance ends in \dh/).waitFor();
    assert.equal((await change('0s')).status, 204);
  });

  test('counts the dropped targets beyond keep_dropped_targets', async () => {
    await extend('/api/v1/targets', {
      droppedTargets: ['a', 'b'].map((host) => ({
        scrapePool: 'node',
        discoveredLabels: { __address__: host },
      })),
      droppedTargetCounts: { node: 4, other: 3 },
    });
    await page.goto(`${url}/service-discovery`);
    await see('dropped 7');
    await page.goto(`${url}/service-discovery?pool=node`);
    await see('dropped 4');
    await see('all 4');
    await see('2 dropped targets are not listed');
  });

  test('lists and deletes the groups of a real Pushgateway', { skip: skipWithoutPeers }, async (context) => {
    const [port = 0] = await freePorts(1);
    const gateway = await startReal(context, 'pushgateway', port, [
      '--persistence.file=',
      '--push.enable-utf8-names',
    ]);
    for (const group of [
      `backup/path@base64/${btoa('/var/tmp')}/empty@base64/=/U__host_2e_name/%C3%BC`,
      'report',
    ]) {
      await page.request.put(`${gateway.url}/metrics/job/${group}`, {
        data: 'job_duration_seconds 42.5\n',
        failOnStatusCode: true,
      });
    }
    await extend('/api/v1/status/flags', { 'web.enable-pushgateway': 'true' });
    await page.route('**/pushgateway/**', async (route) => {
      const response = await route.fetch({
        url: route.request().url().replace(`${url}/pushgateway`, gateway.url),
      });
      await route.fulfill({ response });
    });
    await page.goto(`${url}/push-groups`);
    const row = page.locator('main .list-row', { hasText: 'host.name=ü' });
    await row.waitFor();
    assert.deepEqual(await accessibilityFindings(page), []);
    await row.getByRole('button', { name: 'Delete' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
    await row.waitFor({ state: 'detached' });
    await page.getByRole('button', { name: 'Metrics' }).click();
    await see('42.5');
  });
});
