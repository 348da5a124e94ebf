/** What the web UI shows of a spread job and of refused series. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { startNode, testDirectory } from '../../harness/nodes.ts';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from './browser.ts';

test('a spread job is listed, and the offered rule ends a refusal', {
  skip: withoutBrowser,
}, async (context) => {
  let series = 0;
  const server = createServer((_, response) => {
    const lines = Array.from({ length: series }, (_, i) => `requests_total{request_id="${i}"} 1\n`);
    response.setHeader('content-type', 'text/plain').end(lines.join(''));
  }).listen(0, '127.0.0.1');
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const directory = testDirectory(context);
  const [config, policy] = [join(directory, 'prometheus.yml'), join(directory, 'policy.yml')];
  const job = `scrape_configs:
  - job_name: shop
    scrape_interval: 1s
    placement_labels: [path]
    static_configs: [{targets: ['127.0.0.1:${(server.address() as AddressInfo).port}']}]
`;
  writeFileSync(config, job);
  writeFileSync(policy, `series_limits: [{match: '{job="shop"}', max_series: 50}]`);
  const node = await startNode(context, [
    `--config.file=${config}`,
    `--policy.file=${policy}`,
    '--web.enable-lifecycle',
  ]);
  const browser = await launchBrowser();
  context.after(() => browser.close());
  const { page, errors } = await openPage(browser);

  await page.goto(`${node.url}/cluster`);
  await page
    .locator('section', { hasText: 'Spread jobs' })
    .getByRole('row', { name: 'shop path In force' })
    .waitFor();

  const isRefused = async () => (await (await node.get('/api/v1/targets')).text()).includes('series refused');
  series = 200;
  await node.waitFor('refuses series', isRefused);
  await page.goto(`${node.url}/targets`);
  const rule = (await page.getByText(/^metric_relabel_configs:/).textContent()) ?? '';
  assert.deepEqual(await accessibilityFindings(page), []);
  writeFileSync(config, job + rule.replace(/^/gm, '    '));
  assert.ok((await fetch(`${node.url}/-/reload`, { method: 'POST' })).ok);
  await node.waitFor('refuses nothing', async () => !(await isRefused()));
  assert.deepEqual(errors, []);
});
