/** Dashboards in a browser, served by a real node under a route prefix. */

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { until } from '../../../src/lib/base/testing/until.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from './browser.ts';
import { hostile, hostileDashboard, shopDashboard, shopHistory } from './dashboard_files.ts';

describe('dashboards', { skip: withoutBrowser }, () => {
  const endMs = Math.floor(Date.now() / 60_000) * 60_000;
  const range = `from=${endMs - 600_000}&to=${endMs}`;
  let nodes: TestNodes;
  let browser: Browser;
  let url: string;
  let page: Page;
  let errors: string[];
  const requests: string[] = [];

  const panel = (title: string) => page.getByRole('region', { name: title, exact: true });
  const shows = (title: string, text: string | RegExp) => panel(title).filter({ hasText: text }).waitFor();
  const button = (name: string | RegExp) => page.getByRole('button', { name }).first();
  const write = (name: string, json: object) =>
    writeFileSync(join(nodes.directory, 'dashboards', name), JSON.stringify(json));

  before(async () => {
    nodes = new TestNodes();
    mkdirSync(join(nodes.directory, 'dashboards'));
    nodes.file('prometheus.yml', 'global: {scrape_interval: 15s}');
    write('shop.json', shopDashboard);
    const flags = [
      `--web.dashboards.path=${nodes.directory}/dashboards`,
      '--web.route-prefix=/prom',
      '--web.dashboards.home=shop',
      '--web.enable-lifecycle',
    ];
    url = `${(await nodes.start({ name: 'node', flags })).url}/prom`;
    const headers = { 'content-type': 'application/x-protobuf', 'content-encoding': 'snappy' };
    await until('the history is written', async () => {
      const response = await fetch(`${url}/api/v1/write`, {
        method: 'POST',
        body: shopHistory(endMs),
        headers,
      });
      return response.ok || undefined;
    });
    browser = await launchBrowser();
    ({ page, errors } = await openPage(browser));
    page.on('request', (request) =>
      requests.push(decodeURIComponent(`${request.url()} ${request.postData()}`)),
    );
  });

  afterEach(() => assert.deepEqual(errors.splice(0), []));

  after(async () => {
    await browser?.close();
    await nodes.close();
  });

  test('the list is searchable and follows a reload, without loading the code of panels', async () => {
    write('new.json', { title: 'Added later', panels: [] });
    write('broken.json', []);
    assert.ok((await fetch(`${url}/-/reload`, { method: 'POST' })).ok);
    await page.goto(`${url}/dashboards`);
    await page.getByText('broken.json: not a Grafana dashboard').waitFor();
    await page.getByRole('link', { name: 'Machine' }).waitFor();
    assert.deepEqual(await accessibilityFindings(page), []);
    await page.getByRole('searchbox').fill('later');
    await page.getByRole('link', { name: 'Machine' }).waitFor({ state: 'detached' });
    assert.deepEqual(await page.locator('.dashboard-link').allTextContents(), ['Added later']);
    assert.ok(!requests.some((request) => request.includes('dashboard_page')));
  });

  test('each kind of panel shows the values of its queries', async () => {
    await page.goto(`${url}/?${range}`);
    await shows('Memory', '3 GiB');
    await shows('Requests', /Meaneu\/cart2(\.00)? req\/seu\/search4(\.00)? req\/s/);
    await panel('Share').getByRole('img', { name: '33.3%' }).waitFor();
    await shows('Routes', /RouteMemoryRatecart1 GiB2(\.00)?search2 GiB4/);
    await shows('Pie', /search 66\.7%cart 33\.3%/);
    await shows('Bars', /cart1 GiBsearch2 GiB/);
    await shows('States', /Small.*Large|Large.*Small/);
    await shows('Columns', /cartsearch/);
    await shows('Notes', 'Region eu');
    await shows('Logs', 'Not supported: panel type "logs", data source "loki"');
    for (const title of ['Requests', 'Latency', 'States']) await panel(title).locator('canvas').waitFor();
    assert.equal(await page.title(), 'Shop · Torchring');
    assert.deepEqual(await accessibilityFindings(page), []);
  });

  test('panels query only in view, and repeat for each value', async () => {
    assert.ok(!requests.some((request) => /far_below|collapsed/.test(request)));
    await panel('Far below').scrollIntoViewIfNeeded();
    await shows('Far below', 'No data');
    await button('Details').click();
    await panel('Route search').scrollIntoViewIfNeeded();
    await shows('Route cart', '1 GiB');
    await shows('Route search', '2 GiB');
  });

  test('variables are chained and kept in the URL', async () => {
    await page.evaluate('scrollTo(0, 0)');
    await button(/^route/).click();
    await page.locator('.choices').getByText('search').click();
    await page.keyboard.press('Escape');
    await shows('Memory', '2 GiB');
    assert.match(page.url(), /var-route=search/);
    await button(/^region/).click();
    await page.locator('.choices').getByText('us').click();
    await shows('Memory', '8 GiB');
    await shows('Notes', 'Region us');
    assert.doesNotMatch(page.url(), /var-route/);
  });

  test('charts share a crosshair, zoom by dragging, and open in Query', async () => {
    await page.goto(`${url}/d/shop/a-title?${range}`);
    await panel('States').locator('canvas').waitFor();
    const box = (await panel('Requests').locator('.u-over').boundingBox()) ?? assert.fail();
    await page.mouse.move(box.x + box.width / 4, box.y + 20, { steps: 3 });
    await page
      .getByRole('tooltip')
      .filter({ hasText: /eu\/search4(\.00)? req/ })
      .waitFor();
    await panel('States').locator('.u-cursor-x:not(.u-off)').waitFor();
    await page.mouse.down();
    await page.mouse.move(box.x + box.width / 2, box.y + 20, { steps: 3 });
    await page.mouse.up();
    await page.waitForURL((next) => !next.search.includes(range));
    const [from = 0, to = 0] = ['from', 'to'].map((name) =>
      Number(new URL(page.url()).searchParams.get(name)),
    );
    assert.ok(
      Math.abs(from - (endMs - 450_000)) < 5_000 && Math.abs(to - (endMs - 300_000)) < 5_000,
      page.url(),
    );
    await panel('Memory').getByRole('button', { name: 'View alone' }).click();
    await panel('Requests').waitFor({ state: 'detached' });
    await panel('Memory').getByRole('link', { name: 'Open in Query' }).click();
    await page.locator('.cm-content', { hasText: 'region="eu",route=~"(cart|search)"' }).waitFor();
  });

  test('an incomplete result is marked on its panel, also on a phone in the dark theme', async () => {
    await page.route('**/api/v1/query', async (route) => {
      const json = await (await route.fetch()).json();
      await route.fulfill({ json: { ...json, warnings: ['incomplete answer: shard 3 is unreachable'] } });
    });
    await page.setViewportSize({ width: 390, height: 800 });
    await page.emulateMedia({ colorScheme: 'dark' });
    await page.goto(`${url}/d/shop?${range}`);
    await panel('Share')
      .getByRole('button', { name: /^Incomplete: .*shard 3/ })
      .waitFor();
    await shows('Memory', '3 GiB');
    assert.equal(
      await panel('Memory')
        .getByRole('button', { name: /^Incomplete/ })
        .count(),
      0,
    );
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), 390);
    assert.deepEqual(await accessibilityFindings(page), []);
    await page.unrouteAll({ behavior: 'wait' });
  });

  test('a dropped file is shown without being stored, and its text and links never run', async () => {
    // Without the Content-Security-Policy, which would hide a fault.
    const { page: open, errors: own } = await openPage(browser, { bypassCSP: true });
    const outside: string[] = [];
    await open.route(
      (target) => !target.href.startsWith(url),
      (route) => {
        outside.push(route.request().url());
        return route.abort();
      },
    );
    await open.goto(`${url}/dashboards`);
    await open.getByRole('link', { name: 'Shop' }).waitFor();
    await open.evaluate(`{
      const dataTransfer = new DataTransfer();
      dataTransfer.items.add(new File([${JSON.stringify(JSON.stringify(hostileDashboard(url.replace('/prom', '/outside'))))}], 'a.json'));
      document.body.dispatchEvent(new DragEvent('drop', { dataTransfer, bubbles: true }));
    }`);
    await open.locator('.markdown', { hasText: 'Safe' }).nth(1).waitFor();
    await open.locator('td', { hasText: hostile }).first().waitFor();
    await open.locator('.legend', { hasText: hostile }).waitFor();
    await open.getByText('Failed to draw this panel').waitFor();
    await open.getByRole('button', { name: 'Description' }).focus();
    await open.getByRole('tooltip').getByText('Safe').waitFor();
    const found = await open.evaluate(`[
      window.hacked,
      document.querySelectorAll('body :is(script, iframe, form, object, [onerror], [onclick]), main img, main style').length,
      [...new Set(Array.from(document.querySelectorAll('main a'), (link) => link.protocol))],
      document.elementFromPoint(20, 20).closest('.sidebar') !== null,
    ]`);
    assert.deepEqual(found, [undefined, 0, ['http:'], true]);
    assert.deepEqual([...outside, ...own.filter((text) => !text.includes('regular expression'))], []);
    await open.reload();
    await open.getByText('The file was not stored').waitFor();
  });
});
