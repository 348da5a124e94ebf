/** Running a query often enough for a median, by one or by several who are compared. */
import { median } from '../../tsdb/support/goal.ts';
import type { BenchQuery } from './queries.ts';

export interface Run {
  /** The size of the response. */
  readonly bytes: number;
}

export interface Timed {
  readonly query: string;
  readonly medianMs: number;
  /** Mean per run, over all threads. */
  readonly cpuMs: number;
  readonly bytes: number;
}

export interface Runner {
  readonly run: () => Promise<Run>;
  /** Measured in the process that evaluates. */
  readonly cpuSeconds: () => number;
}

const runsLeast = 3;
const runsMost = 9;
const enoughMs = 4_000;
const warmUps = 2;

/** All run in turn, so that a machine which becomes slower or faster meanwhile does so for all. One result for each. */
export async function repeatInTurn(
  { name }: Pick<BenchQuery, 'name'>,
  runners: readonly Runner[],
): Promise<Timed[]> {
  const all = runners.map((runner) => ({ runner, bytes: 0, spent: [] as number[], cpuSeconds: 0 }));
  for (const one of all) for (let i = 0; i < warmUps; i++) ({ bytes: one.bytes } = await one.runner.run());
  const beganMs = performance.now();
  const isEnough = (runs: number): boolean =>
    runs >= runsMost || (runs >= runsLeast && performance.now() - beganMs >= enoughMs * all.length);
  for (let runs = 0; !isEnough(runs); runs++) {
    for (const one of all) {
      const before = one.runner.cpuSeconds();
      const startMs = performance.now();
      await one.runner.run();
      one.spent.push(performance.now() - startMs);
      one.cpuSeconds += one.runner.cpuSeconds() - before;
    }
  }
  return all.map(({ bytes, spent, cpuSeconds }) => {
    return { query: name, medianMs: median(spent), cpuMs: (cpuSeconds * 1000) / spent.length, bytes };
  });
}

export async function repeat(query: Pick<BenchQuery, 'name'>, runner: Runner): Promise<Timed> {
  return (await repeatInTurn(query, [runner]))[0] as Timed;
}
