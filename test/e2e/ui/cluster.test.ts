/** Drives the web UI of a three-node cluster in Chromium. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, afterEach, before, describe, test } from 'node:test';
import type { Browser, Locator, Page } from 'playwright-core';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from './browser.ts';
import { type DemoCluster, startDemoCluster } from './demo_cluster.ts';

describe('the web UI of a cluster', { skip: withoutBrowser }, () => {
  let browser: Browser;
  let demo: DemoCluster;
  let page: Page;
  let errors: string[];

  const open = (path: string, params: Record<string, string> = {}) =>
    page.goto(`${demo.url}${path}?${new URLSearchParams(params)}`);
  const see = (text: string | RegExp, scope: Page | Locator = page) =>
    scope.getByText(text).filter({ visible: true }).first().waitFor();
  const press = (name: string, scope: Page | Locator = page) =>
    scope.getByRole('button', { name, exact: true }).first().click();
  const openAlert = () => page.getByRole('link', { name: 'Open', exact: true }).first().click();
  const dialog = () => page.getByRole('dialog');
  const param = (name: string) => new URL(page.url()).searchParams.get(name);
  const assertAccessible = async () => assert.deepEqual(await accessibilityFindings(page), []);
  const silences = async () =>
    (await (await fetch(`${demo.alertmanagerUrl}/api/v2/silences`)).json()) as {
      id: string;
      comment: string;
    }[];

  before(async () => {
    browser = await launchBrowser();
    demo = await startDemoCluster();
    ({ page, errors } = await openPage(browser));
  });
  afterEach(() => assert.deepEqual(errors.splice(0), []));
  after(() => Promise.all([browser?.close(), demo?.close()]));

  test('completes, graphs, zooms and explains a query', async () => {
    await open('/');
    await see('Healthy targets per job');
    await page.keyboard.press('/');
    await page.keyboard.type('sum by(handler)(rate(');
    await page.keyboard.insertText('http_requests_t');
    await page.getByRole('option', { name: /^http_requests_total/ }).waitFor();
    await page.keyboard.press('Tab');
    await page.keyboard.type('[5m]))');
    await page.getByText('Graph', { exact: true }).click();
    await page.getByRole('img', { name: 'Graph of 5 series' }).waitFor();
    assert.equal(param('g0.expr'), 'sum by(handler)(rate(http_requests_total[5m]))');
    await assertAccessible();

    await press('{handler="/cart"}');
    const plot = page.getByRole('img', { name: 'Graph of 1 series' });
    await plot.hover({ position: { x: 300, y: 100 } });
    await see('handler=/cart', page.getByRole('tooltip'));
    await page.mouse.down();
    await plot.hover({ position: { x: 550, y: 100 } });
    await page.mouse.up();
    assert.match(param('g0.range_input') ?? '', /^1\dm/);
    await page.reload();
    await plot.waitFor();
    await page.goBack();
    assert.equal(param('g0.range_input'), null);

    await press('Format expression');
    await see('sum by (handler) (rate(');
    await page.getByText('Explain', { exact: true }).click();
    await see(/^pushed down$/);
    await see(/^node-\d$/, page.getByRole('region', { name: 'Work per node' }));
    await page.getByLabel('Instant query').check();
    await see('5 series · 5 samples');
    await press('Query history');
    await see('sum by(handler)', dialog());
  });

  test('drills into cardinality, and lists rules and queries', async () => {
    await open('/tsdb-status');
    await page.getByText('The last day').click();
    const card = (title: string) => page.locator('section', { hasText: title });
    await card('Growth by job').getByRole('row', { name: 'shop +16' }).waitFor();
    await card('Growth by label of').getByRole('row').nth(1).waitFor();
    await page.getByLabel('Show the labels of').first().fill('scrape_samples_scr');
    await page.keyboard.press('ArrowDown');
    await page.keyboard.press('Enter');
    await card('Growth by label of scrape_samples_scraped')
      .getByRole('row', { name: /^job \+/ })
      .waitFor();
    await card('Metrics that no query').getByRole('link').first().waitFor();
    await card('Top jobs').getByRole('link', { name: 'shop', exact: true }).click();
    await see('16 active series');
    await page.getByRole('row', { name: 'handler 5' }).getByRole('link').click();
    await page.getByRole('row', { name: '/login 3' }).getByRole('link').click();
    await see('3 active series');
    await press('Delete series');
    await press('Delete series', dialog());
    await see('0 active series');
    await open('/rules', { state: 'failing' });
    await see(/Every 2s on node-\d/);
    await see('many-to-many matching not allowed');
    await open('/query-activity');
    await see('rule group capacity');
  });

  test('opens a Prometheus link with a heatmap and a table, and exports CSV', async () => {
    await open('/graph', {
      'g0.expr': 'rate(http_request_duration_seconds[5m])',
      'g0.tab': '0',
      'g0.display_mode': 'heatmap',
      'g0.show_exemplars': '1',
      'g1.expr': 'label_replace(vector(7 %25), "cell", "=1+1", "", "")',
      'g1.moment_input': '2025-07-01 12:00:00',
      tz: 'Asia/Tokyo',
    });
    await page.getByRole('img', { name: 'Heatmap' }).waitFor();
    await see('trace_id=4bf92f3577b34da2');
    await see('{cell="=1+1"}');
    assert.equal(await page.getByLabel('Time', { exact: true }).inputValue(), '2025-07-01 21:00:00');
    await press('Remove panel');
    const [download] = await Promise.all([page.waitForEvent('download'), press('Export CSV')]);
    assert.equal(
      await readFile(await download.path(), 'utf8'),
      "\uFEFFcell,timestamp,value\r\n'=1+1,2025-07-01T12:00:00.000Z,7\r\n",
    );
  });

  test('refreshes a result by itself', async () => {
    await open('/query', { 'g0.expr': 'time()', refresh: '5s' });
    const value = page.getByRole('cell').last();
    await value.filter({ hasNotText: String(await value.textContent()) }).waitFor();
  });

  test('reports a bad expression, and finds a metric by its help text', async () => {
    await open('/query');
    await page.getByLabel('PromQL expression').fill('rate(up)');
    await page.locator('.cm-lintRange-error').first().waitFor();
    await page.keyboard.press('Enter');
    await see('expected type range vector', page.getByRole('alert'));
    assert.match(errors.shift() ?? '', /status of 400/);
    await press('Explore metrics');
    await dialog().getByRole('searchbox').fill('load average');
    await press('node_load1');
    await page.getByLabel('PromQL expression').filter({ hasText: 'rate(up)node_load1' }).waitFor();
  });

  test('offers the rate of a counter, and draws several queries in their unit', async () => {
    await open('/query', { 'g0.expr': 'http_requests_total', 'g0.tab': 'graph' });
    await press('Show the rate');
    await page.getByLabel('PromQL expression').filter({ hasText: 'rate(http_requests_total[5m])' }).waitFor();
    await page.getByLabel('PromQL expression').fill('min(node_disk_used_ratio)');
    await press('Add a query to this panel');
    await page.getByLabel('PromQL expression').nth(1).fill('max(node_disk_used_ratio)');
    await press('Run');
    await see('B: {}');
    await see(/^40%$/);
  });

  test('shows why a rule is not firing', async () => {
    await open('/alerts', { filter: 'DiskFull' });
    await press('History of DiskFull');
    await see('(dashed)', dialog());
    await dialog()
      .getByRole('img', { name: /Graph of/ })
      .waitFor();
    await see('always inactive', dialog());
  });

  test('follows the links of a notification and explains what was paged', async () => {
    const { alerts, externalURL } = demo.notification;
    await page.goto(alerts[0]?.generatorURL ?? '');
    await see('team="cache"');
    for (const base of [externalURL, demo.alertmanagerUrl]) {
      await page.goto(`${base}/#/alerts?receiver=on-call`);
      await see('on-call: notified');
      assert.equal(await page.getByRole('link', { name: 'Open', exact: true }).count(), 1);
    }
    await openAlert();
    await see('Notified on-call (webhook)');
    await assertAccessible();
    await page.getByRole('link', { name: 'Show its route' }).click();
    await see(/^Routed to on-call$/);
    await page.getByRole('searchbox').fill('severity=critical team=db env=dev');
    await see('Routed to on-call, chat');
    await page.goto(
      `${demo.alertmanagerUrl}/#/silences/new?filter=${encodeURIComponent('{alertname=~"Disk.*"}')}`,
    );
    await see('Matches 2 firing alerts');
    await open('/alerts', { filter: 'HighLoad' });
    await openAlert();
    await see('The condition must hold for 1h');
    await open('/notifications', { state: 'failed' });
    await see(/\b403\b/);
  });

  test('filters and routes a pending alert with the external labels, and silences it without them', async () => {
    await open('/alerts', { filter: 'HighLoad region=eu-west' });
    await press('Silence');
    assert.doesNotMatch(param('new') ?? 'region', /region/);
    await page.keyboard.press('Escape');
    await openAlert();
    await page.getByRole('link', { name: 'Show its route' }).click();
    assert.match(param('labels') ?? '', /region="eu-west"/);
  });

  test('waits for the Alertmanager, and lists the alerts of rules if it fails', async () => {
    const failure = Promise.withResolvers<void>();
    await page.route(/v2\/alerts\?/, async (route) => {
      await failure.promise;
      await route.fulfill({ contentType: 'text/html', body: 'Sign in' });
    });
    await open('/alerts');
    // The first response is on screen by the time of the second.
    await page.waitForResponse(/v1\/rules/);
    await page.waitForResponse(/v1\/rules/);
    const rowsWhileLoading = await page.locator('.list-row').count();
    failure.resolve();
    await see("Failed to load the Alertmanager's alerts");
    await see('does not respond to scrapes');
    await page.unrouteAll({ behavior: 'wait' });
    assert.equal(rowsWhileLoading, 0);
  });

  test('lists a failing notification before the history has it', async () => {
    await page.route(/v2\/notifications/, (route) => route.fulfill({ json: [] }));
    await open('/notifications', { state: 'failed' });
    await see('failed 1');
    await see(/^retrying.*db-tickets.*2 alerts.*403/, page.locator('main'));
    assert.equal(await page.getByText('No notifications yet').count(), 0);
    await page.unrouteAll({ behavior: 'wait' });
  });

  test('silences an alert, then edits and expires the silence', async () => {
    await open('/alerts', { filter: 'instance="db-1:9100"' });
    await press('Silence');
    await see('Matches 1 firing alert');
    await page.getByLabel('Created by').fill('on-call');
    await press('Create silence');
    await see('Enter the reason');
    await assertAccessible();
    await page.getByLabel('Comment').fill('Resizing the disk');
    await press('Create silence');
    await see(/^silenced$/, page.locator('.list-row'));
    await openAlert();
    await page.getByRole('link', { name: 'Silenced' }).click();
    await see('silences 1 alert');
    const [created] = await silences();
    await press('Edit');
    await page.getByLabel('Comment').fill('Replacing the disk');
    await press('Save silence');
    await see('Replacing the disk', page.locator('main'));
    assert.deepEqual(
      (await silences()).map(({ id, comment }) => [id, comment]),
      [[created?.id, 'Replacing the disk']],
    );
    await press('Expire');
    await press('Expire', dialog());
    await see('Recreate');
  });

  test('shows labels and annotations as text', async () => {
    const markup = '<img src=x onerror=alert(1)>';
    const alert = {
      labels: { alertname: 'Markup', note: markup },
      annotations: { summary: markup, runbook_url: 'javascript:alert(1)' },
      generatorURL: 'javascript:alert(2)',
    };
    await page.request.post(`${demo.alertmanagerUrl}/api/v2/alerts`, {
      data: [alert],
      failOnStatusCode: true,
    });
    await open('/alerts', { filter: 'Markup' });
    await openAlert();
    await see('Labels and rule');
    await see(markup);
    await see('javascript:alert(2)');
    assert.equal(await page.locator('img[src=x], a[href^=javascript]').count(), 0);
  });

  test('shows why a target is down and why another was dropped', async () => {
    await open('/targets', { health: 'down', pool: 'node' });
    await see(/^node-\d$/, page.getByRole('row', { name: /cache-1.*503/ }));
    await open('/service-discovery');
    await press('Why dropped?');
    await see('Dropped by rule 2 of 5');
    await see('The value of env is "staging", which does not match the regex production');
    await see('+ team="web"');
    await see('password: <secret>');
    await assertAccessible();
  });

  test('every page is served, accessible in both themes, and fits a phone', async () => {
    await open('/status');
    await see('Working directory');
    const findings: string[] = [];
    const links = await page.locator('.nav-link').all();
    assert.equal(links.length, 12);
    const visited = new Set<string>();
    const check = async () => {
      visited.add(page.url());
      assert.equal((await fetch(page.url())).status, 200);
      findings.push(...(await accessibilityFindings(page)));
      await page.emulateMedia({ colorScheme: 'dark' });
      await page.setViewportSize({ width: 375, height: 700 });
      await page.getByLabel('Use light theme').waitFor();
      findings.push(...(await accessibilityFindings(page, ['color-contrast'])));
      if (await page.evaluate('document.documentElement.scrollWidth > 375'))
        findings.push(`${page.url()} overflows`);
      await page.emulateMedia({ colorScheme: 'light' });
      await page.setViewportSize({ width: 1360, height: 860 });
    };
    for (const link of links) {
      await link.click();
      await check();
      for (const tab of (await page.locator('.page-tab').all()).slice(1)) {
        await tab.click();
        await check();
      }
    }
    await open('/senders');
    await check();
    assert.deepEqual([findings, visited.size], [[], 20]);
  });

  test('shows a failover, and forgets the node', async () => {
    await open('/cluster');
    const card = page.getByRole('region', { name: 'node-3' });
    await see(/[MG]iB/, card);
    for (const figure of [/\d cores$/, /\d samples\/s$/, /\d%, .* free/]) await see(figure, card);
    await see(/\d% of .*[MG]iB/, card);
    await see('the cluster has 3 nodes and needs');
    await page.getByLabel('Preview a change').selectOption('Add 1 node');
    await see(/To move: [1-9]\d* replicas/);
    const owned = page.getByTitle('on node-3: owner').first();
    await owned.waitFor();
    await demo.nodes[2]?.kill();
    await see('node-3 is down');
    await page.locator('.use-legend').getByText('node-3 left').waitFor();
    await see('torchring cluster forget node-3');
    await see(/node-3 is down.*Query results stay complete/);
    await see('These figures assume that node-3 returns');
    assert.equal(await page.locator('.capacity').getByText('ok', { exact: true }).count(), 0);
    await see('under-replicated');
    await see(/^Owned shards0$/, card);
    await page
      .getByRole('region', { name: /^node-[12]$/ })
      .getByText('leader')
      .waitFor();
    await assertAccessible();
    await press('Forget', card);
    await press('Forget', dialog());
    await see('2 of 2 nodes up');
  });

  test('keeps the last state on screen when its own node dies', async () => {
    await open('/cluster');
    await see('fully replicated');
    await demo.nodes[0]?.kill();
    await see('showing outdated data');
    const other = await page.getByRole('link', { name: 'node-2', exact: true }).getAttribute('href');
    assert.equal((await fetch(other ?? '')).status, 200);
    assert.match(other ?? '', /\/cluster$/);
    await see('fully replicated');
    assert.equal(await page.getByText('No problems').count(), 0);
    await page.close();
    assert.deepEqual(
      errors.splice(0).filter((error) => !error.includes('net::ERR_')),
      [],
    );
  });
});
