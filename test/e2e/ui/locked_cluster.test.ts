import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestNodes } from '../../harness/nodes.ts';
import { launchBrowser, openPage, withoutBrowser } from './browser.ts';

test('without a login or the admin API, a dialog shows the command that changes the cluster', {
  skip: withoutBrowser,
}, async (context) => {
  const node = await new TestNodes(context).start({ name: 'a' });
  await node.ready();
  const browser = await launchBrowser();
  context.after(() => browser.close());
  const { page } = await openPage(browser);
  await page.goto(`${node.url}/cluster`);
  await page.getByRole('button', { name: 'Drain' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('torchring cluster drain a').waitFor();
  assert.equal(await dialog.getByRole('button', { name: 'Drain' }).isDisabled(), true);
});
