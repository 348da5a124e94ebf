/** Whether this checkout is slower than earlier releases under any load. bench/README.md describes the method and the variables. */
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { fastOlderRelease, installRelease, release } from '../../test/compatibility/upgrade/release.ts';
import { currentProgram } from '../../test/harness/node.ts';
import { type Figure, progress } from '../figure.ts';
import { chosen, numberIn, variable } from '../peers/variables.ts';
import { backlog } from './support/backlog.ts';
import { idle } from './support/idle.ts';
import { dashboards, scrapesAndRules } from './support/kubernetes.ts';
import type { Load } from './support/load.ts';
import { pods } from './support/pods.ts';
import { restart } from './support/restart.ts';
import { storm } from './support/storm.ts';
import { type Build, judge, type Outcome, type Row } from './support/trial.ts';
import { recordedWrites } from './support/writes.ts';

const releases = [release, fastOlderRelease];

/** Functions, because only the chosen loads need their variables. */
const loads: Readonly<Record<string, () => Load>> = {
  'writes-1': () => recordedWrites({ nodes: 1, workers: 1, isSpread: false }),
  'writes-3': () => recordedWrites({ nodes: 3, workers: 1, isSpread: false }),
  'writes-spread': () => recordedWrites({ nodes: 3, workers: 1, isSpread: true }),
  'writes-workers': () => recordedWrites({ nodes: 3, workers: 8, isSpread: true }),
  backlog: () => backlog,
  rules: scrapesAndRules,
  dashboards: () => dashboards(false),
  spreading: () => dashboards(true),
  millions: () => pods('usual'),
  changing: () => pods('changing'),
  storm: () => storm,
  restart: () => restart,
  idle: () => idle,
};

/** `checkout`, the version of a release, or the directory of another checkout. */
function buildOf(name: string): Build {
  const known = releases.find(({ version }) => version === name);
  if (known !== undefined) return { name, program: installRelease(known) };
  const program = name === 'checkout' ? currentProgram : resolve(name, 'bin/torchring');
  // The first run builds the bundle, which the nodes would otherwise all do at once.
  execFileSync(process.execPath, [program, '--version']);
  return { name, program };
}

function chosenBuilds(): [Build, ...Build[]] {
  const names = variable('BUILDS')?.split(',') ?? ['checkout', ...releases.map(({ version }) => version)];
  const [subject, ...baselines] = names.map(buildOf);
  if (subject === undefined || baselines.length === 0)
    throw new Error('TORCHRING_BENCH_BUILDS must name at least two builds, such as checkout,0.9.0');
  return [subject, ...baselines];
}

function figureOf(load: string, row: Row): Figure {
  const rounded = (value: number): number => Number(value.toPrecision(3));
  const percent = (share: number): string => `${Math.abs(100 * share).toFixed(0)} %`;
  // A real difference widens the relabellings' too, so their figure would mislead beside it.
  const noise = row.verdict === 'noisy' ? `; chance gives ${percent(row.noise)}` : '';
  return {
    figure: `${load}: ${row.measure}`,
    value: rounded(row.value),
    unit: row.unit,
    peer: row.baseline.name,
    peerValue: rounded(row.baselineValue),
    verdict: `${row.verdict} (${row.change < 0 ? '-' : '+'}${percent(row.change)}${noise})`,
  };
}

function report(load: string, { rows, failures }: Outcome): void {
  for (const { figure, value, unit, peer, peerValue, verdict } of rows.map((row) => figureOf(load, row)))
    progress(`${figure} ${value} ${unit}, ${peer}: ${peerValue}, ${verdict}`);
  for (const { baseline, reason } of failures)
    progress(`${load}: not compared with ${baseline.name}: ${reason}`);
}

export default async function* compareReleases(): AsyncGenerator<Figure> {
  const scale = numberIn('SCALE', 1, 0.01);
  const wanted = chosen(loads, 'ROWS').map(([name, make]) => [name, make()] as const);
  const builds = chosenBuilds();
  const outcomes = new Map<string, Outcome>();
  for (const [name, load] of wanted) {
    progress(`${name}: ${builds.map((build) => build.name).join(' against ')}`);
    outcomes.set(name, await judge(load, scale, builds, (outcome) => report(name, outcome)));
  }
  for (const [name, { rows }] of outcomes) for (const row of rows) yield figureOf(name, row);
  const rows = [...outcomes.values()].flatMap((outcome) => outcome.rows);
  const count = (wanted: Row['verdict']): number => rows.filter(({ verdict }) => verdict === wanted).length;
  const failed = [...outcomes].flatMap(([name, { failures }]) =>
    failures.map(({ baseline }) => `${name} with ${baseline.name}`),
  );
  yield { figure: 'Too noisy to tell', value: count('noisy'), unit: 'rows' };
  yield { figure: 'Not compared', value: failed.length, unit: 'loads', max: 0, verdict: failed.join(', ') };
  yield { figure: 'Worse', value: count('worse'), unit: 'rows', max: 0 };
}
