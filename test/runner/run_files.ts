/**
 * Runs a tier of the tests, or the given files, several at a time, and lists the slowest files.
 * Usage: npm test -- [--tier quick|slow|all] [--cores N] [--seed N] [--no-skips] [FILE...]
 */
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type FileResult, runFile } from './run_file.ts';
import { coresFor, runsInBackground, testFiles } from './tiers.ts';

const slowestShown = 15;
/** `--no-skips` tolerates what no installation can provide: a privilege, or IPv6. */
const isUnavoidable = ({ test, reason }: FileResult['skips'][number]): boolean =>
  /\b(mount|mounted|cgroup|namespaces?|root)\b/.test(reason) || test.includes('IPv6');

const print = (line: string): void => void process.stdout.write(`${line}\n`);

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tier: { type: 'string', default: 'quick' },
    // Slightly more than there are: even a busy test waits at times.
    cores: { type: 'string', default: String(Math.min(8, availableParallelism()) + 0.5) },
    seed: { type: 'string', default: process.env['TORCHRING_SEED'] ?? '1' },
    'no-skips': { type: 'boolean', default: false },
  },
});
const { tier } = values;
if (tier !== 'quick' && tier !== 'slow' && tier !== 'all')
  throw new Error('--tier must be quick, slow or all');
const cores = Math.floor(Number(values.cores) * 4) / 4;
if (!(cores >= 1)) throw new Error('--cores must be at least 1');
if (!/^-?\d+$/.test(values.seed)) throw new Error('--seed must be an integer');
process.env['TORCHRING_SEED'] = values.seed;

// Without it, every test process strips the types of the same modules again.
process.env['NODE_COMPILE_CACHE'] ??= resolve('node_modules/.cache/tests');

async function runAll(files: readonly string[]): Promise<FileResult[]> {
  const results: FileResult[] = [];
  const run = async (file: string, isInBackground: boolean): Promise<void> => {
    const result = await runFile(file, isInBackground);
    results.push(result);
    print(`[${results.length}/${files.length}] ${file}\n${result.report}`);
  };
  const background = files.filter(runsInBackground);
  const runBackground = async (): Promise<void> => {
    for (let file = background.shift(); file !== undefined; file = background.shift()) await run(file, true);
  };
  const firstLane = runBackground();
  const running = new Set<Promise<void>>();
  let freeCores = cores;
  for (const file of files.filter((one) => !runsInBackground(one))) {
    const needed = Math.min(cores, coresFor(file));
    while (needed > freeCores) await Promise.race(running);
    freeCores -= needed;
    const done = run(file, false).then(() => {
      freeCores += needed;
      running.delete(done);
    });
    running.add(done);
  }
  const moreLanes = Array.from({ length: Math.floor(cores) - 1 }, runBackground);
  await Promise.all([...running, firstLane, ...moreLanes]);
  return results;
}

const results = await runAll(positionals.length > 0 ? positionals : testFiles(tier));
const skips = results.flatMap((result) => result.skips);
const forbidden = skips.filter((skip) => values['no-skips'] && !isUnavoidable(skip));
const failures = [
  ...results.flatMap((result) => result.failures),
  ...forbidden.map(({ test, reason }) => `${test} was skipped: ${reason}`),
];
const passed = results.reduce((sum, result) => sum + result.passed, 0);
const skipped = skips.length - forbidden.length;

print('Slowest files:');
for (const { file, durationMs } of results
  .sort((a, b) => b.durationMs - a.durationMs)
  .slice(0, slowestShown)) {
  print(`${(durationMs / 1000).toFixed(1).padStart(8)} s  ${file}`);
}
print('');
for (const [reason, same] of Map.groupBy(skips, (skip) => skip.reason)) {
  const files = new Set(same.map(({ test }) => test.slice(0, test.indexOf(': '))));
  print(`Skipped ${same.length} in ${[...files].join(', ')}\n    ${reason}`);
}
if (skips.length > 0) print('CONTRIBUTING.md says how to enable skipped tests.\n');
for (const failure of failures) print(`✖ ${failure}`);
const totals = { tests: passed + failures.length + skipped, pass: passed, fail: failures.length, skipped };
for (const [name, count] of Object.entries(totals)) print(`ℹ ${name} ${count}`);
print(`ℹ duration_ms ${Math.round(performance.now())}`);
process.exitCode = failures.length > 0 || totals.tests === 0 ? 1 : 0;
