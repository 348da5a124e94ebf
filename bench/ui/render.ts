/**
 * How fast the built web UI draws and scrolls large responses in Chromium, and how much its first page downloads. The
 * responses are generated, so that only the browser is measured.
 */
import fastify from 'fastify';
import type { Browser } from 'playwright-core';
import { seededRandom } from '../../src/lib/base/index.ts';
import { registerUi } from '../../src/server/web/index.ts';
import { launchBrowser, openPage, waitUntilLoaded } from '../../test/e2e/ui/browser.ts';
import type { Figure } from '../figure.ts';

const end = 1_750_000_000;
const runs = 3;
const scrollFrames = 120;
const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const labels = (i: number) => ({ instance: `host-${i}:9100`, job: `job-${i % 20}`, zone: `zone-${i % 3}` });
const metric = (i: number) => ({ __name__: 'node_load1', ...labels(i) });

function responses(): Record<string, unknown> {
  const random = seededRandom(1);
  const target = (i: number) => ({
    labels: labels(i),
    discoveredLabels: Object.fromEntries(times(15, (n) => [`__meta_label_${n}`, `value-${i}`])),
    scrapePool: labels(i).job,
    scrapeUrl: `http://host-${i}:9100/metrics`,
    globalUrl: `http://host-${i}:9100/metrics`,
    health: i % 100 ? 'up' : 'down',
    lastError: i % 100 ? '' : 'connection refused',
    lastScrape: new Date().toISOString(),
    lastScrapeDuration: 0.02,
    node: 'node-1',
  });
  const values = (i: number) =>
    times(361, (step) => [end - 3600 + step * 10, String(i + 50 * random.next())]);
  return {
    targets: { activeTargets: times(10_000, target) },
    query: {
      resultType: 'vector',
      result: times(100_000, (i) => ({ metric: metric(i), value: [end, String(random.next())] })),
    },
    query_range: {
      resultType: 'matrix',
      result: times(1_000, (i) => ({ metric: metric(i), values: values(i) })),
    },
    cluster: { self: 'node-1', leader: 'node-1', members: [], shards: [] },
    scrape_pools: { scrapePools: [] },
    'status/flags': {},
    'status/runtimeinfo': {},
    'label/__name__/values': ['up'],
    notifications: [],
  };
}

const cases = [
  { name: '10,000 targets', path: '/targets', endpoint: 'targets', drawn: 'tbody tr' },
  { name: '100,000 rows', path: '/query?g0.expr=node_load1', endpoint: 'query', drawn: 'tbody tr' },
  {
    name: '1,000-series graph',
    path: `/query?g0.expr=node_load1&g0.tab=graph&g0.end_input=${end}`,
    endpoint: 'query_range',
    drawn: 'canvas',
  },
];

/** Milliseconds from the last byte of the response to the end of the first frame that contains `selector`. */
const drawScript = (endpoint: string, selector: string): string => `window.drawMs = (async () => {
  while (!document.querySelector('${selector}')) await new Promise(requestAnimationFrame);
  await new Promise(requestAnimationFrame);
  const response = performance.getEntriesByType('resource').find(({ name }) => name.includes('/api/v1/${endpoint}'));
  return performance.now() - response.responseEnd;
})()`;

const scrollScript = `(async () => {
  const table = document.querySelector('.table-scroll');
  table.scrollIntoView();
  const start = performance.now();
  for (let i = 0; i < ${scrollFrames}; i++) {
    table.scrollTop += 60;
    await new Promise(requestAnimationFrame);
  }
  return (performance.now() - start) / ${scrollFrames};
})()`;

async function measure(
  browser: Browser,
  url: string,
  { path, endpoint, drawn }: (typeof cases)[number],
): Promise<Record<string, number>> {
  const { page, errors } = await openPage(browser);
  const session = await page.context().newCDPSession(page);
  await session.send('Performance.enable', { timeDomain: 'threadTicks' });
  const cpuMs = async () =>
    1000 *
    ((await session.send('Performance.getMetrics')).metrics.find(({ name }) => name === 'TaskDuration')
      ?.value ?? Number.NaN);
  await page.addInitScript(drawScript(endpoint, drawn));
  await page.goto(url + path);
  const drawMs = await page.evaluate<number>('window.drawMs');
  const loadCpuMs = await cpuMs();
  const frameMs = await page.evaluate<number>(scrollScript);
  const frameCpuMs = ((await cpuMs()) - loadCpuMs) / scrollFrames;
  await page.close();
  if (errors.length > 0) throw new Error(errors.join('\n'));
  return {
    'response to drawn': drawMs,
    'CPU of the whole page load': loadCpuMs,
    'scroll frame': frameMs,
    'CPU per scroll frame': frameCpuMs,
  };
}

async function firstPageBytes(browser: Browser, url: string): Promise<number> {
  const { page } = await openPage(browser);
  await page.goto(url, { waitUntil: 'networkidle' });
  await waitUntilLoaded(page);
  const bytes = await page.evaluate<number>(
    'document.fonts.ready.then(() => performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0))',
  );
  await page.close();
  return bytes;
}

export default async function* render(): AsyncIterable<Figure> {
  await using app = fastify();
  app.addContentTypeParser('*', { parseAs: 'buffer' }, async () => undefined);
  // Browsers accept Brotli only over HTTPS and on localhost, so gzip is the worst case.
  app.addHook('onRequest', async ({ headers }) => {
    headers['accept-encoding'] = 'gzip';
  });
  registerUi(app, 'prometheus');
  for (const [endpoint, data] of Object.entries(responses())) {
    const body = Buffer.from(JSON.stringify({ status: 'success', data }));
    app.all(`/api/v1/${endpoint}`, (_request, reply) => reply.type('application/json').send(body));
  }
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  await using browser = await launchBrowser();
  yield { figure: 'first page, gzip', value: (await firstPageBytes(browser, url)) / 1000, unit: 'KB' };
  for (const scenario of cases) {
    const results: Record<string, number>[] = [];
    for (let run = 0; run < runs; run++) results.push(await measure(browser, url, scenario));
    for (const name of Object.keys(results[0] ?? {})) {
      const median = results.map((result) => result[name] ?? 0).sort((a, b) => a - b)[runs >> 1] ?? 0;
      yield { figure: `${scenario.name}: ${name}`, value: median, unit: 'ms' };
    }
  }
}
