import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { send, stalledQuery, stallingConfig, writeMetric } from '../access/requests.ts';
import { accessFile, as, users } from '../access/secured_cluster.ts';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from './browser.ts';

const policy = `tenants: {label: tenant}
series_limits: [{match: '{tenant=~".+"}', per: [tenant], max_series: 100}]`;

test('the Usage page shows a tenant its own use, and lets an admin cancel a query', {
  skip: withoutBrowser,
}, async (context) => {
  const nodes = new TestNodes(context);
  const flags = [
    `--config.file=${nodes.file('stalling.yml', await stallingConfig(context))}`,
    `--policy.file=${nodes.file('policy.yml', policy)}`,
    `--web.access.file=${nodes.file('access.yml', accessFile(users))}`,
  ];
  const node = await nodes.start({ name: 'n0', flags, headers: as('root') });
  for (const [tenant, count] of [
    ['eu', 85],
    ['us', 20],
  ] as const) {
    const headers = { ...as('sender'), 'x-scope-orgid': tenant };
    await until(
      'the series are stored',
      async () => (await writeMetric(node, headers, `${tenant}_orders`, count)).status === 204,
    );
  }
  const browser = await launchBrowser();
  context.after(() => browser.close());
  const query = send(node, stalledQuery, as('eu-reader'));
  const open = async (user: string) => {
    const { page, errors } = await openPage(browser, { extraHTTPHeaders: as(user) });
    await page.goto(`${node.url}/usage`);
    await page.getByRole('row', { name: /eu_orders \(85\).*85%/ }).waitFor();
    await page.getByText('orders{job="archive"}').waitFor();
    return { page, errors, text: (await page.locator('main').textContent()) ?? '' };
  };
  const tenant = await open('eu-reader');
  assert.match(tenant.text, /sender as tenant eu.*max_series: 100/s);
  assert.doesNotMatch(tenant.text, /us_orders|tenant us|Cancel query/);

  const { page, errors, text } = await open('root');
  assert.match(text, /20%.*sender as tenant us/s);
  assert.deepEqual(await accessibilityFindings(page), []);
  await page.getByRole('button', { name: 'Cancel query' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel query' }).click();
  assert.match((await query).text, /canceled by an admin/);
  await page.getByText('No query is running.').waitFor();
  await page.getByRole('row', { name: /eu_orders.*85 \(85%\)/ }).waitFor();

  await page.goto(`${node.url}/tsdb-status`);
  await page.getByRole('button', { name: 'Estimate disk use' }).click();
  for (const label of ['metric', 'job', 'tenant'])
    await page.getByText(`Disk use by ${label}`, { exact: true }).waitFor();
  assert.deepEqual([...tenant.errors, ...errors], []);
});
