/** A restricted editor's dashboards in a browser, through a failover and a restore. SCREENSHOTS=DIR keeps pictures. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { runCli } from '../../../src/cli/cli.ts';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { postJson, send } from '../access/requests.ts';
import { accessFile, as, tokenOf } from '../access/secured_cluster.ts';
import {
  accessibilityFindings,
  launchBrowser,
  openPage,
  type WatchedPage,
  waitUntilLoaded,
  withoutBrowser,
} from './browser.ts';
import { hostile, hostileDashboard } from './dashboard_files.ts';

const users = { root: 'role: admin', shop: `role: editor, selectors: ['{team="shop"}']` };
const rules = `groups: [{name: carts, rules: [
  {alert: CartsFull, expr: cart_bytes > 1e12, labels: {team: shop}},
  {record: 'all:cart_bytes', expr: sum(cart_bytes)}]}]`;

/** Up to now, except for `debug_info`, which ended three minutes ago. */
function samples(minutes: number): Uint8Array<ArrayBuffer> {
  const builder = new WriteBatchBuilder();
  for (let age = minutes; age >= 0; age--) {
    const add = (name: string, instance: string, value: number, team = 'shop') =>
      builder.add(
        Labels.fromRecord({ __name__: name, job: team, team, instance }),
        Date.now() - age * 60_000,
        value,
      );
    for (const size of [1, 2]) add('cart_bytes', `web-${size}`, size * 2 ** 20 + 90_000 * Math.sin(age));
    add('cart_bytes', 'vault', 1, 'bank');
    add('conversion', 'web-1', 0.25);
    if (age === 3) for (let i = 0; i < 40; i++) add('debug_info', `pod-${i}`, 1);
  }
  return encodeRemoteWrite(builder.finish());
}

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last().click();
const see = (page: Page, text: string | RegExp) =>
  page.getByText(text).filter({ visible: true }).first().waitFor();
const panelShows = (page: Page, name: string, hasText: string) =>
  page.getByRole('region', { name, exact: true }).filter({ hasText }).waitFor();

async function picture(page: Page, name: string): Promise<void> {
  await waitUntilLoaded(page);
  if (process.env['SCREENSHOTS'])
    await page.screenshot({ path: join(process.env['SCREENSHOTS'], `${name}.png`) });
}

