/** `node test/e2e/ui/dashboard_picture.ts` retakes docs/images/dashboard.png: what `npm start` shows after five minutes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePortRange } from '../../../src/lib/base/testing/ports.ts';
import { Child } from '../../harness/child.ts';
import { launchBrowser, openPage } from './browser.ts';

const path = (relative: string) => fileURLToPath(new URL(`../../../${relative}`, import.meta.url));
const port = await freePortRange();
const directory = mkdtempSync(join(tmpdir(), 'torchring-picture-'));
const words = [path('bin/torchring'), 'local', `--base-port=${port}`, `--data=${directory}/data`];
const local = new Child('local', words, join(directory, 'local.log'));
local.start();
try {
  await sleep(345_000);
  await using browser = await launchBrowser();
  const viewport = { width: 1360, height: 790 };
  const { page } = await openPage(browser, { viewport, deviceScaleFactor: 1.5, colorScheme: 'dark' });
  await page.goto(`http://localhost:${port}/?refresh=`);
  await page.getByRole('button', { name: 'Hide' }).click();
  await page.locator('canvas').nth(4).waitFor();
  await page.locator('body:not(:has([aria-busy=true]))').waitFor();
  await page.screenshot({ path: path('docs/images/dashboard.png') });
} finally {
  await local.stop();
  rmSync(directory, { recursive: true, force: true });
}
