/**
 * Runs a tier of the tests, or the given files, several at a time, and lists the slowest files.
 * Usage: npm test -- [--tier quick|core|slow|all] [--cores N] [--clusters N] [--seed N] [--no-skips] [FILE...]
 */
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type FileResult, runFile } from './run_file.ts';
import { startsProcesses, testFiles } from './tiers.ts';

const slowestShown = 15;
/** `--no-skips` tolerates what no installation can provide: a privilege, or IPv6. */
const isUnavoidable = ({ test, reason }: FileResult['skips'][number]): boolean =>
  /\b(mount|mounted|cgroup|namespaces?|root)\b/.test(reason) || test.includes('IPv6');

const print = (line: string): void => void process.stdout.write(`${line}\n`);

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    tier: { type: 'string', default: 'quick' },
    cores: { type: 'string', default: String(Math.min(8, availableParallelism())) },
    // Clusters that share cores stall each other, and a stall causes real failovers.
    clusters: { type: 'string', default: '1' },
    seed: { type: 'string', default: process.env['TORCHRING_SEED'] ?? '1' },
    'no-skips': { type: 'boolean', default: false },
  },
});
const { tier } = values;
if (tier !== 'quick' && tier !== 'core' && tier !== 'slow' && tier !== 'all')
  throw new Error('--tier must be quick, core, slow or all');
const [cores, clusters] = [Math.floor(Number(values.cores)), Math.floor(Number(values.clusters))];
if (!(cores >= 1 && clusters >= 1)) throw new Error('--cores and --clusters must be at least 1');
if (!/^-?\d+$/.test(values.seed)) throw new Error('--seed must be an integer');
process.env['TORCHRING_SEED'] = values.seed;

// Without it, every test process strips the types of the same modules again.
process.env['NODE_COMPILE_CACHE'] ??= resolve('node_modules/.cache/tests');

/** Each core has a lane. Only the first `clusters` lanes take files that start processes. */
async function runAll(files: readonly string[]): Promise<FileResult[]> {
  const results: FileResult[] = [];
  const drain = async (queue: string[]): Promise<void> => {
    for (let file = queue.shift(); file !== undefined; file = queue.shift()) {
      const result = await runFile(file);
      results.push(result);
      print(`[${results.length}/${files.length}] ${file}\n${result.report}`);
    }
  };
  const withProcesses = files.filter(startsProcesses);
  const computing = files.filter((file) => !startsProcesses(file));
  const lanes = Array.from({ length: Math.max(cores, clusters) }, async (_, lane) => {
    if (lane < clusters) await drain(withProcesses);
    if (lane < cores) await drain(computing);
  });
  await Promise.all(lanes);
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
