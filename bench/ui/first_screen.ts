/**
 * How long the public Node Exporter Full dashboard takes to draw its first screen from three nodes, in a browser with an empty
 * cache. TORCHRING_BENCH_DASHBOARD names its JSON file. The data is 24 hours, extrapolated from one scrape of this machine.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Browser } from 'playwright-core';
import { freePorts } from '../../src/lib/base/testing/peer.ts';
import { parseDashboardJson } from '../../src/server/dashboards/index.ts';
import { launchBrowser, openPage } from '../../test/e2e/ui/browser.ts';
import type { Figure } from '../figure.ts';
import { send } from '../peers/measure.ts';
import { startProcess } from '../peers/process.ts';
import { SideBySide } from '../peers/side_by_side.ts';
import { historyOf, samplesOf } from '../workload/machine_history.ts';

const runs = 3;
const historyMs = 24 * 3_600_000;

/** Milliseconds from the start of the navigation to the first frame in which every panel on the screen is drawn. */
const drawScript = `window.drawMs = (async () => {
  const drawn = 'canvas, .reading, .panel-placeholder, table, svg, .markdown';
  const isDrawn = () => {
    const shown = [...document.querySelectorAll('.panel-body')].filter((body) => body.getBoundingClientRect().top < innerHeight);
    return shown.length > 0 && shown.every((body) => body.querySelector(body.querySelector('.time-plot') ? 'canvas' : drawn));
  };
  while (!isDrawn()) await new Promise(requestAnimationFrame);
  await new Promise(requestAnimationFrame);
  return performance.now();
})()`;

async function scrapeMachine(directory: string): Promise<string> {
  const [port = 0] = await freePorts(1);
  const program = fileURLToPath(new URL('../../bin/torchring', import.meta.url));
  const flags = [program, 'exporter', 'node', `--web.listen-address=127.0.0.1:${port}`];
  const logFile = join(directory, 'exporter.log');
  const exporter = await startProcess({
    program: process.execPath,
    flags,
    port,
    readyPath: '/metrics',
    logFile,
  });
  try {
    return await (await fetch(`${exporter.url}/metrics`)).text();
  } finally {
    await exporter.kill();
  }
}

async function firstScreenMs(browser: Browser, url: string): Promise<number> {
  const { page, errors } = await openPage(browser);
  await page.addInitScript(drawScript);
  await page.goto(`${url}/d/bench`);
  const drawMs = await page.evaluate<number>('window.drawMs');
  if ((await page.locator('canvas').count()) === 0) errors.push('no graph has data');
  await page.close();
  if (errors.length > 0) throw new Error(errors.join('\n'));
  return drawMs;
}

export default async function* firstScreen(): AsyncIterable<Figure> {
  const file = process.env['TORCHRING_BENCH_DASHBOARD'];
  if (file === undefined) {
    process.stderr.write('Skipped: set TORCHRING_BENCH_DASHBOARD to the JSON file of Node Exporter Full.\n');
    return;
  }
  const json = parseDashboardJson(readFileSync(file, 'utf8'));
  const all = await SideBySide.open();
  try {
    const directory = join(all.directory, 'dashboards');
    mkdirSync(directory);
    writeFileSync(join(directory, 'bench.json'), JSON.stringify({ ...json, uid: 'bench' }));
    process.env['TORCHRING_WEB_DASHBOARDS_PATH'] = directory;
    const { urls = [] } = (await all.cluster(3, 'global: {scrape_interval: 15s}')) ?? {};
    if (urls.length === 0) return;
    const samples = samplesOf(
      await scrapeMachine(all.directory),
      { job: 'node', instance: 'host:9100' },
      uptime(),
    );
    for (const body of historyOf(samples, Date.now() - historyMs, Date.now()))
      await send(`${urls[0]}/api/v1/write`, body);
    await using browser = await launchBrowser();
    const times: number[] = [];
    // Each run asks another node, so that none finds its own results cached.
    for (const url of urls.slice(0, runs)) times.push(await firstScreenMs(browser, url));
    yield {
      figure: `${json['title']}: first screen`,
      value: times.sort((a, b) => a - b)[runs >> 1] ?? 0,
      unit: 'ms',
    };
  } finally {
    delete process.env['TORCHRING_WEB_DASHBOARDS_PATH'];
    await all.close();
  }
}
