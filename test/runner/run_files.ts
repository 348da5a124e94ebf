/**
 * Runs the given files and suites of files, several at a time, and lists the slowest files.
 * Usage: npm test -- [SUITE|FILE]... [--cores N] [--clusters N] [--seed N] [--deadline SECONDS] [--no-skips]
 */
import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildProgram } from './build.ts';
import {
  batchesOf,
  fileSuites,
  isExclusive,
  isSimulation,
  startsProcesses,
  testFiles,
} from './file_suites.ts';
import { type FileResult, runBatch } from './run_batch.ts';
import { suiteList } from './suites.ts';

const slowestShown = 15;
/** `--no-skips` tolerates skips that installing software cannot fix: third-party cases, a missing privilege, or no IPv6. */
const isUnavoidable = ({ test, reason }: FileResult['skips'][number]): boolean =>
  /^third-party cases:|\b(mount|mounted|cgroup|namespaces?|root)\b/.test(reason) || test.includes('IPv6');

const print = (line: string): void => void process.stdout.write(`${line}\n`);

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    cores: { type: 'string', default: String(Math.min(8, availableParallelism())) },
    // Clusters that share cores stall each other, and a stall causes real failovers.
    clusters: { type: 'string', default: '1' },
    seed: { type: 'string', default: process.env['TORCHRING_SEED'] ?? '1' },
    deadline: { type: 'string', default: '900' },
    'no-skips': { type: 'boolean', default: false },
  },
});
const wanted = positionals.length > 0 ? positionals : ['quick'];
const isSuite = (word: string): boolean => Object.hasOwn(fileSuites, word);
const unknown = wanted.find((word) => !isSuite(word) && !(word.includes('.') && existsSync(word)));
if (unknown !== undefined) {
  process.stderr.write(
    `"${unknown}" is neither a file nor a suite of files. A suite that is a program runs alone.\n${suiteList()}`,
  );
  process.exit(2);
}
const fileDeadlineMs = Number(values.deadline) * 1000;
if (!(fileDeadlineMs > 0)) throw new Error('--deadline must be a positive number of seconds');
const cores = Math.floor(Number(values.cores));
const clusters = Math.floor(Number(values.clusters));
if (!(cores >= 1 && clusters >= 1)) throw new Error('--cores and --clusters must be at least 1');
if (!/^-?\d+$/.test(values.seed)) throw new Error('--seed must be an integer');
process.env['TORCHRING_SEED'] = values.seed;

// Without it, every test process strips the types of the same modules again.
process.env['NODE_COMPILE_CACHE'] ??= resolve('node_modules/.cache/tests');

// Each batch listens for the exit, to end its process.
process.setMaxListeners(0).on('SIGTERM', () => process.exit(143));

/** There are more lanes than cores, because tests also wait: for disks and timers, and most of all for real nodes. */
async function runAll(files: readonly string[]): Promise<FileResult[]> {
  const results: FileResult[] = [];
  const onResult = (result: FileResult): void => {
    results.push(result);
    const seconds = Math.round(performance.now() / 1000);
    print(`[${results.length}/${files.length}, ${seconds} s] ${result.file}\n${result.report}`);
  };
  let areClustersRunning = false;
  const inLanes = async (
    count: number,
    queue: string[][],
    before?: (batch: string[]) => unknown,
  ): Promise<void> => {
    const lane = async (): Promise<void> => {
      for (let batch = queue.shift(); batch !== undefined; batch = queue.shift()) {
        await before?.(batch);
        const hasNodes = batch.some(startsProcesses);
        await runBatch(batch, {
          fileDeadlineMs,
          isBackground: areClustersRunning && !hasNodes,
          tracksPromises: hasNodes || files.length === 1,
          onResult,
        });
      }
    };
    await Promise.all(Array.from({ length: count }, lane));
  };
  const last = files.filter(isExclusive).map((file) => [file]);
  const others = files.filter((file) => !isExclusive(file));
  const alone = others.filter(startsProcesses).map((file) => [file]);
  const shared = batchesOf(others.filter((file) => !startsProcesses(file)));
  areClustersRunning = alone.length > 0;
  const clustersEnded = inLanes(clusters, alone).then(() => {
    areClustersRunning = false;
  });
  // A simulation keeps a core busy for minutes, and a real node that waits for a core fails over.
  await inLanes(cores + 1, shared, (batch) => batch.some(isSimulation) && clustersEnded);
  await clustersEnded;
  await inLanes(1, last);
  return results;
}

/** The summary repeats each reason, because a CI system may keep only the end of the output. */
function failuresOf({ file, failures, earlier }: FileResult): string[] {
  const after =
    earlier.length > 0
      ? `\n    It shared a process with ${earlier.length} earlier files, from ${earlier[0]} on.`
      : '';
  return failures.map(({ test, reason }) => `${file}: ${test}\n${reason.replace(/^/gm, '    ')}${after}`);
}

const chosen = [...new Set(wanted.flatMap((word) => (isSuite(word) ? testFiles(word) : [word])))];
if (wanted.some(isSuite) || chosen.some(startsProcesses)) buildProgram();
const results = await runAll(chosen);
const skips = results.flatMap(({ file, skips }) => skips.map((skip) => ({ ...skip, file })));
const forbidden = skips.filter((skip) => values['no-skips'] && !isUnavoidable(skip));
const failures = [
  ...results.flatMap(failuresOf),
  ...forbidden.map(({ file, test, reason }) => `${file}: ${test} was skipped: ${reason}`),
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
  const files = new Set(same.map(({ file }) => file));
  print(`Skipped ${same.length} in ${[...files].join(', ')}\n    ${reason}`);
}
if (skips.length > 0) print('docs/design/testing.md says how to enable skipped tests.\n');
for (const failure of failures) print(`✖ ${failure}`);
const totals = { tests: passed + failures.length + skipped, pass: passed, fail: failures.length, skipped };
for (const [name, count] of Object.entries(totals)) print(`ℹ ${name} ${count}`);
print(`ℹ duration_ms ${Math.round(performance.now())}`);
process.exitCode = failures.length > 0 || totals.tests === 0 ? 1 : 0;
