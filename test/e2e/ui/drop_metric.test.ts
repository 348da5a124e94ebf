import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { send, writeMetric } from '../access/requests.ts';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from './browser.ts';

test('the lines on the Cardinality page drop exactly the selected series, scraped or written', {
  skip: withoutBrowser,
}, async (context) => {
  const target = createServer((_, response) =>
    response.setHeader('content-type', 'text/plain; version=0.0.4').end('{"cart.size"} 1\ncart_size 1\n'),
  ).listen(0, '127.0.0.1');
  context.after(() => target.close().closeAllConnections());
  await once(target, 'listening');
  const instance = `127.0.0.1:${(target.address() as AddressInfo).port}`;
  const config = `scrape_configs:\n- job_name: app\n  scrape_interval: 1s\n  static_configs: [{targets: ['${instance}']}]\n`;
  const nodes = new TestNodes(context);
  nodes.file('prometheus.yml', config);
  const node = await nodes.start({
    name: 'n',
    flags: ['--web.enable-lifecycle', `--policy.file=${nodes.file('policy.yml', '{}')}`],
  });
  await node.ready();
  const namesOf = async (of: string): Promise<string> => {
    const { text } = await send(node, `/api/v1/query?query={__name__=~"cart.*",instance="${of}"}`, {});
    return (text.match(/cart.size/g) ?? []).sort().join();
  };
  await until('both are scraped', async () => (await namesOf(instance)) === 'cart.size,cart_size');

  const browser = await launchBrowser();
  context.after(() => browser.close());
  const { page, errors } = await openPage(browser);
  await page.goto(`${node.url}/tsdb-status?match=cart.size{job="app"}`);
  const lines = async (hasText: string) => (await page.locator('pre', { hasText }).textContent()) ?? '';
  nodes.file('prometheus.yml', config + (await lines('metric_relabel_configs')).replace(/^/gm, '  '));
  nodes.file('policy.yml', await lines('write_relabel_configs'));
  assert.deepEqual([...(await accessibilityFindings(page)), ...errors], []);
  assert.ok((await node.post('/-/reload')).ok);

  await until('the scraped one is dropped', async () => (await namesOf(instance)) === 'cart_size');
  let count = 0;
  await until('the written one is dropped', async () => {
    count++;
    for (const name of ['cart.size', 'cart_size']) await writeMetric(node, {}, name, count);
    return (await namesOf(String(count - 1))) === 'cart_size';
  });
});
