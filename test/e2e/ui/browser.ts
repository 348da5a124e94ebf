/** Chromium for the UI's tests, benchmark and screenshots. */

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import axe from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { waitMs } from '../../../src/lib/base/testing/until.ts';

const executablePath = ['chromium', 'chromium-browser', 'google-chrome']
  .flatMap((name) => (process.env['PATH'] ?? '').split(delimiter).map((folder) => join(folder, name)))
  .find((path) => existsSync(path));

/** The reason to skip browser tests, or false. */
export const withoutBrowser: string | false = executablePath === undefined && 'chromium is not on PATH';

export function launchBrowser(moreArgs: readonly string[] = []): Promise<Browser> {
  if (executablePath === undefined) throw new Error('chromium is not on PATH');
  if (!existsSync(new URL('../../../dist/ui/index.html', import.meta.url)))
    throw new Error('the web UI is not built: run "npm run build:ui"');
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--no-first-run',
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
    ...moreArgs,
  ];
  return chromium.launch({ executablePath, args });
}

export interface WatchedPage {
  readonly page: Page;
  /** Console errors, which include failed requests and Content-Security-Policy violations, and uncaught exceptions. */
  readonly errors: string[];
}

export async function openPage(browser: Browser, options: BrowserContextOptions = {}): Promise<WatchedPage> {
  const page = await browser.newPage({
    viewport: { width: 1360, height: 860 },
    reducedMotion: 'reduce',
    timezoneId: 'UTC',
    locale: 'en-US',
    ...options,
  });
  page.setDefaultTimeout(waitMs);
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(String(error.stack)));
  page.on('console', (message) => {
    if (message.type() === 'error') errors.push(`${message.text()} ${message.location().url}`);
  });
  return { page, errors };
}

export async function waitUntilLoaded(page: Page): Promise<void> {
  await page.locator('body:has(h1):not(:has([aria-label=Loading]))').waitFor();
  await page.evaluate(
    'Promise.allSettled(document.getAnimations().map((animation) => animation.finished)).then(() => {})',
  );
}

/** Serious and critical findings of axe. */
export async function accessibilityFindings(page: Page, rules?: readonly string[]): Promise<string[]> {
  await waitUntilLoaded(page);
  if (await page.evaluate('window.axe === undefined')) await page.evaluate(axe.source);
  const violations = await page.evaluate<axe.Result[]>(
    `axe.run(${JSON.stringify({ resultTypes: ['violations'], preload: false, runOnly: rules })}).then((results) => results.violations)`,
  );
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .map(({ id, nodes }) => `${page.url()} ${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`);
}
