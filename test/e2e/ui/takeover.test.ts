import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { skipWithoutPeers, startReal } from '../../compatibility/peers/programs.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { accessibilityFindings, launchBrowser, openPage, withoutBrowser } from './browser.ts';

test('the card of a takeover names the next steps, and at the end what was imported', {
  skip: withoutBrowser || skipWithoutPeers,
}, async (context) => {
  const nodes = new TestNodes(context);
  const [port = 0] = await freePorts(1);
  const config = nodes.file(
    'prometheus.yml',
    `global: {scrape_interval: 1s}\nscrape_configs: [{job_name: old, static_configs: [{targets: ['127.0.0.1:${port}']}]}]`,
  );
  const prometheus = await startReal(context, 'prometheus', port, [
    `--config.file=${config}`,
    `--storage.tsdb.path=${nodes.directory}/old`,
  ]);
  const node = await nodes.start({ name: 'n', flags: [`--take-over=${prometheus.url}`] });
  await node.waitFor('the takeover', async () => (await node.view()).takeover?.phase === 'following');
  const browser = await launchBrowser();
  context.after(() => browser.close());
  const { page } = await openPage(browser);
  await page.goto(`${node.url}/cluster`);
  const card = page.locator('section', { hasText: 'Takeover from Prometheus' });
  await card.getByRole('listitem').first().waitFor();
  assert.match(
    (await card.getByRole('listitem').allInnerTexts()).join('\n'),
    /^Remove the alerting section.*Point Grafana.*Stop Prometheus\.$/s,
  );
  assert.deepEqual(await accessibilityFindings(page), []);

  const stoppedMs = Date.now();
  await prometheus.kill();
  const summary = await card.getByText(`The samples of ${prometheus.url} are imported up to`).innerText();
  const importedMs = Date.parse(/imported up to (\S+Z)/.exec(summary)?.[1] ?? '');
  assert.ok(importedMs <= Date.now() && importedMs > stoppedMs - 300_000, summary);
  await card.getByText('remove --take-over').waitFor();
});
