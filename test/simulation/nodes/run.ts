/**
 * `npm run test:nodes -- [--seeds N] [--first K] [--rounds N] [--until-failure]`: histories of whole nodes with data on virtual
 * time, from seeds K, K+1, ...; ends with `N passed, M failed`. `--seed S` runs one alone and prints all that happened.
 */
import { parseArgs } from 'node:util';
import { drawHistory, runHistory } from './history.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '200' },
    first: { type: 'string', default: '1' },
    seed: { type: 'string' },
    rounds: { type: 'string', default: '1' },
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
const progressEvery = 200;

const tally = { passed: 0, failed: 0, acknowledged: 0, completeAnswers: 0 };
for (let seed = first; seed < first + count; seed++) {
  const options = drawHistory(seed, rounds);
  const { violation, trace, acknowledged, completeAnswers } = await runHistory(options);
  tally.acknowledged += acknowledged;
  tally.completeAnswers += completeAnswers;
  if (isOne) print(trace.join('\n'));
  if (violation === undefined) tally.passed++;
  else {
    tally.failed++;
    print(`${JSON.stringify(options)}\n  seed ${seed}: ${violation}`);
    print(`  again: npm run test:nodes -- --seed ${seed} --rounds ${rounds}`);
    if (values['until-failure']) break;
  }
  const done = seed - first + 1;
  if (done % progressEvery === 0)
    process.stderr.write(`${done} of ${count} histories, ${tally.failed} failed\n`);
}
print(`${tally.acknowledged} writes acknowledged, ${tally.completeAnswers} complete answers checked`);
print(`${tally.passed} passed, ${tally.failed} failed`);
process.exitCode = tally.failed === 0 ? 0 : 1;
