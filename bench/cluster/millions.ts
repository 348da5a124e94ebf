/** Millions of scraped series through a start, a rollout, an incident and the loss of a node, one system at a time. See bench/README.md. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../src/lib/base/index.ts';
import { startWebhook } from '../../test/e2e/alerting/webhook.ts';
import { TestNodes } from '../../test/harness/nodes.ts';
import { type Figure, progress } from '../figure.ts';
import { chosen, numberIn, variable } from '../peers/variables.ts';
import { record } from './support/millions/chart.ts';
import { Fleet } from './support/millions/fleet.ts';
import { lostScrapes, missedScrapes } from './support/millions/ledger.ts';
import { entryOf, inSync, type Run, type Step, scrapedSince, steps } from './support/millions/steps.ts';
import { type Site, type System, systems } from './support/millions/systems.ts';
import { Watch } from './support/millions/watch.ts';

/** A node that is not overloaded stores a scrape within this time after its pod has served it. */
const inFlightMs = 5_000;
/** Three hours of more series do not fit into an hour's run on two cores. */
const historySeriesMax = 5_000_000;
const out = variable('OUT');

/** The chosen steps and those that they imply, in the order of `steps`. */
function chosenSteps(series: number): [string, Step][] {
  const names = new Set(['start', 'end', ...chosen(steps, 'ROWS').map(([name]) => name)]);
  if (variable('ROWS') === undefined && series > historySeriesMax)
    for (const name of ['history', 'flush']) names.delete(name);
  for (const pair of [
    ['history', 'flush'],
    ['kill', 'return'],
  ])
    if (pair.some((name) => names.has(name))) for (const name of pair) names.add(name);
  return Object.entries(steps).filter(([name]) => names.has(name));
}

export default async function* millions(): AsyncGenerator<Figure> {
  const sizes = (variable('SERIES') ?? '5000000,10000000').split(',').map(Number);
  if (!sizes.every((series) => series >= 10_000))
    throw new Error('TORCHRING_BENCH_SERIES must be numbers of at least 10000, separated by commas');
  if (out !== undefined) mkdirSync(out, { recursive: true });
  for (const series of sizes) {
    for (const [system, build] of chosen(systems, 'ONLY')) {
      const figures: Record<string, number> = {};
      progress(`${system}, ${series.toLocaleString('en')} series`);
      for await (const { max, ...one } of trial(series, build)) {
        figures[one.figure] = one.value;
        const figure = `${system}, ${series / 1e6} M, ${one.figure}`;
        yield { ...one, figure, ...(system === '3 nodes' && max !== undefined && { max }) };
      }
      if (out !== undefined) record(out, { system, series, figures });
    }
  }
}

