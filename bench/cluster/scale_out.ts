/**
 * CPU of Prometheus and of one, three and six nodes under the same load, measured for one minute after two minutes of it.
 * The loads are in `support/scale_out_loads.ts`. A server that leaves out more than 5 % of its work fails the run.
 *
 * TORCHRING_BENCH_ROWS    some of `1m,100k,rules,idle`
 * TORCHRING_BENCH_ONLY    some of `Prometheus,1 node,3 nodes,6 nodes`
 * TORCHRING_BENCH_TARGETS and TORCHRING_BENCH_WARM_UP_S change the method, for a trial run
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Figure } from '../figure.ts';
import { prometheus } from '../peers/peer.ts';
import { ruleEvaluations, type Server, SideBySide } from '../peers/side_by_side.ts';
import { alertingLoad, type Load, noLoad, scrapedLoad } from './support/scale_out_loads.ts';

const warmUpMs = 1000 * Number(process.env['TORCHRING_BENCH_WARM_UP_S'] ?? 120);
const measuredMs = 60_000;
const queryIntervalMs = 500;
const queryDeadlineMs = 60_000;
const shareMin = 0.95;

type Contender = 'Prometheus' | number;

interface Row {
  readonly title: string;
  readonly load: (directory: string) => Promise<Load>;
  /** The servers of one round run at the same time, so that a change in the machine's speed affects them alike. */
  readonly rounds: readonly (readonly Contender[])[];
}

const rows: Readonly<Record<string, Row>> = {
  '1m': {
    title: '1 M series',
    load: (directory) => scrapedLoad(directory, 500),
    // Two cores cannot create the series of two clusters at once.
    rounds: [[1, 'Prometheus'], [3], [6]],
  },
  '100k': {
    title: '100,000 series',
    load: (directory) => scrapedLoad(directory, 50),
    rounds: [[6, 3, 1, 'Prometheus']],
  },
  rules: { title: '1,000 alerting rules', load: alertingLoad, rounds: [[3, 1, 'Prometheus']] },
  idle: { title: 'Idle', load: async () => noLoad, rounds: [[3, 1, 'Prometheus']] },
};

interface QueryResponse {
  readonly data?: { readonly result: readonly { readonly value?: readonly [number, string] }[] };
  readonly warnings?: readonly string[];
}

async function request(url: string, parameters: Record<string, string>): Promise<QueryResponse> {
  const signal = AbortSignal.timeout(queryDeadlineMs);
  return (
    await fetch(`${url}?${new URLSearchParams(parameters)}`, { signal })
  ).json() as Promise<QueryResponse>;
}

/** Two queries a second over the last hour, to the nodes in turn. Resolves with the share of complete results. */
async function queryFor(forMs: number, { urls }: Server, queries: readonly string[]): Promise<number> {
  if (queries.length === 0) return sleep(forMs, 1);
  const results: Promise<boolean>[] = [];
  const startMs = performance.now();
  for (let i = 0; i * queryIntervalMs < forMs; i++) {
    const end = Math.floor(Date.now() / 15_000) * 15;
    // Shifted by one at each pass, so that no query stays with one node.
    const url = urls[(i + Math.floor(i / queries.length)) % urls.length];
    const query = queries[i % queries.length] as string;
    const response = request(`${url}/api/v1/query_range`, {
      query,
      start: `${end - 3600}`,
      end: `${end}`,
      step: '15',
    });
    results.push(
      response.then(
        ({ data, warnings }) => warnings === undefined && (data?.result.length ?? 0) > 0,
        () => false,
      ),
    );
    await sleep(Math.max(0, startMs + (i + 1) * queryIntervalMs - performance.now()));
  }
  return (await Promise.all(results)).filter(Boolean).length / results.length;
}

async function storedScrapes({ urls }: Server): Promise<number> {
  const time = `${Date.now() / 1000 - 5}`;
  const { data } = await request(`${urls[0]}/api/v1/query`, { query: 'sum(sum_over_time(up[1m]))', time });
  return Number(data?.result[0]?.value?.[1] ?? 0);
}

/** CPU seconds a minute, for each process. */
async function measure(server: Server, load: Load): Promise<number[]> {
  const cpuSeconds = (): number[] => server.processes.map((one) => one.usage().cpuSeconds);
  await queryFor(warmUpMs, server, load.queries);
  const evaluationsBefore = await ruleEvaluations(server);
  const [before, startMs] = [cpuSeconds(), performance.now()];
  const queries = await queryFor(measuredMs, server, load.queries);
  const minutes = (performance.now() - startMs) / 60_000;
  const used = cpuSeconds().map((seconds, i) => (seconds - (before[i] as number)) / minutes);
  const evaluations = (await ruleEvaluations(server)) - evaluationsBefore;
  const work = [
    ['queries', queries, 1],
    ['rule evaluations', evaluations, load.evaluationsPerMinute],
    ['scrapes', await storedScrapes(server), load.scrapesPerMinute],
  ] as const;
  for (const [what, done, due] of work) {
    if (done < shareMin * due)
      throw new Error(`${server.name} completed only ${Math.round((100 * done) / due)} % of its ${what}`);
  }
  return used;
}

function figuresOf(name: string, used: readonly number[]): Figure[] {
  const unit = 'CPU s/minute';
  const all = used.reduce((sum, seconds) => sum + seconds, 0);
  if (used.length === 1) return [{ figure: name, value: all, unit }];
  return [
    { figure: `${name}, busiest`, value: Math.max(...used), unit },
    { figure: `${name}, all`, value: all, unit },
  ];
}

async function* runRound(row: Row, contenders: readonly Contender[]): AsyncGenerator<Figure> {
  const all = await SideBySide.open();
  let load = noLoad;
  try {
    load = await row.load(all.directory);
    const servers: Server[] = [];
    for (const one of contenders) {
      const server = await (one === 'Prometheus'
        ? all.peer(prometheus, load.config)
        : all.cluster(one, load.config));
      if (server !== undefined) servers.unshift(server);
    }
    const results = await Promise.allSettled(
      servers.map(async (server) => figuresOf(`${row.title}: ${server.name}`, await measure(server, load))),
    );
    for (const result of results) if (result.status === 'fulfilled') yield* result.value;
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  } finally {
    await all.close();
    load.close();
  }
}

export default async function* scaleOut(): AsyncGenerator<Figure> {
  const chosen = (process.env['TORCHRING_BENCH_ROWS']?.split(',') ?? Object.keys(rows)).map((name) => {
    const row = rows[name];
    if (row === undefined)
      throw new Error(`TORCHRING_BENCH_ROWS: "${name}" is not one of ${Object.keys(rows)}`);
    return row;
  });
  for (const row of chosen) for (const contenders of row.rounds) yield* runRound(row, contenders);
}
