/**
 * `npm test -- nodes [--seeds N] [--first K] [--rounds N] [--until-failure]`: histories of whole nodes with data on virtual
 * time, from seeds K, K+1, ...; ends with `N passed, M failed`. `--seed S` runs one alone and prints all that happened.
 * `--with` and `--without` add features to those of each seed, or remove them. `--traces DIR` saves the
 * trace of each failure. `--shrink` reduces each failing schedule, and `--schedule JSON` runs one. `--branches FILE` lists
 * the branches that few seeds reach. `--results FILE` records each seed, and skips those that the file has already.
 */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Branches } from './scenarios/random/branches.ts';
import type { HistoryOptions } from './scenarios/random/history.ts';
import { shrink } from './scenarios/random/shrink.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '200' },
    first: { type: 'string', default: '1' },
    seed: { type: 'string' },
    rounds: { type: 'string', default: '1' },
    schedule: { type: 'string' },
    shrink: { type: 'boolean', default: false },
    branches: { type: 'string' },
    results: { type: 'string' },
    traces: { type: 'string' },
    with: { type: 'string', default: '' },
    without: { type: 'string', default: '' },
    'until-failure': { type: 'boolean', default: false },
  },
});
const branches =
  values.branches === undefined
    ? undefined
    : await Branches.of(() => import('./scenarios/random/history.ts'));
const { drawHistory, runHistory } = await import('./scenarios/random/history.ts');
const { allFeatures } = await import('./simulator/workload/features.ts');
const schedule: HistoryOptions | undefined = values.schedule && JSON.parse(values.schedule);
const numberOf = (name: 'seed' | 'seeds' | 'first' | 'rounds'): number => {
  const value = Number(values[name]);
  if (!Number.isSafeInteger(value) || value < 1) throw new Error(`--${name} is to be a number from 1 on`);
  return value;
};
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const isOne = (schedule ?? values.seed) !== undefined;
const [first, count] = isOne
  ? [schedule?.seed ?? numberOf('seed'), 1]
  : [numberOf('first'), numberOf('seeds')];
const rounds = numberOf('rounds');
const featuresOf = (name: 'with' | 'without'): string[] => {
  const names = values[name].split(',').filter((one) => one !== '');
  if (names.every((one) => allFeatures.some((feature) => feature === one))) return names;
  throw new Error(`--${name} takes a comma-separated list of: ${allFeatures.join(', ')}`);
};
const [added, removed] = [featuresOf('with'), featuresOf('without')];
const featureFlags = (['with', 'without'] as const)
  .map((name) => values[name] && ` --${name} ${values[name]}`)
  .join('');
const progressEvery = 200;

const recorded =
  values.results === undefined ? '' : readFileSync(values.results, { encoding: 'utf8', flag: 'a+' });
const outcomes = new Map(
  [...recorded.matchAll(/^(\d+) (passed|failed)/gm)].map(([, seed, outcome]) => [
    Number(seed),
    outcome as 'passed' | 'failed',
  ]),
);

/** Two violations are of one kind if they differ only in names and numbers. */
const kindOf = (violation = ''): string => violation.replace(/^.*? from [\d.]+|\(.*|\S*\d\S*/g, '');

const tally = { passed: 0, failed: 0 };
const totals = new Map<string, number>();
for (let seed = first; seed < first + count; seed++) {
  const known = outcomes.get(seed);
  if (known !== undefined) {
    tally[known]++;
    continue;
  }
  const drawn = schedule ?? drawHistory(seed, rounds);
  const features = allFeatures.filter(
    (one) => added.includes(one) || (drawn.features?.includes(one) && !removed.includes(one)),
  );
  const options = { ...drawn, features };
  const { violation, trace, counts } = await runHistory(options);
  for (const [what, times] of Object.entries(counts)) totals.set(what, (totals.get(what) ?? 0) + times);
  await branches?.count();
  if (values.results !== undefined)
    appendFileSync(values.results, `${seed} ${violation === undefined ? 'passed' : `failed ${violation}`}\n`);
  if (isOne) print(trace.join('\n'));
  if (violation === undefined) tally.passed++;
  else {
    tally.failed++;
    if (values.traces !== undefined) writeFileSync(join(values.traces, `${seed}.log`), trace.join('\n'));
    print(`${JSON.stringify(options)}\n  seed ${seed}: ${violation}`);
    if (schedule === undefined)
      print(`  again: npm test -- nodes --seed ${seed} --rounds ${rounds}${featureFlags}`);
    if (values.shrink) {
      const smallest = await shrink(
        options,
        async (one) => kindOf((await runHistory(one)).violation) === kindOf(violation),
      );
      print(`  shrunk: npm test -- nodes --schedule '${JSON.stringify(smallest)}'`);
    }
    if (values['until-failure']) break;
  }
  const done = seed - first + 1;
  if (done % progressEvery === 0)
    process.stderr.write(`${done} of ${count} histories, ${tally.failed} failed\n`);
}
print([...totals].map(([what, times]) => `${times} ${what}`).join(', '));
if (branches !== undefined) {
  const seedsMax = Math.ceil(count / 50);
  const rare = branches.reachedByAtMost(seedsMax);
  writeFileSync(
    values.branches as string,
    rare.map(({ seeds, place, code }) => `${seeds}\t${place}\t${code}\n`).join(''),
  );
  const unreached = rare.filter(({ seeds }) => seeds === 0).length;
  print(
    `No seed reached ${unreached} branches, and at most ${seedsMax} reached ${rare.length - unreached} more; see ${values.branches}`,
  );
}
print(`${tally.passed} passed, ${tally.failed} failed`);
process.exitCode = tally.failed === 0 ? 0 : 1;