async function* trial(series: number, build: (site: Site) => Promise<System>): AsyncGenerator<Figure> {
  const planned = chosenSteps(series);
  const intervalMs = 1000 * numberIn('INTERVAL', 60, 4);
  const values = variable('VALUES') ?? 'usual';
  if (values !== 'usual' && values !== 'changing')
    throw new Error('TORCHRING_BENCH_VALUES must be usual or changing');
  const limits = {
    nodeLimitBytes: Math.round(numberIn('GIB', 8, 0.5) * 2 ** 30),
    workers: numberIn('WORKERS', 2, 1),
    shards: numberIn('SHARDS', 32, 4),
  };
  await using scope = new AsyncDisposableStack();
  const nodes = scope.adopt(new TestNodes(), (all) => all.close());
  const starting = Fleet.start(series, intervalMs, values, join(nodes.directory, 'pods.json'));
  const fleet = scope.adopt(await starting, (started) => started.close());
  const pages: string[] = [];
  const pager = await startWebhook('127.0.0.1', ({ groupLabels, alerts }) => {
    const names = alerts.map(({ labels }) => labels['alertname']);
    progress(`a page of ${names.join(', ')}`);
    // The built-in alert repeats the status, which each step checks.
    if (names.some((name) => name !== 'TorchringOverloaded')) pages.push(groupLabels['job'] ?? '');
  });
  scope.defer(pager.close);
  const system = await build({ nodes, fleet, pagerUrl: pager.url, ...limits });
  scope.defer(async () => {
    for (const server of [...system.servers, ...system.companions]) {
      await server.kill();
      if (out !== undefined)
        writeFileSync(join(out, `${series}-${server.name}.log`), server.logLines().join('\n'));
    }
  });
  await Promise.all([...system.servers, ...system.companions].map((server) => server.restart()));
  const watch = scope.adopt(new Watch(system), (started) => started.close());
  const run: Run = { fleet, system, watch, pages };
  try {
    await inSync(run);
    for (const [name, step] of planned) {
      if (name === 'new-node' && system.spare === undefined) continue;
      progress(name);
      for await (const one of watched(run, step)) yield { ...one, figure: `${name}: ${one.figure}` };
    }
    yield* audit(run);
  } catch (error) {
    const reason =
      watch.overLimit === undefined ? errorText(error) : `${watch.overLimit} passed its memory limit`;
    yield { figure: 'failed', value: 1, unit: [reason, ...watch.problems.values()].join('; '), max: 0 };
  }
}

/** A step's own figures, and those of every step. */
async function* watched(run: Run, step: Step): AsyncGenerator<Figure> {
  const { watch, fleet, system } = run;
  const [fromMs, before] = [Date.now(), watch.sample()];
  watch.reset();
  yield* step.run(run);
  const gate = step.isUnsettled ? {} : { max: 0 };
  const problems = [...watch.problems].map(([code, message]) =>
    step.isUnsettled ? code : `${code}: ${message}`,
  );
  yield { figure: 'time', value: (Date.now() - fromMs) / 1000, unit: 's' };
  yield { figure: 'CPU', value: watch.sample().cpuSeconds - before.cpuSeconds, unit: 's' };
  yield {
    figure: 'peak memory of a process',
    value: watch.peakBytes / 1e9,
    unit: 'GB',
    max: system.limitBytes / 1e9,
  };
  yield {
    figure: 'scrapes missed',
    value: missedScrapes(fleet, { fromMs, toMs: Date.now() }),
    unit: '',
    ...gate,
  };
  if (system.spare !== undefined)
    yield { figure: 'problems', value: problems.length, unit: problems.join('; '), ...gate };
}

async function* audit(run: Run): AsyncGenerator<Figure> {
  const { fleet, pages, killedMs, scrapedFromMs = 0 } = run;
  const toMs = Date.now();
  await sleep(inFlightMs);
  const incidents = fleet.jobs.filter(({ isBroken }) => isBroken).map(({ workload }) => workload.name);
  const paged = incidents.filter((job) => pages.includes(job)).length;
  yield { figure: 'incidents', value: incidents.length, unit: '' };
  yield {
    figure: 'pages missed, repeated or false',
    value: incidents.length + pages.length - 2 * paged,
    unit: '',
    max: 0,
  };
  if (killedMs !== undefined)
    yield {
      figure: 'scrapes missed from the kill on',
      value: missedScrapes(fleet, { fromMs: killedMs, toMs }),
      unit: '',
    };
  const unacknowledged =
    killedMs === undefined ? undefined : { fromMs: killedMs - inFlightMs, toMs: killedMs };
  const absent = (): Promise<number> =>
    lostScrapes(fleet, entryOf(run).url, { fromMs: scrapedFromMs, toMs }, unacknowledged);
  const unstored = await absent();
  // The last step ends with a scrape, which an overloaded node may still be holding.
  if (unstored > 0) await scrapedSince(run, Date.now());
  const lost = unstored > 0 ? await absent() : 0;
  yield { figure: 'scrapes stored late', value: unstored - lost, unit: '' };
  yield { figure: 'scrapes refused or lost', value: lost, unit: '', max: 0 };
}
