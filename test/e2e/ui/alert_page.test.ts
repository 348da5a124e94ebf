/** From a new SLO and receiver to a page, its cause and its post-mortem. With SCREENSHOTS=DIR, each step leaves a picture there. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, afterEach, before, describe, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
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
import { shopHistory } from './shop_history.ts';

const users = {
  root: 'role: admin',
  shop: `role: editor, selectors: ['{team="shop"}']`,
  bank: `role: editor, selectors: ['{team="bank"}']`,
};
const rules = [
  {
    alert: 'Queue',
    expr: 'queue > 10',
    for: '3s',
    annotations: {
      summary: '{{ $value }} orders wait',
      runbook_url: 'https://wiki.example/{{ $labels.team }}',
    },
  },
  { alert: 'Robbery', expr: 'vault_gold_bars < 100' },
];
const phone = { viewport: { width: 375, height: 667 }, isMobile: true, hasTouch: true };

describe("an alert's page", { skip: withoutBrowser }, () => {
  let nodes: TestNodes;
  let [first, second] = [] as unknown as [TestNode, TestNode];
  let browser: Browser;
  let page: Page;
  let errors: string[] = [];
  const messages: { title: string; title_link: string; text: string }[] = [];
  const slack = createServer(async (request, response) => {
    messages.push(...((await json(request)) as { attachments: [] }).attachments);
    response.end('ok');
  });

  const see = (text: string | RegExp) => page.getByText(text).filter({ visible: true }).first().waitFor();
  const button = (name: string) => page.getByRole('button', { name, exact: true }).last();
  const fill = async (values: Record<string, string>) => {
    for (const [label, value] of Object.entries(values))
      await page
        .getByRole('dialog')
        .getByLabel(RegExp(`^${label}`))
        .fill(value);
  };
  const confirm = async (name: string) => {
    await button(name).click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  };
  const message = (title: RegExp) =>
    until(`Slack gets ${title}`, () => messages.find((one) => title.test(one.title)));
  const events = () => page.locator('.alert-event p').allTextContents();
  const write = (body: Uint8Array<ArrayBuffer>) =>
    first.waitFor(
      'the write',
      async () => (await send(first, '/api/v1/write', as('root'), { method: 'POST', body })).status === 204,
    );
  function setQueue(value: number): Promise<void> {
    const builder = new WriteBatchBuilder();
    builder.add(
      Labels.fromRecord({ __name__: 'queue', job: 'shop', team: 'shop', path: '/a "b" & ü.*' }),
      Date.now(),
      value,
    );
    return write(encodeRemoteWrite(builder.finish()));
  }
  async function visit(user: string, url: string, device = {}): Promise<void> {
    assert.deepEqual(errors, []);
    await page?.close();
    ({ page, errors } = await openPage(browser, {
      ...device,
      extraHTTPHeaders: as(user),
      permissions: ['clipboard-read', 'clipboard-write'],
    }));
    await page.goto(url);
  }
  async function settle(name: string, fullPage = true): Promise<void> {
    await waitUntilLoaded(page);
    if (process.env['SCREENSHOTS'])
      await page.screenshot({ path: join(process.env['SCREENSHOTS'], `${name}.png`), fullPage });
    assert.equal(
      await page.evaluate('document.documentElement.scrollWidth'),
      page.viewportSize()?.width,
      name,
    );
    assert.deepEqual(await accessibilityFindings(page), []);
  }

  before(async () => {
    await once(slack.listen(0, '127.0.0.1'), 'listening');
    nodes = new TestNodes();
    nodes.file(
      'prometheus.yml',
      'global: {evaluation_interval: 5s, external_labels: {region: eu}}\nrule_files: [rules.yml]\nstorage: {tsdb: {out_of_order_time_window: 10d}}',
    );
    nodes.file('rules.yml', JSON.stringify({ groups: [{ name: 'all', interval: '1s', rules }] }));
    const main =
      '{route: {receiver: none, group_by: [alertname], group_wait: 0s, group_interval: 5s}, receivers: [{name: none}]}';
    const flags = [
      `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
      `--alertmanager.config.file=${nodes.file('am.yml', main)}`,
      '--alertmanager.teams.enable',
      '--alertmanager.teams.allowed-host=127.0.0.1',
      '--web.enable-rules-api',
      '--web.enable-pushgateway',
      '--cluster.shards=4',
    ];
    [first, second] = (await nodes.addCluster(2, () => ({ flags, headers: as('root') }))) as [
      TestNode,
      TestNode,
    ];
    await Promise.all([first.restart(), second.restart()]);
    await first.replicated(2);
    browser = await launchBrowser();
  });
  afterEach(() => assert.deepEqual(errors.splice(0), []));
  after(async () => {
    await browser?.close();
    await nodes?.close();
    slack.close();
  });

  test('the first page leads an admin to a receiver', async () => {
    await visit('root', first.url);
    await see('Monitor your app');
    await see('Alerts notify nobody yet');
    await settle('first-steps');
    await page.getByRole('link', { name: 'Add receiver' }).click();
    await button('Add receiver').click();
    await page.getByText('Slack', { exact: true }).click();
    await fill({ Name: 'chat', 'Webhook URL': `http://127.0.0.1:${(slack.address() as AddressInfo).port}/` });
    await button('Send test').click();
    const { title_link } = await message(/TorchringTest/);
    await confirm('Save');
    await page.goto(title_link);
    await see('This was a test notification');
    await write(shopHistory(Date.now()));
    await page.goto(first.url, { waitUntil: 'networkidle' });
    assert.equal(await page.getByText('First steps').count(), 0);
  });

  test('a team previews and saves objectives, which are listed worst first', async () => {
    await visit('shop', `${first.url}/slos`);
    const common = {
      Service: 'shop',
      'All requests': 'shop_requests_total',
      Runbook: 'https://wiki.example/shop',
    };
    await button('New objective').click();
    await fill({ ...common, 'Failed requests': 'typo_total{' });
    await button('Preview').click();
    await see(/Failed requests: /);
    assert.match(errors.shift() ?? '', /400/);
    await fill({ 'Failed requests': 'typo_total' });
    await button('Preview').click();
    await see('typo_total, which does not exist');
    await confirm('Save objective');
    await button('New objective').click();
    await fill({ ...common, Name: 'checkout', 'Failed requests': 'shop_requests_total{code="500"}' });
    await button('Preview').click();
    await see(/98\.9\d*% succeeded/);
    await settle('slo-form');
    await confirm('Save objective');
    await see(/overspent.*shop checkout.*100% left.*shop availability.*typo_total, which does not exist/);
    await see('99.9% over 15 days');
    assert.equal(await page.getByText('older events are not counted').count(), 0);
    await settle('slos');
    await button('Delete').click();
    await page.getByRole('dialog').waitFor();
    await confirm('Delete');
    await page.getByText('shop availability').waitFor({ state: 'detached' });
  });

  test("an SLO's page fits a phone, and has the cause through the recording rules", async () => {
    const { title_link, text } = await message(/FIRING.*ShopCheckoutBudgetBurn/);
    assert.match(text, /^shop is using up .*Open alert.*wiki.example\/shop\|Runbook/);
    await visit('shop', title_link, phone);
    await see(/Error budget: \d+% overspent/);
    await settle('phone-top', false);
    for (const one of [
      button('Acknowledge'),
      button('Silence'),
      page.getByRole('link', { name: 'Runbook' }),
      page.locator('.rule-graph canvas'),
    ]) {
      const { y, height } = (await one.boundingBox()) ?? assert.fail();
      assert.ok(height >= 40 && y + height <= 600, `${one}: ${y}, ${height}`);
    }
    await page
      .getByRole('region', { name: '1. shop_requests_total' })
      .getByText('instance=web-4')
      .scrollIntoViewIfNeeded();
    await settle('phone');
    assert.doesNotMatch(String(await page.locator('main').textContent()), /vault|Robbery/);
    await visit('root', title_link);
    await see('Robbery');
    await page.getByRole('link', { name: 'SLOs' }).nth(1).waitFor();
    await settle('desktop');
    await button('shop_requests_total').click();
    await page.waitForURL(/explore\?.*filter=job.*metric=shop_requests_total/);
    await visit('bank', title_link);
    await see('No record of this alert');
  });

  test('the timeline outlasts the alert, at another node, and stays apart from the next firing', async () => {
    await setQueue(42);
    const { title_link } = await message(/FIRING.*Queue/);
    await visit('shop', title_link);
    await button('Acknowledge').click();
    await page.locator('[role=dialog] :focus').waitFor();
    await page.keyboard.press('Escape');
    await page.locator('main button:focus', { hasText: 'Acknowledge' }).waitFor();
    for (const [user, action, Note] of [
      ['shop', 'Acknowledge', 'Looking'],
      ['root', 'Take over', 'Mine | <b>'],
      ['root', 'Add note', 'Rolled back'],
    ] as const) {
      await visit(user, title_link, phone);
      await button(action).tap();
      await fill({ Note });
      await confirm(action);
      await page.locator('main header').getByText(Note).waitFor();
    }
    await settle('acknowledged', false);
    await setQueue(1);
    await see('of the resolution');
    await see('Resolved after');
    const timeline = await events();
    assert.deepEqual(
      timeline.map((text) => text.replace(/after \w+/, 'after')),
      [
        'Pending',
        'Firing',
        'Notified cluster:all/chat (slack)',
        'shop acknowledged: Looking',
        'root took over from shop: Mine | <b>',
        'root added a note: Rolled back',
        'Resolved after',
        'Notified cluster:all/chat (slack) of the resolution',
      ],
    );
    for (const [user, path] of [
      ['root', '/graph?g0.expr=queue+>+10&g0.tab=1'],
      ['shop', '/#/alerts?receiver=none'],
    ] as const) {
      await visit(user, second.url + path, phone);
      await page.getByRole('link', { name: /ended Queue/ }).tap();
      await see('Rolled back');
      await see('of the resolution');
      assert.deepEqual(await events(), timeline);
    }
    await page.goto(
      `${first.url}/alerts?${new URLSearchParams({ alert: '{alertname="Queue", team="shop"}' })}`,
    );
    await page.waitForURL(/at=\d+/);
    await see('Rolled back');

    messages.length = 0;
    await setQueue(77);
    const next = await message(/FIRING.*Queue/);
    const sender = new URL(title_link).origin;
    await visit('shop', title_link.replace(sender, sender === first.url ? second.url : first.url));
    await see('This alert is active again');
    await see('42 orders wait');
    await settle('resolved');
    assert.deepEqual(await events(), timeline);
    assert.equal(
      await page.getByRole('link', { name: 'Runbook' }).getAttribute('href'),
      'https://wiki.example/shop',
    );
    await button('Copy as Markdown').click();
    assert.match(
      await page.evaluate<string>('navigator.clipboard.readText()'),
      /^## Queue: 42 orders wait.*Mine \\\| \\<b\\> \|\n/s,
    );
    await page.goto(next.title_link);
    await see('Notified cluster');
    assert.deepEqual(await events(), timeline.slice(0, 3));
  });

  test('a firing of last week has its exact times across a restart, and says what has expired', async () => {
    const [builder, start] = [new WriteBatchBuilder(), Math.floor(Date.now() / 1000) - 7 * 86_400];
    for (let minute = 0; minute <= 95; minute++) {
      const add = (labels: object, value: number) =>
        builder.add(
          Labels.fromRecord({ alertname: 'Old', ...labels }),
          1000 * (start + 60 * minute) + 300,
          value,
        );
      add({ __name__: 'ALERTS_FOR_STATE' }, minute < 50 ? start : start + 77);
      if (minute <= 5 || minute >= 10)
        add({ __name__: 'ALERTS', alertstate: minute < 10 ? 'pending' : 'firing' }, 1);
    }
    await write(encodeRemoteWrite(builder.finish()));
    await visit('root', `${second.url}/alert?at=${start + 600}&l.alertname=Old`);
    await see('older than 5d (--data.retention) have expired');
    // Without staleness markers, each state ends five minutes after its last sample.
    const times = [0, 600, 6000].map((offset) =>
      new Date(1000 * (start + offset)).toISOString().slice(11, 19),
    );
    assert.deepEqual(await page.locator('.alert-event time').allTextContents(), times);
  });

  test('a past outage of a young target keeps its cause, and each firing that began with it', async () => {
    const [builder, start] = [new WriteBatchBuilder(), Math.floor(Date.now() / 1000) - 86_400];
    for (let offset = -80; offset <= 400; offset += 5) {
      const add = (labels: object, value: number) =>
        builder.add(Labels.fromRecord({ job: 'young', ...labels }), 1000 * (start + offset), value);
      add({ __name__: 'up', instance: 'a' }, Number(offset < 0));
      for (const [alertname, began] of [
        ['Down', 0],
        ['Twice', offset < 200 ? -50 : 200],
      ] as const) {
        if (offset < began) continue;
        add({ __name__: 'ALERTS_FOR_STATE', alertname }, start + began);
        add({ __name__: 'ALERTS', alertname, alertstate: 'firing' }, 1);
      }
    }
    await write(encodeRemoteWrite(builder.finish()));
    await visit('root', `${second.url}/alert?at=${start}&l.alertname=Down&l.job=young`);
    await see(/Twice.*50s before it.*Twice.*3m20s after it/);
    await see("around the alert's start");
    assert.match(String(await page.getByLabel('Likely causes').textContent()), /upValue fell from 1 to 0/);
  });

  test('the menu has the Pushgateway once it is in use', async () => {
    const entry = page.getByRole('link', { name: 'Pushgateway' });
    assert.equal(await entry.count(), 0);
    await send(first, '/pushgateway/metrics/job/batch', as('root'), { method: 'POST', body: 'done 1\n' });
    await until('the entry appears', async () => {
      await page.reload({ waitUntil: 'networkidle' });
      return entry.isVisible();
    });
  });
});
