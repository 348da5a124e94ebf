/** The UI offers each user what their role allows, and names who did what. */
import assert from 'node:assert/strict';
import { after, before, describe, type TestContext, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { TestNodes } from '../../harness/nodes.ts';
import { postJson, send, silence, silences } from '../access/requests.ts';
import { accessFile, as } from '../access/secured_cluster.ts';
import { launchBrowser, openPage, waitUntilLoaded, withoutBrowser } from './browser.ts';

const users = {
  root: 'role: admin',
  viewer: `role: viewer, selectors: ['{team="shop"}']`,
  dana: `role: editor, selectors: ['{team="shop"}']`,
};
const alert = (name: string) => ({ alert: name, expr: 'vector(1)', labels: { team: 'shop' } });
const see = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor();

async function startNode(context: TestContext, hasAlertmanager: boolean) {
  const nodes = new TestNodes(context);
  const routes = nodes.file('am.yml', 'route: {receiver: none}\nreceivers: [{name: none}]');
  const flags = [
    `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
    '--web.enable-rules-api',
    '--web.enable-dashboards-api',
    ...(hasAlertmanager ? [`--alertmanager.config.file=${routes}`] : []),
  ];
  const node = await nodes.start({ name: 'n', flags, headers: as('root') });
  await node.ready();
  const save = async (...names: string[]) => {
    const group = { name: 'g', rules: names.map(alert) };
    assert.equal((await postJson(node, '/prometheus/config/v1/rules/n', as('dana'), group)).status, 202);
  };
  await save('Full');
  return { node, save };
}

describe('roles in the UI', { skip: withoutBrowser }, () => {
  let browser: Browser;
  const pageOf = (user: string) => openPage(browser, { extraHTTPHeaders: as(user) });
  before(async () => {
    browser = await launchBrowser();
  });
  after(() => browser?.close());

  test("without the built-in Alertmanager, a team's viewer gets no failure and no forbidden action", async (context) => {
    const { node } = await startNode(context, false);
    const { page, errors } = await pageOf('viewer');
    const pages = {
      alerts: 'Full',
      silences: 'The built-in Alertmanager is not configured',
      notifications: 'The built-in Alertmanager is not configured',
      routing: 'The built-in Alertmanager is not configured',
      'alert?alertname=Full': 'Alert',
      rules: 'Full',
      slos: 'No objectives yet',
      'query?g0.expr=vector(111)': '1 series',
      'explore?metric=ALERTS': 'Open in Query',
      'd/torchring-cluster': 'Export',
    };
    const offered: string[] = [];
    for (const [path, text] of Object.entries(pages)) {
      await page.goto(`${node.url}/${path}`);
      await see(page, text);
      await waitUntilLoaded(page);
      const actions = (await page.locator('main').ariaSnapshot()).matchAll(
        /(?:button|link) "((?:Create|Edit|New|Save|Delete|Silence|Acknowledge)\b.*?)"/g,
      );
      offered.push(...new Set(Array.from(actions, ([, name]) => `${path}: ${name}`)));
    }
    assert.deepEqual([offered, errors], [[], []]);
    await page.close();
  });

  test("a silence names its author, the audit log its matchers and the saved rule, and a viewer's link opens no form", async (context) => {
    const { node, save } = await startNode(context, true);
    await save('Full', 'Slow');
    const posted = await postJson(node, silences, as('dana'), silence({ team: 'shop', alertname: 'Full' }));
    const id: string = JSON.parse(posted.text).silenceID;
    let { page } = await pageOf('viewer');
    await page.goto(`${node.url}/alerts?filter=Full`);
    await page.getByRole('link', { name: 'Open', exact: true }).click();
    await see(page, /^Silenced by dana$/);
    await page.goto(`${node.url}/silences?new={team="shop"}`);
    await see(page, 'This needs the role responder');
    assert.equal(await page.getByRole('button', { name: 'Create silence' }).count(), 0);
    await page.close();

    await send(node, `${silences.slice(0, -1)}/${id}`, as('dana'), { method: 'DELETE' });
    await postJson(node, silences, as('dana'), silence({ team: 'bank' }));
    ({ page } = await pageOf('root'));
    await page.goto(`${node.url}/audit`);
    for (const action of ['set', 'expire'])
      await see(page, `${action} silence ${id} {team="shop", alertname="Full"}`);
    await page.getByRole('row', { name: 'set silence {team="bank"} denied' }).waitFor();
    await see(page, /group=g saved=Slow$/);
    await page.close();
  });
});
