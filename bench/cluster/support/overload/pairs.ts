/** Two loads at once, on nodes that are 70 to 80% full. See bench/README.md. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import { seededRandom, shuffle } from '../../../../src/lib/base/index.ts';
import type { Figure } from '../../../figure.ts';
import { intervalMs, Outside } from '../sick/outside.ts';
import { Bystanders } from './bystanders.ts';
import { inversions, workClasses } from './classes.ts';
import { type Load, type LoadOutcome, startLoad } from './load.ts';
import { Programs } from './programs.ts';

/** Sized for nodes of 512 MiB, of which 100 to 150 MiB are free. */
const loads: Readonly<Record<string, Load>> = {
  graphs: { kind: 'graphs', clients: 20, series: 20_000 },
  'wide-graphs': { kind: 'wide graphs', clients: 6, series: 9_000 },
  writes: { kind: 'writes', connections: 200, samples: 10_000, series: 1_000, pauseMs: 1_000 },
  labels: { kind: 'targets', targets: 30, series: 1_000, labelBytes: 4_096 },
  targets: { kind: 'targets', targets: 20_000, series: 5, labelBytes: 8 },
  growth: { kind: 'growth', targets: 20, series: 20_000, intervalMs: 15_000, rules: 0 },
  alerts: { kind: 'growth', targets: 4, series: 2_500, intervalMs, rules: 3 },
};
const onlyReads = ({ kind }: Load): boolean => kind === 'graphs' || kind === 'wide graphs';
const recoveryMs = 10_000;

export interface Pair {
  readonly names: readonly string[];
  readonly nodes: number;
  readonly fullPercent: number;
}

/**
 * `wanted` is a number of pairs, or pairs by name such as `growth+graphs,labels+writes`. Of a number, the first pair is the two
 * kinds of queries. The next seven contain each load twice, and 22 contain every pair.
 */
export function drawPairs(seed: number, wanted: string, sizes: readonly number[]): Pair[] {
  const random = seededRandom(seed);
  const ring = shuffle(Object.keys(loads), random);
  const drawn = Array.from({ length: Number(wanted) || 0 }, (_, i) => {
    const [at, distance] = [i - 1, 1 + (Math.floor((i - 1) / ring.length) % 3)];
    return i === 0 ? ['wide-graphs', 'graphs'] : [at, at + distance].map((k) => ring[k % ring.length] ?? '');
  });
  const pairs = drawn.length > 0 ? drawn : wanted.split(',').map((pair) => pair.split('+'));
  // Two of three pairs run on the first size, which is the cluster by default.
  return pairs.map((names, i) => ({
    names,
    nodes: sizes[i % 3 === 2 ? sizes.length - 1 : 0] ?? 1,
    fullPercent: 70 + random.below(11),
  }));
}

function loadOf(name: string): Load {
  const load = loads[name];
  if (load === undefined)
    throw new Error(`TORCHRING_BENCH_PAIRS: "${name}" is none of ${Object.keys(loads)}`);
  return load;
}

export interface PairOptions {
  readonly limitBytes: number;
  readonly seconds: number;
  /** Called before the programs end. */
  readonly onEnd: (programs: Programs) => void;
}

export async function* runPair(pair: Pair, options: PairOptions): AsyncGenerator<Figure> {
  const { limitBytes, seconds } = options;
  const both = pair.names.map(loadOf);
  const [programs, outside, beside] = [new Programs(), new Outside(), new Bystanders()];
  const threads: Worker[] = [];
  try {
    await outside.listen('127.0.0.1');
    await programs.start(pair.nodes, limitBytes, outside, {
      rules: Math.max(...both.map((load) => (load.kind === 'growth' ? load.rules : 0))),
      firing: { group: beside.group, ...(await beside.listen()) },
      filledBytes: (limitBytes * pair.fullPercent) / 100,
    });
    const urls = programs.servers.map(({ url }) => url);
    await beside.writeStored(urls[0] ?? '');
    for (const [i, load] of both.entries()) {
      const targetsFile = programs.targetsFiles[i] ?? '';
      threads.push(await startLoad({ load, urls, targetsFile, durationMs: seconds * 1000, waits: true }));
    }
    await programs.servers[0]?.waitFor('the rule fires', () => beside.pages.firing > 0);
    await programs.fill();

    const ended = threads.map((thread) => once(thread, 'message') as Promise<[LoadOutcome]>);
    for (const thread of threads) thread.postMessage('start');
    const [outcomes] = await Promise.all([Promise.all(ended), beside.run(urls, seconds)]);
    await Promise.all([...threads.map((thread) => thread.terminate()), sleep(recoveryMs)]);

    for (const [i, [{ done, responses }]] of outcomes.entries())
      yield {
        figure: `${pair.names[i]} done`,
        value: done / seconds,
        unit: `/s ${JSON.stringify(responses)}`,
      };
    yield* classFigures(beside, both.every(onlyReads));
    const percentOf = (bytes: number): number => Math.round((100 * bytes) / limitBytes);
    yield { figure: 'peak memory', value: percentOf(programs.peakBytes), unit: '%', max: 99 };
    yield { figure: 'memory 10 s later', value: percentOf(programs.usedBytes()), unit: '%' };
    const ends = programs.servers.filter(({ exit }) => exit !== null).length;
    yield { figure: 'nodes that ended', value: ends, unit: '', max: 0 };
  } finally {
    options.onEnd(programs);
    await Promise.all(threads.map((thread) => thread.terminate()));
    await programs.close();
    outside.close();
    beside.close();
  }
}

/** Loads that only read must not get anything but large queries refused. */
function* classFigures({ outcomes, pages }: Bystanders, isReadOnly: boolean): Generator<Figure> {
  for (const work of workClasses) {
    const own = outcomes.filter((one) => one.work === work);
    const isProtected = work === 'stored series' || (isReadOnly && work !== 'large queries');
    yield {
      figure: `${work} refused`,
      value: own.filter(({ isServed }) => !isServed).length,
      unit: `of ${own.length} requests`,
      ...(isProtected && { max: 0 }),
    };
  }
  const found = inversions(outcomes);
  yield { figure: 'served out of order', value: found.length, unit: [...new Set(found)].join('; '), max: 0 };
  yield { figure: 'false resolutions', value: pages.resolved, unit: '', max: 0 };
}
