/**
 * Follows an alert to its cause in a browser, as an admin and as a restricted editor. With SCREENSHOTS=DIR,
 * each step saves a screenshot there.
 */
import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import { until } from '../../../src/lib/base/testing/until.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { accessFile, as } from '../access/secured_cluster.ts';
import {
  accessibilityFindings,
  launchBrowser,
  openPage,
  waitUntilLoaded,
  withoutBrowser,
} from './browser.ts';
import { shopHistory } from './shop_history.ts';

const users = { root: 'role: admin', shop: `role: editor, selectors: ['{team="shop"}']` };
const alert = {
  alert: 'CheckoutErrors',
  expr: 'sum by (job, team) (rate(shop_requests_total{code="500"}[5m])) > 5',
  annotations: { summary: 'Checkouts fail' },
};
const dashboard = {
  uid: 'shop',
  title: 'Shop',
  panels: [
    {
      type: 'timeseries',
      title: 'Requests',
      gridPos: { x: 0, y: 0, w: 10, h: 8 },
      targets: [{ expr: 'sum(rate(shop_requests_total{job="shop"}[1m]))' }],
    },
    {
      type: 'timeseries',
      title: 'Typo',
      gridPos: { x: 10, y: 0, w: 9, h: 8 },
      targets: [{ expr: 'up{job="shpo"}' }],
    },
    { type: 'stat', title: 'Orders', gridPos: { x: 19, y: 0, w: 5, h: 4 }, targets: [{ expr: 'orders' }] },
  ],
};
const [desktop, phone] = [
  { width: 1360, height: 900 },
  { width: 390, height: 844 },
];

