/** Too much work of each kind, beside small targets, writes, queries and incidents that must not suffer. See bench/README.md. */

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import { query } from '../../test/harness/api.ts';
import type { TestNode } from '../../test/harness/node.ts';
import type { Figure } from '../figure.ts';
import { chartOf, type Point } from './support/overload/chart.ts';
import { backlogSeries, type Load, type LoadOutcome, startLoad } from './support/overload/load.ts';
import { type Requests, smallRequests } from './support/overload/others.ts';
import { drawPairs, runPair } from './support/overload/pairs.ts';
import { Programs } from './support/overload/programs.ts';
import { incidentCount, intervalMs, Outside, targetCount } from './support/sick/outside.ts';

type Row = Load & {
  /** Its series stay in memory after the load, so a node may still be nearly full, and the peak may come later. */
  readonly fillsMemory?: true;
  /** It sends the requests of the next row on few connections, which gives their best rate. */
  readonly isReference?: true;
  /** The row of writes that runs before it, and whose rate it must nearly reach. */
  readonly comparedWith?: string;
};
type Writes = Row & { kind: 'writes' };

/** The connections divide the series among them, so with more connections a request has more samples of fewer series. */
const writes = (connections: number, samples = 10_000, pauseMs = 1_000): Writes => ({
  kind: 'writes',
  connections,
  samples,
  series: Math.min(samples, backlogSeries / connections),
  pauseMs,
});
const reference = (load: Writes, connections: number): Row => ({ ...load, connections, isReference: true });
/**
 * The writes are in the order of the load that they offer. A sample costs more in a request with many samples of few series,
 * even without overload, so the loads from 1,000 connections on are compared with their own requests.
 */
const loads: Readonly<Record<string, Row>> = {
  'writes-20': writes(20),
  'writes-80': { ...writes(80), comparedWith: 'writes-20' },
  'writes-200': { ...writes(200), comparedWith: 'writes-80' },
  'writes-1000-on-200': reference(writes(1_000), 200),
  'writes-1000': { ...writes(1_000), comparedWith: 'writes-1000-on-200' },
  'writes-2500-on-250': reference(writes(2_500), 250),
  'writes-2500': { ...writes(2_500), comparedWith: 'writes-2500-on-250' },
  'small-writes-100': reference(writes(1_000, 2_000, 0), 100),
  'small-writes': { ...writes(1_000, 2_000, 0), comparedWith: 'small-writes-100' },
  labels: { kind: 'targets', targets: 60, series: 5_000, labelBytes: 4_096, fillsMemory: true },
  targets: { kind: 'targets', targets: 150_000, series: 5, labelBytes: 8 },
  growth: { kind: 'growth', targets: 60, series: 100_000, intervalMs: 15_000, rules: 0, fillsMemory: true },
  alerts: { kind: 'growth', targets: 16, series: 5_000, intervalMs, rules: 6, fillsMemory: true },
  graphs: { kind: 'graphs', clients: 60, series: 100_000 },
};
const units = {
  writes: 'samples/s',
  targets: 'scrapes/s',
  growth: 'scrapes/s',
  graphs: 'graphs/s',
  'wide graphs': 'graphs/s',
};

const setting = (name: string): string | undefined => process.env[`TORCHRING_BENCH_${name}`];
const rows = [
  ...new Set((setting('ROWS')?.split(',') ?? [...Object.keys(loads), 'pairs']).flatMap(withEarlier)),
];
const sizes = (setting('NODES') ?? '3,1,0').split(',').map(Number);
const seconds = Number(setting('SECONDS') ?? 75);
const limitBytes = Number(setting('GIB') ?? 2) * 2 ** 30;
const out = setting('OUT');
const recoveryMs = 15_000;
const aftermathSeconds = 20;
/** A scrape, an evaluation and `group_wait`, and the delay that is allowed. */
const pageSecondsMax = (2 * intervalMs) / 1000 + 1 + 15;
/** These say what the load's own job and rules have lost, which stays true. `ofOthers` shows that they lost it alone. */
const pastLoss = /^(series_refused:|gap_recorded: .*(were not scraped|rule results are missing))/;
/** Series that have filled the memory stay in it for six minutes, and the status must say so. */
const pastLossAndItsMemory = new RegExp(`${pastLoss.source}|^memory_pressure:`);
/** A full node refuses this part of `status/tsdb` like any large query, and still counts the series. */
const uncountedValues = /label values were not counted .*close to its memory limit/;
const ofOthers =
  'count_over_time(up{job="targets"}[10m]) or count_over_time(ALERTS{alertname!~"Storm.*"}[10m])';
const disruption = /Removed a lagging replica|demot|worker crashed/i;

function withEarlier(row: string): string[] {
  const earlier = loads[row]?.comparedWith;
  return earlier === undefined ? [row] : [...withEarlier(earlier), row];
}

