/** Runs one load on several builds, which take turns, and compares the first with the others. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorText } from '../../../src/lib/base/index.ts';
import { type Contender, type Load, type Place, phases } from './load.ts';
import { type Comparison, compare, median } from './statistics.ts';

export interface Build {
  readonly name: string;
  /** Its `bin/torchring`. */
  readonly program: string;
}

export interface Row extends Omit<Comparison, 'verdict'> {
  readonly measure: string;
  readonly unit: string;
  readonly baseline: Build;
  /** Medians. */
  readonly value: number;
  readonly baselineValue: number;
  readonly verdict: Comparison['verdict'] | 'worse once';
}

/** The builds did not do the same work. */
export interface Failure {
  readonly baseline: Build;
  readonly reason: string;
}

export interface Outcome {
  readonly rows: readonly Row[];
  readonly failures: readonly Failure[];
}

/** A loss counts only if new processes repeat it. `report` gets the outcome of each run as soon as it is known. */
export async function judge(
  load: Load,
  scale: number,
  [subject, ...baselines]: readonly [Build, ...Build[]],
  report: (outcome: Outcome) => void,
): Promise<Outcome> {
  const first = await trial(load, scale, subject, baselines);
  report(first);
  const winners = new Set(first.rows.filter(({ verdict }) => verdict === 'worse').map((row) => row.baseline));
  if (winners.size === 0) return first;
  const second = await trial(load, scale, subject, [...winners]);
  report(second);
  const rows = first.rows.map((row): Row => {
    const again = second.rows.find((one) => one.measure === row.measure && one.baseline === row.baseline);
    if (row.verdict !== 'worse' || again === undefined) return row;
    return again.verdict === 'worse' ? again : { ...again, verdict: 'worse once' };
  });
  return { rows, failures: [...first.failures, ...second.failures] };
}

/** One build's part in a trial. After an error it sits out, and the others go on. */
class Run {
  readonly build: Build;
  readonly results: Readonly<Record<string, number>>[] = [];
  work = '';
  error: string | undefined;
  #contender: Contender | undefined;

  constructor(build: Build) {
    this.build = build;
  }

  start(start: (place: Place) => Promise<Contender>, place: Omit<Place, 'program'>): Promise<void> {
    return this.#attempt(async () => {
      this.#contender = await start({ ...place, program: this.build.program });
    });
  }

  phase(index: number): Promise<void> {
    return this.#attempt(async () => {
      this.results.push(await (this.#contender as Contender).phase(index));
    });
  }

  finish(): Promise<void> {
    return this.#attempt(async () => {
      this.work = await (this.#contender as Contender).work();
    });
  }

  values(measure: string): number[] {
    return this.results.slice(-phases).map((result) => result[measure] ?? Number.NaN);
  }

  async #attempt(step: () => Promise<void>): Promise<void> {
    if (this.error !== undefined) return;
    await step().catch((error: unknown) => {
      this.error = `${this.build.name} failed: ${errorText(error)}`;
    });
  }
}

async function trial(
  load: Load,
  scale: number,
  subject: Build,
  baselines: readonly Build[],
): Promise<Outcome> {
  await using scope = new AsyncDisposableStack();
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-release-'));
  scope.defer(() => rm(root, { recursive: true, force: true }));
  const start = await load.prepare(scale, scope);
  const own = new Run(subject);
  const others = baselines.map((build) => new Run(build));
  const runs = [own, ...others];
  await Promise.all(runs.map((run, i) => run.start(start, { directory: join(root, `${i}`), scope })));
  for (let index = 0; index < load.warmUpPhases + phases && own.error === undefined; index++) {
    if (load.isSimultaneous) await Promise.all(runs.map((run) => run.phase(index)));
    // The order rotates, so that no build always goes first.
    else for (const turn of runs.keys()) await runs[(index + turn) % runs.length]?.phase(index);
  }
  if (own.error === undefined) await Promise.all(runs.map((run) => run.finish()));
  const outcomes = others.map((other) => outcomeOf(load, own, other));
  return {
    rows: outcomes.flatMap(({ rows }) => rows),
    failures: outcomes.flatMap(({ failures }) => failures),
  };
}

function outcomeOf({ measures }: Load, own: Run, other: Run): Outcome {
  const baseline = other.build;
  const mismatch = own.work === other.work ? undefined : `${own.work}, but ${baseline.name}: ${other.work}`;
  const reason = own.error ?? other.error ?? mismatch;
  if (reason !== undefined) return { rows: [], failures: [{ baseline, reason }] };
  const rows = Object.entries(measures).map(([measure, { unit, floor }]) => {
    const [values, baselineValues] = [own.values(measure), other.values(measure)];
    const medians = { value: median(values), baselineValue: median(baselineValues) };
    return { measure, unit, baseline, ...medians, ...compare(values, baselineValues, floor) };
  });
  return { rows, failures: [] };
}