describe('finding a cause', { skip: withoutBrowser }, () => {
  let nodes: TestNodes;
  let browser: Browser;
  let url: string;
  let page: Page;
  let errors: string[] = [];

  const see = (text: string | RegExp, scope: Page | Locator = page) =>
    scope.getByText(text).filter({ visible: true }).first().waitFor();
  const press = (name: string, scope: Page | Locator = page) =>
    scope.getByRole('button', { name, exact: true }).last().click();
  const follow = (name: string) => page.getByRole('link', { name, exact: true }).last().click();
  const field = (name: string) => page.getByLabel(name, { exact: true });
  const region = (name: string) => page.getByRole('region', { name, exact: true });
  const param = (name: string) => new URL(page.url()).searchParams.get(name);
  const query = (expr: string) =>
    page.goto(`${url}/query?${new URLSearchParams({ 'g0.expr': expr, 'g0.tab': 'graph' })}`);
  const groupUrl = () => `${url}/prometheus/config/v1/rules/shop`;
  const stored = async () => {
    const response = await fetch(`${groupUrl()}/alerts`, {
      headers: { ...as('shop'), accept: 'application/json' },
    });
    return response.ok ? ((await response.json()) as { rules: object[] }).rules : [];
  };
  async function logIn(user: string, viewport = desktop): Promise<void> {
    await page?.close();
    ({ page, errors } = await openPage(browser, { viewport, extraHTTPHeaders: as(user) }));
  }
  async function settle(name: string): Promise<void> {
    await page.locator('body:not(:has([aria-busy=true]))').waitFor();
    await waitUntilLoaded(page);
    assert.equal(await page.evaluate('document.documentElement.scrollWidth - innerWidth'), 0, name);
    if (process.env['SCREENSHOTS'])
      await page.screenshot({ path: join(process.env['SCREENSHOTS'], `${name}.png`) });
  }
  async function dragToEnd(scope: Locator, share: number): Promise<void> {
    const plot = scope.locator('.u-over');
    await plot.hover();
    const { x, y, width } = (await plot.boundingBox()) ?? assert.fail();
    await page.mouse.move(x + width * (1 - share), y + 20);
    await page.mouse.down();
    await page.mouse.move(x + width - 1, y + 20, { steps: 3 });
    await page.mouse.up();
  }
  async function seeCause(): Promise<Locator> {
    const first = region('1. shop_requests_total');
    await first.scrollIntoViewIfNeeded();
    await first.locator('canvas').waitFor();
    assert.deepEqual(await first.locator('.chip').allTextContents(), [
      'code=500',
      'instance=web-4',
      'route=/checkout',
    ]);
    return first;
  }

  before(async () => {
    nodes = new TestNodes();
    mkdirSync(join(nodes.directory, 'dashboards'));
    nodes.file('dashboards/shop.json', JSON.stringify(dashboard));
    nodes.file(
      'prometheus.yml',
      'global: {scrape_interval: 15s}\nrule_files: [rules.yml]\nstorage: {tsdb: {out_of_order_time_window: 1d}}',
    );
    nodes.file('rules.yml', JSON.stringify({ groups: [{ name: 'shop', interval: '2s', rules: [alert] }] }));
    const flags = [
      `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
      `--alertmanager.config.file=${nodes.file('am.yml', '{route: {receiver: none}, receivers: [{name: none}]}')}`,
      `--web.dashboards.path=${nodes.directory}/dashboards`,
      '--web.enable-rules-api',
    ];
    const node = await nodes.start({ name: 'node', flags });
    ({ url } = node);
    browser = await launchBrowser();
    await node.ready();
    const body = shopHistory(Date.now());
    await until(
      'the history is written',
      async () =>
        (await fetch(`${url}/api/v1/write`, { method: 'POST', body, headers: as('root') })).ok || undefined,
    );
  });
  afterEach(() => assert.deepEqual(errors.splice(0), []));
  after(async () => {
    await browser?.close();
    await nodes.close();
  });

  for (const [user, viewport] of [
    ['root', desktop],
    ['shop', phone],
  ] as const) {
    test(`an alert leads ${user} to the failing pod and route, ${viewport.width} pixels wide`, async () => {
      await logIn(user, viewport);
      await page.goto(`${url}/alerts`);
      await see('Checkouts fail');
      await settle(`${user}-alerts`);
      await follow('Open');
      await seeCause();
      await follow('What changed?');
      const first = await seeCause();
      await see(/Rate rose from 0\.2\d*\/s to [5-7]/, first);
      await see(/Mean rose from 1\d\d ms to 2\d\d ms/, region('2. shop_latency_seconds'));
      await see(/2 metrics changed together in\s*instance=web-4/, region('Changed together'));
      await settle(`${user}-changes`);
      assert.deepEqual(await accessibilityFindings(page), []);
      await press('shop_requests_total', first);
      await page.reload();
      await page.getByRole('img', { name: 'Graph of 6 series' }).waitFor();
      // The legend starts with the highest line.
      await region('Legend').getByTitle('Filter by this value').first().click();
      assert.equal(param('filter'), 'job="shop" code="500" route="/checkout" instance="web-4"');
      await page.goBack();
      await page.getByRole('img', { name: 'Graph of 6 series' }).waitFor();
      await page.evaluate('scrollTo(0, 0)');
      await settle(`${user}-breakdown`);
      assert.deepEqual(await accessibilityFindings(page), []);
    });
  }

  test('only visible graphs are queried, and a dragged range is compared', async () => {
    await logIn('root');
    const queried: string[] = [];
    page.on(
      'request',
      (request) => request.url().endsWith('query_range') && queried.push(request.postData() ?? ''),
    );
    await page.goto(`${url}/explore`);
    await field('Label to filter by').selectOption('job');
    await field('Value of job').selectOption('shop');
    await see(/^3\d metrics/);
    await region('shop_latency_seconds').getByRole('img', { name: 'Graph of 3 series' }).waitFor();
    await settle('metrics');
    assert.deepEqual(await accessibilityFindings(page), []);
    assert.ok(!queried.some((body) => body.includes('worker_33')));
    await region('shop_worker_33_queue_length').scrollIntoViewIfNeeded();
    await region('shop_worker_33_queue_length').locator('canvas').waitFor();
    await field('Filter metrics').fill('job=shop requests');
    await see('1 metric.');
    await page.locator('body:not(:has([aria-busy=true]))').waitFor();
    await dragToEnd(region('shop_requests_total'), 0.2);
    assert.match(param('range') ?? '', /^1[12]m/);
    await page.getByText('What changed?').click();
    await press('shop_requests_total', await seeCause());
    await field('Break down by').selectOption('team');
    await see('shop', region('Legend'));
    await follow('Open in Query');
    await see('{team="shop"}', region('Legend'));
    await page.goBack();
    await press('Create alert');
    await page
      .locator('.cm-content', { hasText: /^sum by \(team\) \(rate\(.*code="500".*\[1m\]\)\)$/ })
      .waitFor();
  });

  test('a graph of the Query page or of a dashboard leads to the cause, and a comparison can be cancelled', async () => {
    await query('sum(rate(shop_requests_total{job="shop"}[$__rate_interval]))');
    await dragToEnd(page.getByRole('img', { name: 'Graph of 1 series' }), 0.2);
    await follow('What changed?');
    await seeCause();
    await page.route('**/explore/changes', () => undefined, { times: 1 });
    await page.goto(`${url}/d/shop?from=now-12m&to=now`);
    await see('job="shpo" excludes all series of up. The values of job are "shop".', region('Typo'));
    await see('No metric is named orders', region('Orders'));
    await region('Requests').hover();
    await settle('dashboard');
    await region('Requests').getByRole('link', { name: 'What changed?' }).click();
    const aborted = page.waitForEvent('requestfailed', (request) =>
      request.url().endsWith('explore/changes'),
    );
    await press('Cancel');
    await aborted;
    await press('Compare again');
    await seeCause();
  });

  test('a known gap is shaded on the graphs whose results warn of it, and listed on the cluster page', async () => {
    const gap = {
      id: '3f9a61c2',
      cause: 'not_scraped',
      description: 'nobody scraped shard 3',
      lost: false,
      minTime: 0,
      maxTime: Date.now(),
      shards: [3],
      series: null,
    };
    const gaps = [gap, { ...gap, id: '0000aaaa', description: 'another query lacks samples' }];
    await page.route('**/cluster/gaps?*', (route) => route.fulfill({ json: { data: gaps } }));
    await page.route('**/query_range', async (route) => {
      const json = {
        ...(await (await route.fetch()).json()),
        warnings: [`incomplete answer: …; see gap ${gap.id}`],
      };
      await route.fulfill({ json });
    });
    for (const path of ['query?g0.expr=up&g0.tab=graph', 'd/shop', 'explore?filter=requests']) {
      await page.goto(`${url}/${path}`);
      await until('the tooltip names the gap', async () => {
        await page
          .locator('.u-over')
          .first()
          .hover({ position: { x: 30, y: 30 } });
        await page
          .locator('.u-over')
          .first()
          .hover({ position: { x: 40, y: 30 } });
        return (
          (await page.getByRole('tooltip').getByText('Gap: nobody scraped shard 3').count()) || undefined
        );
      });
      assert.equal(await page.getByText('another query').count(), 0);
    }
    await follow('Cluster');
    await see('another query lacks samples');
    await page.unrouteAll({ behavior: 'wait' });
  });

  test('an empty graph names its reason, and the suggested query works', async () => {
    for (const [expr, reason] of [
      ['shop_reqests_total', 'The nearest name is shop_requests_total'],
      ['rate(shop_requests_total[15s])', 'the samples are 15s apart. Use [1m] or more'],
      ['up / shop_requests_total', 'Only the right side has code, route'],
    ] as const) {
      await query(expr);
      await see(reason);
      await settle('empty');
      await press('Use this query');
      await page.getByRole('img', { name: 'Graph of 36 series' }).waitFor();
    }
  });

  test("a restricted user learns nothing of others' series, and sees no control that cannot work", async () => {
    await logIn('shop');
    await query('vault_gold_bar');
    await see('No metric is named vault_gold_bar within 30 days of this time. You see only {team="shop"}.');
    await see('shop · editor');
    await page.goto(`${url}/explore?view=changes&range=12m&filter=job=bank`);
    await see('The values of job are "shop".');
    await field('Filter metrics').fill('job!=none');
    await seeCause();
    assert.equal(await page.getByText('vault').count(), 0);
    await page.goto(`${url}/alerts`);
    await follow('Open');
    await see('Has it paged?');
    await page.getByRole('link', { name: 'Show its route' }).click();
    await see(/^Routed to/);
  });

  test('an alert on a counter gets its rate, a threshold with a unit and a runbook', async () => {
    await query('shop_sent_bytes_total');
    await press('Create alert');
    await see('An alert on its value would fire until the next restart');
    await settle('counter');
    assert.deepEqual([await field('Threshold').inputValue(), await field('Tenant').count()], ['', 0]);
    await press('Use the rate');
    await until('a threshold is offered', async () => (await field('Threshold').inputValue()) || undefined);
    await field('Threshold').fill('2GiB');
    await field('Runbook URL').fill('https://wiki.example/traffic');
    await press('Save alert');
    await see('See its state');
    await settle('saved');
    assert.deepEqual(await stored(), [
      {
        alert: 'ShopSentBytes',
        expr: 'rate(shop_sent_bytes_total[5m]) > 2147483648',
        for: '5m',
        labels: { severity: 'warning' },
        annotations: { runbook_url: 'https://wiki.example/traffic' },
      },
    ]);
  });

  test('the second of two simultaneous saves reports the conflict and loses nothing', async () => {
    await follow('Rules');
    await follow('Create recording rule');
    await page.locator('.cm-content').fill('sum by (team) (rate(shop_requests_total[5m]))');
    await field('Name').fill('team:shop_requests:rate5m');
    await page.locator('canvas').waitFor();
    const colleague = async () => {
      const body = JSON.stringify({
        name: 'alerts',
        rules: [...(await stored()), { alert: 'Other', expr: 'up == 0' }],
      });
      assert.ok((await fetch(groupUrl(), { method: 'POST', body, headers: as('shop') })).ok);
    };
    await page.route(groupUrl(), (route) => colleague().then(() => route.continue()), { times: 1 });
    await press('Save rule');
    await see('was changed by another request');
    assert.match(errors.shift() ?? '', /status of 412/);
    await settle('conflict');
    await press('Save rule');
    await see('See its state');
    assert.equal((await stored()).length, 3);
  });

  test('deleting a rule needs a confirmation, and deleting the last rule deletes its group', async () => {
    await page.setViewportSize(phone);
    for (const [at, name] of ['team:shop_requests:rate5m', 'Other', 'ShopSentBytes'].entries()) {
      await page.goto(`${url}/rules`);
      await follow(`Edit rule ${name}`);
      await press('Delete rule');
      await see(`Delete ${name}?`);
      await settle('delete');
      assert.equal((await stored()).length, 3 - at);
      await press('Delete rule', page.getByRole('dialog'));
      await page.waitForURL('**/rules');
      assert.equal((await stored()).length, 2 - at);
    }
  });
});