export default async function* overload(): AsyncGenerator<Figure> {
  const curves = new Map<string, Point[]>();
  for (const size of sizes) {
    const name = ['Prometheus', '1 node'][size] ?? `${size} nodes`;
    const curve: Point[] = [];
    curves.set(name, curve);
    const rates = { curve, byRow: new Map<string, number>() };
    for (const row of rows.filter((one) => one !== 'pairs'))
      for await (const { max, ...one } of run(row, size, rates))
        yield {
          ...one,
          figure: `${name}, ${row}: ${one.figure}`,
          ...(size > 0 && max !== undefined && { max }),
        };
  }
  if (out !== undefined && [...curves.values()].flat().length > 0)
    writeFileSync(join(out, 'overload.svg'), chartOf(curves));
  if (rows.includes('pairs')) yield* pairs();
}

async function* pairs(): AsyncGenerator<Figure> {
  const clusters = sizes.filter((size) => size > 0);
  if (clusters.length === 0) return;
  const options = {
    limitBytes: Number(setting('GIB') ?? 0.5) * 2 ** 30,
    seconds: Number(setting('SECONDS') ?? 35),
  };
  for (const pair of drawPairs(Number(setting('SEED') ?? 1), setting('PAIRS') ?? '8', clusters)) {
    const [names, nodes] = [pair.names.join('+'), pair.nodes === 1 ? '1 node' : `${pair.nodes} nodes`];
    const onEnd = (programs: Programs): void => saveLogs(`${names}-${pair.nodes}`, programs);
    for await (const one of runPair(pair, { ...options, onEnd }))
      yield { ...one, figure: `${nodes} at ${pair.fullPercent}%, ${names}: ${one.figure}` };
  }
}

function saveLogs(prefix: string, { servers }: Programs): void {
  if (out === undefined) return;
  mkdirSync(out, { recursive: true });
  for (const server of servers)
    writeFileSync(join(out, `${prefix}-${server.name}.log`), server.logLines().join('\n'));
}

/** The write rates of one size of cluster so far. */
interface Rates {
  readonly curve: Point[];
  readonly byRow: Map<string, number>;
}

async function* run(row: string, size: number, rates: Rates): AsyncGenerator<Figure> {
  const load = loads[row];
  if (load === undefined) throw new Error(`TORCHRING_BENCH_ROWS: "${row}" is none of ${Object.keys(loads)}`);
  const [programs, outside] = [new Programs(), new Outside()];
  let thread: Worker | undefined;
  try {
    await outside.listen('127.0.0.1');
    await programs.start(size, limitBytes, outside, { rules: load.kind === 'growth' ? load.rules : 0 });
    await programs.servers[0]?.waitFor('scrapes all targets', () => !outside.scrapes.includes(0));
    const nodes = programs.nodes.all;
    const urls = programs.servers.map(({ url }) => url);
    const disruptedBefore = await disruptions(nodes);
    thread = await startLoad({
      load,
      urls,
      targetsFile: programs.targetsFiles[0] ?? '',
      durationMs: seconds * 1000,
    });

    outside.scrapes.fill(0);
    const requests = smallRequests(urls, targetCount, seconds, size > 0);
    const incident = sleep((seconds * 1000) / 3).then(() => {
      outside.hasIncidents = true;
      return Date.now();
    });
    const status = sleep(seconds * 800).then(() => problems(nodes));
    const [{ done, responses }] = (await once(thread, 'message')) as [LoadOutcome];
    const due = Math.floor((seconds * 1000) / intervalMs);
    const missed = outside.scrapes.reduce((sum, count) => sum + Math.max(0, due - count), 0);
    await Promise.all([thread.terminate(), sleep(size === 0 ? 0 : lingersMs(load) + recoveryMs)]);

    yield { figure: 'done', value: done / seconds, unit: units[load.kind] };
    if (load.kind === 'writes') yield* rateFigures(row, load, done / seconds, rates);
    for (const [code, value] of Object.entries(responses))
      yield { figure: `status ${code}`, value, unit: 'requests' };
    yield { figure: 'scrapes missed', value: (100 * missed) / due / targetCount, unit: '%', max: 5 };
    yield* requestFigures(await requests);
    yield* pageFigures(outside, await incident);
    const isFull = (): boolean => load.fillsMemory === true && programs.isNearLimit;
    if (size > 0) yield* statusFigures(nodes, disruptedBefore, await status, isFull);
    // The staleness markers of removed targets are only due now.
    if (size > 0 && load.kind === 'growth') yield* aftermathFigures(nodes, isFull);
    else if (size > 0 && load.fillsMemory) await sleep(aftermathSeconds * 1000);
    yield {
      figure: 'peak memory',
      value: Math.round((100 * programs.peakBytes) / limitBytes),
      unit: '%',
      max: 99,
    };
    if (size === 0) return;
    yield {
      figure: 'warnings for the small targets and rules afterwards',
      value:
        (
          await query(urls[0] ?? '', ofOthers).catch(() => ({
            warnings: ['no response'],
          }))
        ).warnings?.length ?? 0,
      unit: '',
      max: 0,
    };
  } finally {
    saveLogs(`${row}-${size}`, programs);
    await thread?.terminate();
    await programs.close();
    outside.close();
  }
}

