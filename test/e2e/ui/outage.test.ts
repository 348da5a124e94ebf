/** One zone and one other target are down, among 2,000 targets. With SCREENSHOTS=DIR, each step leaves a picture there. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, afterEach, before, describe, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { linkedSettings } from '../../../src/alerts/alertmanager/index.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { send } from '../access/requests.ts';
import { accessFile, as } from '../access/secured_cluster.ts';
import {
  accessibilityFindings,
  launchBrowser,
  openPage,
  waitUntilLoaded,
  withoutBrowser,
} from './browser.ts';

const phone = { viewport: { width: 375, height: 667 }, isMobile: true, hasTouch: true };
const users = { root: 'role: admin', shop: `role: editor, selectors: ['{team="shop"}']` };
const rules = [
  { alert: 'AppDown', expr: 'up == 0', annotations: { summary: '{{ $labels.instance }} is down.' } },
  { alert: 'NoSamples', expr: 'max by (instance, team) (up) == 0' },
  { alert: 'ContainerGone', expr: 'up == 0', labels: { id: `/kubepods/${'0'.repeat(150)}` } },
];
const sentence =
  /300 of 301 down targets have zone="eu-c", which is all of that zone; connection refused, since [\d :-]+\. They have 900 alerts/;

function prometheusFile(up: number, down: number): string {
  const fleet = Array.from({ length: 2_000 }, (_, at) => ({
    targets: [`127.0.0.1:${at <= 300 ? down : up}`],
    labels: {
      instance: `web-${at}`,
      zone: at < 300 ? 'eu-c' : `eu-${'ab'[at % 2]}`,
      team: at % 5 === 1 ? 'shop' : 'bank',
      version: `1.${at % 3}`,
    },
  }));
  return JSON.stringify({
    global: { scrape_interval: '10s', evaluation_interval: '3s', external_labels: { cluster: 'main' } },
    rule_files: ['rules.yml', join(import.meta.dirname, '../../../deploy/rules/watchdog.yml')],
    scrape_configs: [
      { job_name: 'web', static_configs: fleet },
      { job_name: 'torchring', static_configs: [{ targets: [`127.0.0.1:${up}`] }] },
    ],
  });
}

function alertmanagerFile(url: string): string {
  const routes = [{ matchers: ['torchring="heartbeat"'], receiver: 'heartbeat' }];
  return JSON.stringify({
    route: { receiver: 'chat', group_by: ['alertname'], group_wait: '0s', group_interval: '5s', routes },
    receivers: [
      { name: 'chat', webhook_configs: [{ url: `${url}/chat`, ...linkedSettings.webhook }] },
      { name: 'heartbeat', webhook_configs: [{ url }] },
    ],
  });
}

describe('a large outage', { skip: withoutBrowser }, () => {
  let nodes: TestNodes;
  let node: TestNode;
  let browser: Browser;
  let page: Page;
  let errors: string[] = [];
  let closedPort = 0;
  const messages: string[] = [];
  const serve = () =>
    createServer(async (request, response) => {
      if (request.url === '/chat') messages.push(((await json(request)) as { text: string }).text);
      response.setHeader('content-type', 'text/plain').end('orders 1\n');
    });
  const healthy = serve();
  const recovered = serve();

  const see = (text: string | RegExp) => page.getByText(text).filter({ visible: true }).first().waitFor();
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const follow = (name: string) => page.getByLabel('Findings').getByRole('link', { name }).click();
  const message = (start: string) => until(start, () => messages.find((text) => text.startsWith(start)));
  /** The history lists only the first five alerts, so this one is found by its series once it has resolved. */
  const shortLink = async () =>
    (await message('[FIRING:301] ContainerGone')).match(/http\S+&id=\S+/g)?.[7] ?? assert.fail();
  const unmuted = async () =>
    JSON.parse(
      (await send(node, '/alertmanager/api/v2/alerts?silenced=false&receiver=chat', as('root'))).text,
    ).length;
  async function open(user: string, device = {}): Promise<void> {
    assert.deepEqual(errors, []);
    await page?.close();
    ({ page, errors } = await openPage(browser, {
      ...device,
      baseURL: node.url,
      extraHTTPHeaders: as(user),
    }));
  }
  async function settle(name: string, fullPage = false): Promise<void> {
    await waitUntilLoaded(page);
    if (process.env['SCREENSHOTS'])
      await page.screenshot({ path: join(process.env['SCREENSHOTS'], `${name}.png`), fullPage });
    assert.equal(
      await page.evaluate('document.documentElement.scrollWidth'),
      page.viewportSize()?.width,
      name,
    );
  }

  before(async () => {
    await once(healthy.listen(0, '127.0.0.1'), 'listening');
    const { port } = healthy.address() as AddressInfo;
    [closedPort = 0] = await freePorts(1);
    nodes = new TestNodes();
    nodes.file('prometheus.yml', prometheusFile(port, closedPort));
    nodes.file('rules.yml', JSON.stringify({ groups: [{ name: 'all', rules }] }));
    const flags = [
      `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
      `--alertmanager.config.file=${nodes.file('am.yml', alertmanagerFile(`http://127.0.0.1:${port}`))}`,
    ];
    node = await nodes.start({ name: 'n', flags, headers: as('root') });
    await node.ready();
    for (const { alert } of rules) await message(`[FIRING:301] ${alert}`);
    browser = await launchBrowser();
  });
  afterEach(() => assert.deepEqual(errors.splice(0), []));
  after(async () => {
    await browser?.close();
    await nodes?.close();
    healthy.close();
    recovered.close();
  });

  test('the message, Alerts and Targets name the zone, and each part is a filter', async () => {
    assert.match(await message('[FIRING:301] AppDown'), /All but 1 of the 301 firing have zone=eu-c/);
    await open('root');
    await page.goto('/alerts');
    await see(sentence);
    await see('The heartbeat was last sent');
    await see(/firing\s*903/i);
    await settle('alerts');
    assert.deepEqual(await accessibilityFindings(page), []);
    await follow('zone="eu-c"');
    await see(/firing\s*900/i);
    await follow('3 alerts');
    await see(/firing\s*3$/i);
    await follow('connection refused');
    await see(/down\s*300$/i);
    await see(sentence);
    await follow('1 down target (web-300)');
    await see(/down\s*1$/i);
    await settle('targets');
    assert.doesNotMatch(
      messages.join() + (await send(node, '/alertmanager/api/v2/notifications', as('root'))).text,
      /Watchdog/,
    );
  });

  test("a team's finding and its silence cover only its own targets", async () => {
    await open('shop', phone);
    await page.goto('/targets');
    await see(/All 60 down targets have zone="eu-c".*since.*180 alerts/);
    assert.equal(await page.getByText('Apart from that').count(), 0);
    await settle('phone-targets');
    await press('Silence 180…');
    await page.getByLabel('60 × ContainerGone').uncheck();
    await page.getByLabel('Note').fill('Power');
    await settle('phone-silence');
    await press('Silence 120 alerts');
    await see('120 of them acknowledged or muted');
    assert.equal(await unmuted(), 783);
  });

  test('one action on a phone acknowledges the zone, and not the exception', async () => {
    await open('root', phone);
    await page.goto(await shortLink());
    await see(sentence);
    await settle('phone-alert');
    await press('Acknowledge 780…');
    await see('240 × NoSamples');
    await settle('phone-acknowledge');
    await press('Acknowledge 780 alerts');
    await see('all acknowledged or muted');
    assert.equal(await unmuted(), 3);
  });

  test("an alert's page fetches what it shows", async (context) => {
    await open('root');
    const sizes: Promise<number>[] = [];
    page.on('requestfinished', (request) => {
      // The configuration is read once, for the external labels.
      if (/\/api\/(?!v1\/status\/config)/.test(request.url()))
        sizes.push(request.response().then(async (response) => (await response?.body())?.length ?? 0));
    });
    await page.goto(await shortLink());
    for (const text of [sentence, '301 × AppDown', /Scraping web-\d+ fails/, 'root acknowledged'])
      await see(text);
    await page.locator('.rule-graph canvas').waitFor();
    await settle('alert', true);
    page.removeAllListeners('requestfinished');
    const bytes = (await Promise.all(sizes)).reduce((sum, size) => sum + size);
    context.diagnostic(`${bytes} bytes in ${sizes.length} responses`);
    assert.ok(bytes < 150_000, `${bytes} bytes`);
  });

  test('a resolved alert opens from its short link, and claims nothing before its series have loaded', async () => {
    await open('root');
    recovered.listen(closedPort, '127.0.0.1');
    await until('the last resolution', () =>
      messages.some((text) => /^\[RESOLVED\S* ContainerGone/.test(text)),
    );
    const held = Promise.withResolvers<void>();
    await page.route('**/query_range', (route) => held.promise.then(() => route.continue()));
    const history = () => page.waitForResponse(/notifications\?fingerprint=\w+&since/);
    await Promise.all([history().then(history), page.goto(await shortLink())]);
    assert.equal(await page.getByText(/lasted|none of the rules/).count(), 0);
    held.resolve();
    await see('Resolved after');
    await see('301 × AppDown');
    await settle('resolved', true);
    assert.equal(await page.getByLabel('Findings').count(), 0);
  });
});
