/** From a query to an acknowledged page, in a browser. With SCREENSHOTS=DIR, each step leaves a picture there. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, afterEach, before, describe, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { parse } from 'yaml';
import { until } from '../../../src/lib/base/testing/until.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { latencyHistory, latencyNow } from './alert_history.ts';
import {
  accessibilityFindings,
  launchBrowser,
  openPage,
  waitUntilLoaded,
  withoutBrowser,
} from './browser.ts';

const latency = 'checkout_latency_seconds';
const whenNull = {
  defaults: {
    mappings: [{ type: 'special', options: { match: 'null', result: { text: 'DOWN', color: 'red' } } }],
  },
};
const dashboard = {
  uid: 'checkout',
  title: 'Checkout',
  templating: {
    list: [{ name: 'Filters', type: 'adhoc', filters: [{ key: 'instance', operator: '=', value: 'web-1' }] }],
  },
  panels: [
    {
      type: 'stat',
      title: 'Hosts',
      targets: [{ expr: `count(${latency})` }],
      timeFrom: '2h',
      hideTimeOverride: true,
    },
    {
      type: 'stat',
      title: 'Payments',
      targets: [{ expr: 'payments_up' }],
      fieldConfig: whenNull,
      options: { colorMode: 'background' },
    },
    { type: 'timeseries', title: 'Slow checkout', targets: [{ expr: latency }], timeCompare: '1d' },
  ],
};

function writeConfig(nodes: TestNodes, address: string): string[] {
  mkdirSync(join(nodes.directory, 'dashboards'));
  nodes.file('dashboards/checkout.json', JSON.stringify(dashboard));
  nodes.file(
    'prometheus.yml',
    `rule_files: [rules.yml]
storage: {tsdb: {out_of_order_time_window: 8d}}
scrape_configs: [{job_name: cart, scrape_interval: 1s, static_configs: [{targets: ['${address}']}]}]`,
  );
  nodes.file(
    'rules.yml',
    `groups: [{name: targets, interval: 2s, rules: [{alert: TargetDown, expr: up == 0, annotations: {runbook: 'docs/troubleshoot/nodes.md#no-leader'}}]}]`,
  );
  const routes = nodes.file(
    'alertmanager.yml',
    `route: {receiver: nobody, group_by: [alertname], group_wait: 1s, group_interval: 2s, routes: [{matchers: [team=shop], receiver: shop-oncall}]}
receivers: [{name: nobody}, {name: shop-oncall, webhook_configs: [{url: 'http://${address}/'}]}]`,
  );
  return [
    `--alertmanager.config.file=${routes}`,
    `--web.dashboards.path=${nodes.directory}/dashboards`,
    '--web.enable-rules-api',
  ];
}

describe('the path of an alert', { skip: withoutBrowser }, () => {
  let nodes: TestNodes;
  let browser: Browser;
  let url: string;
  let page: Page;
  let errors: string[];
  const received: string[] = [];
  /** The pager, and a target whose scrapes fail. */
  const server = createServer(async (request, response) => {
    if (request.method === 'POST') received.push(((await json(request)) as { status: string }).status);
    response.writeHead(request.method === 'POST' ? 200 : 503).end();
  });

  const see = (text: string | RegExp) => page.getByText(text).filter({ visible: true }).first().waitFor();
  const press = (name: string) => page.getByRole('button', { name, exact: true }).last().click();
  const follow = (name: string) => page.getByRole('link', { name, exact: true }).last().click();
  const field = (name: string) => page.getByLabel(name, { exact: true });
  const region = (name: string) => page.getByRole('region', { name, exact: true });
  const headline = (name: string, hasText: string) =>
    page.getByRole('status', { name }).filter({ hasText }).waitFor();
  const pagerGets = async (...statuses: string[]) => {
    await until(`the pager gets ${statuses}`, () => received.length >= statuses.length || undefined);
    assert.deepEqual(received, statuses);
  };
  const write = (body: Uint8Array<ArrayBuffer>) => {
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
    return until(
      'the samples are written',
      async () => (await fetch(`${url}/api/v1/write`, { method: 'POST', body, headers })).ok || undefined,
    );
  };
  const settle = async (name: string) => {
    await page.locator('body:not(:has([aria-busy=true]))').waitFor();
    await waitUntilLoaded(page);
    if (process.env['SCREENSHOTS'])
      await page.screenshot({ path: join(process.env['SCREENSHOTS'], `${name}.png`) });
  };

  before(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    nodes = new TestNodes();
    const flags = writeConfig(nodes, `127.0.0.1:${(server.address() as AddressInfo).port}`);
    ({ url } = await nodes.start({ name: 'node', flags }));
    browser = await launchBrowser();
    ({ page, errors } = await openPage(browser, {
      viewport: { width: 1360, height: 940 },
      permissions: ['clipboard-read', 'clipboard-write'],
    }));
    await write(latencyHistory(Date.now()));
  });
  afterEach(() => assert.deepEqual(errors.splice(0), []));
  after(async () => {
    await browser?.close();
    await nodes.close();
    server.close().closeAllConnections();
  });

  test('a query becomes an alert, with the pages that it would have sent', async () => {
    await page.goto(`${url}/query?g0.expr=${latency}`);
    await press('Create alert');
    await see('without paging anyone');
    await page.locator('.u-over').click({ position: { x: 200, y: 3 } });
    await see('Would not have fired');
    await field('Threshold').fill('0.8');
    await field('Name').fill('SlowCheckout');
    await field('Labels').fill('severity="critical", team="shop"');
    await field('Summary').fill('Checkout on {{ $labels.instance }} takes {{ $value | humanizeDuration }}');
    await headline('Preview', 'Would have paged shop-oncall 3 times in the last 7 days');
    await see('Checkout on web-2 takes 900ms');
    await page.reload();
    await see('pending once without firing');
    await settle('alert-editor');
    assert.deepEqual(await accessibilityFindings(page), []);
    await press('Save alert');
    await see('See its state');
  });

  test('an edit shows before and after, and keeps what others changed in the group', async () => {
    await follow('Rules');
    await follow('Edit rule SlowCheckout');
    await field('Threshold').fill('1.2');
    await field('For').fill('');
    await headline('Before', 'shop-oncall 3 times');
    await headline('After', 'shop-oncall 2 times');
    await page.emulateMedia({ colorScheme: 'dark' });
    await settle('before-and-after');
    await page.emulateMedia({ colorScheme: 'light' });
    const api = `${url}/prometheus/config/v1/rules/default`;
    const stored = async () => parse(await (await fetch(`${api}/alerts`)).text());
    assert.ok(
      (await fetch(api, { method: 'POST', body: JSON.stringify({ ...(await stored()), interval: '2s' }) }))
        .ok,
    );
    await write(latencyNow(1.6));
    await press('Save alert');
    await follow('See its state');
    const { interval, rules } = await stored();
    assert.deepEqual([interval, rules.length, rules[0].expr], ['2s', 1, `${latency} > 1.2`]);
  });

  test('the page is acknowledged, its resolution arrives, and the next incident pages', async () => {
    await pagerGets('firing');
    await press('Acknowledge');
    await field('Your name').fill('on-call');
    await settle('acknowledge');
    await page.keyboard.press('Enter');
    await see('Acknowledged by on-call');
    await follow('Open');
    await see(/State in this range: firing for (\dm)?\d+s/);
    await page.getByRole('link', { name: 'Checkout', exact: true }).waitFor();
    await settle('acknowledged');
    await write(latencyNow(0.2));
    await pagerGets('firing', 'resolved');
    await write(latencyNow(1.6));
    await pagerGets('firing', 'resolved', 'firing');
    const [old] = await until('the acknowledgement expires', async () => {
      const expired = (await (
        await fetch(`${url}/alertmanager/api/v2/silences?active=false`)
      ).json()) as object[];
      return expired.length > 0 ? expired : undefined;
    });
    const body = JSON.stringify({ ...old, id: '', endsAt: new Date(Date.now() + 60_000) });
    const late = await fetch(`${url}/alertmanager/api/v2/silences`, {
      method: 'POST',
      body,
      headers: { 'content-type': 'application/json' },
    });
    assert.match(`${late.status} ${await late.text()}`, /^400 .*may have resolved/);
    await page.goto(`${url}/notifications`);
    await page.locator('.notified-alert', { hasText: /resolved.*instance=web-1/ }).waitFor();
    await settle('notifications');
  });

  test('an alert leads to its scrape error and its runbook, and a rule from a file to YAML', async () => {
    await page.goto(`${url}/alerts?filter=TargetDown`);
    await follow('Open');
    await see(/HTTP status 503/);
    await settle('links');
    await follow('Runbook');
    await page.locator('h2[aria-current]', { hasText: 'No leader' }).waitFor();
    await settle('runbook');
    await page.goBack();
    await follow('Edit rule TargetDown');
    await page.getByText('1h', { exact: true }).click();
    await see('The query has data only within the last');
    await see(/This rule comes from .*rules\.yml/);
    await field('For').fill('10m');
    await headline('After', 'Would not have fired');
    await settle('file-rule');
    await press('Copy YAML');
    assert.deepEqual(parse(await page.evaluate<string>('navigator.clipboard.readText()')), [
      {
        alert: 'TargetDown',
        expr: 'up == 0',
        for: '10m',
        annotations: { runbook: 'docs/troubleshoot/nodes.md#no-leader' },
      },
    ]);
  });

  test('a dashboard applies its ad hoc filter and maps null, and its panel opens the editor', async () => {
    await page.goto(`${url}/d/checkout?kiosk`);
    await region('Hosts')
      .filter({ hasText: /^Hosts1$/ })
      .waitFor();
    await region('Payments').locator('.stat[data-color=background]', { hasText: 'DOWN' }).waitFor();
    await page.getByRole('button', { name: 'Not supported: option "timeCompare"' }).waitFor();
    assert.equal(await page.locator('.sidebar').count(), 0);
    await settle('kiosk');
    await page.keyboard.press('Escape');
    await page.locator('.sidebar').waitFor();
    await field('Filters').fill('instance=~"web-1|web-2"');
    await page.keyboard.press('Enter');
    await region('Hosts')
      .filter({ hasText: /^Hosts2$/ })
      .waitFor();
    await region('Slow checkout').hover();
    await follow('Create alert');
    await page.locator('.cm-content', { hasText: `${latency}{instance=~"web-1|web-2"}` }).waitFor();
    assert.equal(await field('Name').inputValue(), 'SlowCheckout');
  });

  test('the editor warns of a restricted group, an empty selector and a short range, also on a phone', async () => {
    await page.setViewportSize({ width: 390, height: 1200 });
    const groups = [{ name: 'alerts', file: 'default', selectors: '{team="shop"}' }];
    await page.route(/v1\/rules\?/, (route) => route.fulfill({ json: { data: { groups } } }));
    await page.goto(`${url}/alert-editor?range=6h`);
    await see('The group alerts in default reads only {team="shop"}');
    await page.locator('.cm-content').fill(`delta(${latency}[3m]) or up{job="typo"}`);
    await see('up{job="typo"} matches no series');
    await see(/Samples are 2m apart.*Use \[8m\]/);
    await settle('phone');
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
  });
});
