/**
 * `npm run test:nodes -- [--seeds N] [--first K] [--rounds N] [--until-failure]`: histories of whole nodes with data on virtual
 * time, from seeds K, K+1, ...; ends with `N passed, M failed`. `--seed S` runs one alone and prints all that happened.
 * `--with` and `--without` add features to those of each seed, or remove them. `--traces DIR` saves the
 * trace of each failure.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { drawHistory, runHistory } from './history.ts';
import { allFeatures } from './workload/features.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '200' },
    first: { type: 'string', default: '1' },
    seed: { type: 'string' },
    rounds: { type: 'string', default: '1' },
    traces: { type: 'string' },
    with: { type: 'string', default: '' },
    without: { type: 'string', default: '' },
    'until-failure': { type: 'boolean', default: false },
  },
});
const numberOf = (name: 'seed' | 'seeds' | 'first' | 'rounds'): number => {
  const value = Number(values[name]);
  if (!Number.isSafeInteger(value) || value < 1) throw new Error(`--${name} is to be a number from 1 on`);
  return value;
};
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const isOne = values.seed !== undefined;
const [first, count] = isOne ? [numberOf('seed'), 1] : [numberOf('first'), numberOf('seeds')];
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

const tally = { passed: 0, failed: 0 };
const totals = new Map<string, number>();
for (let seed = first; seed < first + count; seed++) {
  const drawn = drawHistory(seed, rounds);
  const features = allFeatures.filter(
    (one) => added.includes(one) || (drawn.features?.includes(one) && !removed.includes(one)),
  );
  const options = { ...drawn, features };
  const { violation, trace, counts } = await runHistory(options);
  for (const [what, times] of Object.entries(counts)) totals.set(what, (totals.get(what) ?? 0) + times);
  if (isOne) print(trace.join('\n'));
  if (violation === undefined) tally.passed++;
  else {
    tally.failed++;
    if (values.traces !== undefined) writeFileSync(join(values.traces, `${seed}.log`), trace.join('\n'));
    print(`${JSON.stringify(options)}\n  seed ${seed}: ${violation}`);
    print(`  again: npm run test:nodes -- --seed ${seed} --rounds ${rounds}${featureFlags}`);
    if (values['until-failure']) break;
  }
  const done = seed - first + 1;
  if (done % progressEvery === 0)
    process.stderr.write(`${done} of ${count} histories, ${tally.failed} failed\n`);
}
print([...totals].map(([what, times]) => `${times} ${what}`).join(', '));
print(`${tally.passed} passed, ${tally.failed} failed`);
process.exitCode = tally.failed === 0 ? 0 : 1;