/** The series of a removed target go stale two intervals later, as in Prometheus. Until then their alerts still fire. */
const lingersMs = (load: Load): number =>
  load.kind === 'growth' && load.rules > 0 ? 2 * load.intervalMs : 0;

/** Only the loads with a pause offer a fixed rate, and join the curve. */
function* rateFigures(
  row: string,
  { connections, samples, pauseMs, isReference, comparedWith }: Writes,
  accepted: number,
  { curve, byRow }: Rates,
): Generator<Figure> {
  byRow.set(row, accepted);
  if (pauseMs > 0 && !isReference)
    curve.push({ offered: (connections * samples * 1000) / pauseMs, accepted });
  if (comparedWith === undefined) return;
  const share = accepted / (byRow.get(comparedWith) as number);
  yield {
    figure: `below ${comparedWith}`,
    value: Math.max(0, Math.round(100 * (1 - share))),
    unit: '%',
    max: 30,
  };
}

function* requestFigures(requests: Requests): Generator<Figure> {
  for (const [kind, timesMs] of Object.entries(requests)) {
    const served = timesMs.filter(Number.isFinite).sort((a, b) => a - b);
    yield {
      figure: `small ${kind} failed`,
      value: 100 * (1 - served.length / timesMs.length),
      unit: '%',
      max: 5,
    };
    yield {
      figure: `small ${kind}, p95`,
      value: Math.round(served[Math.floor(served.length * 0.95)] ?? 0),
      unit: 'ms',
    };
  }
}

function* pageFigures({ pages, lastPageMs }: Outside, sinceMs: number): Generator<Figure> {
  const paged = new Set(pages).size;
  yield {
    figure: 'missed or repeated',
    value: incidentCount - paged + (pages.length - paged),
    unit: 'pages',
    max: 0,
  };
  if (paged > 0)
    yield { figure: 'last page', value: (lastPageMs - sinceMs) / 1000, unit: 's', max: pageSecondsMax };
}

async function* statusFigures(
  nodes: readonly TestNode[],
  disruptedBefore: number,
  during: readonly string[],
  isFull: () => boolean,
): AsyncGenerator<Figure> {
  const after = await problems(nodes, isFull() ? pastLossAndItsMemory : pastLoss);
  yield {
    figure: 'elections, demotions, evictions',
    value: (await disruptions(nodes)) - disruptedBefore,
    unit: '',
    max: 0,
  };
  yield { figure: 'problems meanwhile', value: during.length, unit: during.join('; ') };
  yield { figure: 'problems 15 s later', value: after.length, unit: after.join('; '), max: 0 };
}

async function* aftermathFigures(nodes: readonly TestNode[], isFull: () => boolean): AsyncGenerator<Figure> {
  const urls = nodes.map(({ url }) => url);
  const requests = smallRequests(urls, targetCount, aftermathSeconds, false);
  await sleep(5_000);
  const { data, warnings = [] } = (await (await fetch(`${urls[0]}/api/v1/status/tsdb`)).json()) as {
    data?: { headStats: { numSeries: number } };
    warnings?: string[];
  };
  const series = data?.headStats.numSeries ?? 0;
  const isWhole = series > 0 && warnings.every((text) => isFull() && uncountedValues.test(text));
  yield {
    figure: 'afterwards, status/tsdb is incomplete',
    value: Number(!isWhole),
    unit: `${series} series ${warnings}`,
    max: 0,
  };
  for (const one of requestFigures(await requests)) yield { ...one, figure: `afterwards, ${one.figure}` };
  const left = await problems(nodes, isFull() ? pastLossAndItsMemory : pastLoss);
  yield { figure: 'problems 35 s later', value: left.length, unit: left.join('; '), max: 0 };
}

/** One of each kind. */
async function problems([node]: readonly TestNode[], ignored?: RegExp): Promise<string[]> {
  const view = await node?.view(5_000).catch(() => undefined);
  if (view === undefined) return ['no status'];
  const all = view.problems?.map(({ code, message }) => [code, `${code}: ${message}`] as const);
  return [...new Map(all?.filter(([, text]) => !ignored?.test(text))).values()];
}

async function disruptions(nodes: readonly TestNode[]): Promise<number> {
  const term = await nodes[0]?.metric('torchring_raft_term').catch(() => Number.NaN);
  return (
    (term ?? 0) + nodes.flatMap((node) => node.logLines()).filter((line) => disruption.test(line)).length
  );
}
