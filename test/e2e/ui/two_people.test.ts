/** Two people work on the same alert or silence, each at another node. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { Browser, Page } from 'playwright-core';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { launchBrowser, openPage, withoutBrowser } from './browser.ts';

interface Silence {
  readonly id: string;
  readonly status: { readonly state: string };
  readonly endsAt: string;
  readonly createdBy: string;
  readonly comment: string;
}

const api = (node: TestNode, path: string): string => `${node.url}/alertmanager/api/v2/${path}`;
const post = (node: TestNode, path: string, body: object): Promise<Response> =>
  fetch(api(node, path), {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });
async function get<T>(node: TestNode, path: string): Promise<T> {
  return (await (await fetch(api(node, path))).json()) as T;
}
const activeSilences = async (node: TestNode, alertname: string): Promise<Silence[]> =>
  (await get<Silence[]>(node, `silences?filter=alertname="${alertname}"`)).filter(
    ({ status }) => status.state === 'active',
  );
const silenceOf = (alertname: string, hours: number) => ({
  matchers: [{ name: 'alertname', value: alertname, isRegex: false }],
  startsAt: new Date().toISOString(),
  endsAt: new Date(Date.now() + hours * 3_600_000).toISOString(),
  createdBy: 'ann',
  comment: 'Planned',
});
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last().click();

describe('two people', { skip: withoutBrowser }, () => {
  let nodes: TestNodes;
  let [first, second] = [] as unknown as [TestNode, TestNode];
  let browser: Browser;

  async function fire(alertname: string): Promise<{ fingerprint: string; startsAt: string }> {
    await until(
      'the post of an alert',
      async () => (await post(first, 'alerts', [{ labels: { alertname } }])).ok,
    );
    const [alert] = await get<{ fingerprint: string; startsAt: string }[]>(
      first,
      `alerts?filter=alertname="${alertname}"`,
    );
    return alert ?? assert.fail();
  }

  before(async () => {
    nodes = new TestNodes();
    nodes.file('prometheus.yml', '{}');
    const routes = nodes.file('am.yml', '{route: {receiver: none}, receivers: [{name: none}]}');
    const flags = [`--alertmanager.config.file=${routes}`, '--cluster.shards=4'];
    [first, second] = (await nodes.addCluster(2, () => ({ flags }))) as [TestNode, TestNode];
    await Promise.all([first.restart(), second.restart()]);
    await first.replicated(2);
    browser = await launchBrowser();
  });
  after(async () => {
    await browser?.close();
    await nodes?.close();
  });

  test('the second to acknowledge an alert is told who was first', async () => {
    await fire('Oven');
    const pages: Page[] = [];
    for (const [node, name] of [
      [first, 'ann'],
      [second, 'bob'],
    ] as const) {
      const { page } = await openPage(browser);
      await page.goto(`${node.url}/alert?l.alertname=Oven`);
      await press(page, 'Acknowledge');
      await page.getByLabel('Your name').fill(name);
      pages.push(page);
    }
    const [ann, bob] = pages as [Page, Page];
    await ann.getByRole('dialog').getByRole('button', { name: 'Acknowledge' }).dblclick();
    await ann.getByRole('dialog').waitFor({ state: 'detached' });
    await bob.getByRole('dialog').getByRole('button', { name: 'Acknowledge' }).click();
    await bob.getByText('this alert is already acknowledged by ann').waitFor();
    const active = await activeSilences(second, 'Oven');
    assert.deepEqual(
      active.map(({ createdBy }) => createdBy),
      ['ann'],
    );
    await Promise.all(pages.map((page) => page.close()));
  });

  test('of many acknowledgements at once one is taken, and expiring it ends the muting', async () => {
    const { fingerprint, startsAt } = await fire('Mixer');
    const responses = await Promise.all(
      [first, second, first, second, first, second].map((node, at) =>
        post(node, 'silences', {
          ...silenceOf('Mixer', 1),
          createdBy: `person ${at}`,
          acknowledges: { fingerprint, startsAt },
        }),
      ),
    );
    assert.deepEqual(responses.map(({ status }) => status).sort(), [200, 409, 409, 409, 409, 409]);
    const [taken] = await activeSilences(second, 'Mixer');
    assert.ok((await fetch(api(second, `silence/${taken?.id}`), { method: 'DELETE' })).ok);
    assert.deepEqual(await activeSilences(first, 'Mixer'), []);
  });

  test("a comment does not undo a colleague's extension of the silence", async () => {
    assert.ok((await post(first, 'silences', silenceOf('Fridge', 1))).ok);
    const [silence = assert.fail()] = await activeSilences(first, 'Fridge');
    const { page } = await openPage(browser);
    await page.goto(`${first.url}/silences?edit=${silence.id}`);
    await page.getByLabel('Comment').fill('New compressor');
    // As amtool does, this sends back what it has read, without a condition.
    const endsAt = '2099-01-01T00:00:00.000Z';
    assert.ok((await post(second, 'silences', { ...silence, endsAt })).ok);
    const stored = async () =>
      (await activeSilences(second, 'Fridge')).map((one) => [one.id, one.endsAt, one.comment]);
    await press(page, 'Save silence');
    await page.getByText('Someone else has changed this silence').waitFor();
    assert.deepEqual(await stored(), [[silence.id, endsAt, 'Planned']]);
    await press(page, 'Load their changes');
    await press(page, 'Save silence');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    assert.deepEqual(await stored(), [[silence.id, endsAt, 'New compressor']]);
  });
});