describe("a team's dashboards", { skip: withoutBrowser }, () => {
  let nodes: TestNodes;
  let flags: string[];
  let leader: TestNode;
  let second: TestNode;
  let third: TestNode;
  let browser: Browser;
  let editor: WatchedPage;
  let admin: WatchedPage;
  let cartsPath: string;

  const write = (minutes: number) => {
    const init = { method: 'POST', body: samples(minutes) };
    return until(
      'the samples are stored',
      async () => (await send(leader, '/api/v1/write', as('root'), init)).status === 204,
    );
  };
  const run = async (node: TestNode, ...words: string[]): Promise<string> => {
    const printed: string[] = [];
    const out = (text: string): void => void printed.push(text);
    const config = nodes.file('http.yml', `authorization: {credentials: ${tokenOf('root')}}`);
    const code = await runCli([...words, `--url=${node.url}`, `--http.config.file=${config}`], {
      out,
      error: out,
    });
    assert.equal(code, 0, printed.join(''));
    return printed.join('');
  };

  before(async () => {
    nodes = new TestNodes();
    nodes.file('prometheus.yml', `rule_files: [${nodes.file('rules.yml', rules)}]`);
    flags = [
      '--web.enable-dashboards-api',
      '--web.enable-admin-api',
      '--cluster.shards=4',
      `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
    ];
    const members = await nodes.addCluster(3, () => ({ flags, headers: as('root') }));
    await Promise.all(members.map((node) => node.restart()));
    await members[0]?.replicated(3);
    const leaderName = (await members[0]?.view())?.leader;
    leader = members.find(({ name }) => name === leaderName) as TestNode;
    [second, third] = members.filter((node) => node !== leader) as [TestNode, TestNode];
    browser = await launchBrowser();
    // Without the Content-Security-Policy, which would hide a fault.
    editor = await openPage(browser, { extraHTTPHeaders: as('shop'), bypassCSP: true });
    admin = await openPage(browser, { extraHTTPHeaders: as('root'), bypassCSP: true });
    await write(40);
  });
  afterEach(() => assert.deepEqual([...editor.errors.splice(0), ...admin.errors.splice(0)], []));
  after(async () => {
    await browser?.close();
    await nodes.close();
  });

  test('Cardinality ranks by active series', async () => {
    const { page } = editor;
    await page.goto(`${leader.url}/tsdb-status`);
    const rows = page.getByRole('region', { name: 'Top metrics' }).getByRole('row');
    await rows.last().filter({ hasText: 'debug_info040' }).waitFor();
    await picture(page, 'cardinality');
    await rows.last().getByRole('link').click();
    await see(page, /0 active series .* Another 40/);
    await see(page, 'No rule or dashboard names this metric');
  });

  test('the Query page saves its panels, also a query that has not run yet', async () => {
    const { page } = editor;
    await page.goto(`${leader.url}/query?g0.expr=cart_bytes&g1.expr=`);
    await page.getByLabel('PromQL expression').nth(1).fill('sum by (instance) (conversion)');
    await press(page, 'Save as dashboard');
    await page.getByLabel('Dashboard title').fill('Carts €');
    await page.getByLabel('Title of panel 1').pressSequentially('Cart size');
    assert.equal(await page.getByLabel('Unit of panel 1').inputValue(), 'bytes');
    await page.getByLabel('Type of panel 1').selectOption('Graph');
    await page.getByLabel('Unit of panel 2').selectOption('Percent (0 to 1)');
    assert.deepEqual(await accessibilityFindings(page), []);
    await picture(page, 'save');
    await press(page, 'Save');
    await panelShows(page, 'Cart size', 'instance="web-2"');
    await panelShows(page, 'conversion', '25%');
    await picture(page, 'saved');
    cartsPath = new URL(page.url()).pathname;
  });

  test("costly patterns and repeats end with a message in the admin's tab, and the list deletes the dashboard", async () => {
    const { page } = admin;
    const [regex, name] = ['/^(\\w+_?)+_total$/', 'prometheus_rule_group_last_evaluation_timestamp_seconds'];
    const expr = `label_replace(vector(1), "name", "${name}", "", "")`;
    const series = { type: 'stat', targets: [{ expr, legendFormat: name }] };
    const table = { type: 'table', targets: [{ expr, instant: true, format: 'table' }] };
    const filters = [{ fieldName: 'name', config: { id: 'regex', options: { value: regex.slice(1, -1) } } }];
    const costly = Object.entries({
      Rename: {
        ...series,
        transformations: [{ id: 'renameByRegex', options: { regex, renamePattern: '$1' } }],
      },
      Override: {
        ...series,
        fieldConfig: {
          overrides: [
            { matcher: { id: 'byRegexp', options: regex }, properties: [{ id: 'unit', value: 's' }] },
          ],
        },
      },
      Mapping: {
        ...table,
        fieldConfig: {
          defaults: { mappings: [{ type: 'regex', options: { pattern: regex, result: { text: 'x' } } }] },
        },
      },
      Filter: { ...table, transformations: [{ id: 'filterByValue', options: { filters } }] },
    }).map(([title, panel], at) => ({ ...panel, title, gridPos: { x: 6 * at, y: 0, w: 6, h: 5 } }));
    const many = { type: 'custom', query: [...Array(400).keys()].join(), includeAll: true, multi: true };
    const list = [
      { name: 'slow', type: 'query', query: `query_result(${expr})`, regex: regex.replace('^', '') },
      { name: 'a', ...many },
      { name: 'b', ...many },
    ];
    const repeated = [
      { type: 'row', title: '$a', repeat: 'a', gridPos: { x: 0, y: 5, w: 24, h: 1 } },
      { ...series, title: '$a $b', repeat: 'b', gridPos: { x: 0, y: 6, w: 6, h: 5 } },
    ];
    const panels = [...costly, ...repeated].map((panel, at) => ({ id: at + 1, ...panel }));
    await postJson(leader, '/api/v1/dashboards', as('shop'), {
      uid: 'costly',
      title: 'Costly',
      panels,
      templating: { list },
    });
    await page.goto(`${leader.url}/d/costly`);
    await see(page, 'Failed to list the values of $slow');
    await see(page, 'Only the first 1000 rows and panels are shown');
    for (const { title } of costly) await panelShows(page, title, 'takes too long');
    if (process.env['SCREENSHOTS'])
      await page.screenshot({ path: join(process.env['SCREENSHOTS'], 'costly.png') });
    await page.goto(`${leader.url}/dashboards`);
    const entry = page.locator('.dashboard-entry', { hasText: 'Costly' });
    await picture(page, 'deletable');
    await entry.getByRole('button', { name: 'Delete' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
    await entry.waitFor({ state: 'detached' });
    assert.deepEqual(
      admin.errors.splice(0).filter((error) => !error.includes('takes too long')),
      [],
    );
  });

  test('Cardinality lists what uses a metric', async () => {
    for (const { page } of [editor, admin]) {
      await page.goto(`${second.url}/tsdb-status?match=cart_bytes`);
      await see(page, 'Dashboard Carts € of shop');
      await see(page, 'Alert CartsFull');
      assert.equal(await page.getByText('all:cart_bytes').count(), Number(page === admin.page));
    }
    await picture(admin.page, 'metric');
  });

  test('Query activity names dashboards, and sorts', async () => {
    const { page } = admin;
    const grafana = { 'x-dashboard-uid': 'abc', 'x-dashboard-title': 'Caf%C3%A9 100%', 'x-panel-id': '7' };
    for (let i = 0; i < 30; i++) await send(third, '/api/v1/query?query=1', { ...as('shop'), ...grafana });
    await page.goto(`${second.url}/query-activity`);
    await press(page, 'Runs');
    const rows = page.getByRole('region', { name: 'Most expensive queries' }).getByRole('row');
    await rows.nth(1).filter({ hasText: 'Dashboard Café 100% (abc), panel 7' }).waitFor();
    await press(page, 'Source');
    await see(page, 'Dashboard Carts €, panel Cart size');
    await picture(page, 'activity');
  });

  test("an uploaded dashboard stays text in an admin's browser", async () => {
    const outside = `${leader.url}/outside`;
    const json = { ...hostileDashboard(outside), uid: 'upload' };
    await editor.page.goto(`${leader.url}/dashboards`);
    await editor.page
      .getByLabel('Dashboard file')
      .setInputFiles(nodes.file('upload.json', JSON.stringify(json)));
    await press(editor.page, 'Save dashboard');
    await editor.page.getByLabel('Folder').fill(hostile);
    await press(editor.page, 'Save');
    await editor.page.waitForURL('**/d/upload');
    const [download] = await Promise.all([
      editor.page.waitForEvent('download'),
      press(editor.page, 'Export'),
    ]);
    assert.deepEqual(JSON.parse(readFileSync(await download.path(), 'utf8')), json);
    await editor.page.goto('about:blank');

    const { page } = admin;
    await page.goto(`${third.url}/dashboards`);
    await page.getByRole('heading', { name: hostile }).waitFor();
    await picture(page, 'list');
    await page.locator('a[href$="/d/upload"]').click();
    await page.locator('.markdown', { hasText: 'Safe' }).nth(1).waitFor();
    assert.equal(await page.locator('main :is(script, iframe, form, img, [onerror], [onclick])').count(), 0);
    await press(page, 'Delete');
    await picture(page, 'delete');
    await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
    await see(page, 'Carts €');
    await page.getByRole('heading', { name: hostile }).waitFor({ state: 'detached' });
    assert.equal(await page.evaluate('window.hacked'), undefined);
    for (const { errors } of [editor, admin])
      assert.deepEqual(
        errors.splice(0).filter((text) => !text.includes('regular expression')),
        [],
      );
  });

  test("a pasted dashboard replaces one only when confirmed, and its links carry no admin's data", async () => {
    const { page } = editor;
    const outside = `${leader.url}/outside`;
    const json = {
      uid: 'links',
      title: 'Links',
      templating: { list: [{ name: 'team', type: 'query', query: 'label_values(team)' }] },
      links: [
        { title: 'Runbook', url: outside },
        { title: 'Logs', url: `${outside}?team=$team` },
      ],
      panels: [{ type: 'text', options: { content: `[Traces](${outside}/$team)` } }],
    };
    await postJson(leader, '/api/v1/dashboards', as('shop'), { ...json, title: 'Earlier' });
    await page.goto(`${leader.url}/dashboards`);
    await press(page, 'Paste JSON');
    await page.getByLabel("Grafana's JSON").fill('{}');
    await press(page, 'Preview');
    await see(page, 'not a Grafana dashboard');
    await picture(page, 'paste');
    await page.getByLabel("Grafana's JSON").fill(JSON.stringify(json));
    await press(page, 'Preview');
    await press(page, 'Save dashboard');
    await press(page, 'Save');
    await see(page, '"Earlier" of shop already has the UID');
    await picture(page, 'replace');
    await press(page, 'Replace');
    await page.waitForURL('**/d/links');
    assert.match(editor.errors.shift() ?? '', /412/);
    await admin.page.goto(`${second.url}/d/links`);
    for (const [one, count] of [
      [page, 3],
      [admin.page, 1],
    ] as const) {
      await see(one, 'Owned by shop');
      await see(one, 'Traces');
      assert.equal(await one.locator('a[href*=outside]').count(), count);
    }
    await admin.page.goto('about:blank');
  });

  test('an edit outlasts the leader, and does not overwrite a newer one', async () => {
    const { page } = editor;
    await write(0);
    await page.goto(second.url + cartsPath);
    await page.getByRole('link', { name: 'Edit', exact: true }).click();
    await see(page, 'Editing the dashboard Carts €');
    await picture(page, 'edit');
    const outdated = page.url();
    await leader.kill();
    await until(
      'another node leads',
      async () => ![null, leader.name].includes((await second.view()).leader),
    );
    await press(page, 'Save dashboard');
    await page.getByLabel('Title of panel 2').fill('Buyers');
    await press(page, 'Save');
    await panelShows(page, 'Buyers', '25%');

    await page.goto(outdated.replace(second.url, third.url));
    await press(page, 'Save dashboard');
    await press(page, 'Save');
    await see(page, 'changed by another request');
    await picture(page, 'conflict');
    await press(page, 'Save a copy');
    await panelShows(page, 'conversion', '25%');
    assert.match(editor.errors.shift() ?? '', /412/);
  });

  test('a node without a quorum shows them, and a backup restores them with their owner', async () => {
    const { page } = editor;
    const backups = join(nodes.directory, 'backups');
    assert.match(await run(second, 'backup', backups), /3 dashboards/);
    await page.goto('about:blank');
    await third.kill();
    // A leader knows that it is current until its lease ends.
    await until('the survivor does not lead', async () => (await second.view()).leader !== second.name);
    await page.goto(`${second.url}/d/links`);
    await see(page, 'recent changes to saved dashboards may be missing');
    await see(page, 'Traces');
    await picture(page, 'no-quorum');
    await page.goto('about:blank');
    await second.kill();

    const fresh = await nodes.start({ name: 'fresh', flags, headers: as('root') });
    await fresh.ready();
    assert.match(await run(fresh, 'restore', backups), /Restored 3 dashboards/);
    await page.setViewportSize({ width: 390, height: 800 });
    await page.goto(fresh.url + cartsPath);
    await panelShows(page, 'Buyers', '25%');
    await see(page, 'Owned by shop');
    await page.getByRole('link', { name: 'Edit', exact: true }).waitFor();
    await picture(page, 'restored');
  });
});
