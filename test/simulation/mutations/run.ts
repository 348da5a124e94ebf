/**
 * npm test -- mutations [--seeds N] [--only PATTERN] [--part K/N]: breaks a copy of the product in one place after the other, and
 * requires its test, or one of N seeds of a simulator, to fail. That test or seed must pass without the mutation.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { dataMutations } from './data_mutations.ts';
import { type Mutation, mutations } from './mutations.ts';
import { testedMutations } from './tested_mutations.ts';

const { values } = parseArgs({
  options: {
    seeds: { type: 'string' },
    only: { type: 'string', default: '' },
    part: { type: 'string', default: '1/1' },
  },
});
const [part = 0, parts = 0] = values.part.split('/').map(Number);
if (!/^\d+\/\d+$/.test(values.part) || part < 1 || part > parts)
  throw new Error('--part must be K/N, such as 1/2');
const root = join(import.meta.dirname, '../../..');
const controlPlane = ['test/simulation/run.ts', '--storage=0', '--actors=0'];
const wholeNodes = ['test/simulation/nodes/run.ts', '--rounds=2'];

function copyTree(): string {
  const copy = mkdtempSync(join(tmpdir(), 'torchring-mutations-'));
  for (const path of [
    'package.json',
    'package-lock.json',
    'LICENSE',
    'bin',
    'build',
    'deploy',
    'src',
    'proto',
    'test',
  ]) {
    cpSync(join(root, path), join(copy, path), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  return copy;
}

const run = (cwd: string, words: readonly string[]) =>
  spawnSync(process.execPath, words, { cwd, encoding: 'utf8', maxBuffer: 2 ** 28 });

function runMutated(copy: string, { edits }: Mutation, words: readonly string[]): ReturnType<typeof run> {
  const originals = new Map<string, string>();
  try {
    for (const { file, find, replace } of edits) {
      const path = join(copy, 'src/cluster', file);
      const text = readFileSync(path, 'utf8');
      if (text.split(find).length !== 2) throw new Error(`${file} does not have exactly one: ${find}`);
      if (!originals.has(path)) originals.set(path, text);
      writeFileSync(
        path,
        text.replace(find, () => replace),
      );
    }
    return run(copy, words);
  } finally {
    for (const [path, text] of originals) writeFileSync(path, text);
  }
}

const passing = new Set<string>();

function unlessItAlwaysFails(copy: string, words: readonly string[]): string | undefined {
  const command = words.join(' ');
  if (passing.has(command)) return undefined;
  const { status, stdout, stderr } = run(copy, words);
  if (status !== 0) return `${command} fails without the mutation too: ${stdout}${stderr}`;
  passing.add(command);
  return undefined;
}

/** Undefined when the mutation is noticed; else what is wrong. */
function miss(copy: string, mutation: Mutation): string | undefined {
  const { test, testName = '.' } = mutation;
  if (test !== undefined) {
    const words = [`--test-name-pattern=${testName}`, test];
    const { status, stdout, stderr } = runMutated(copy, mutation, words);
    if (status === 0) return `not noticed by ${test}`;
    return /AssertionError| FAULT /.test(stdout)
      ? unlessItAlwaysFails(copy, words)
      : `the run failed: ${stdout}${stderr}`;
  }
  const [simulator, seedsMax] = dataMutations.includes(mutation) ? [wholeNodes, 200] : [controlPlane, 5_000];
  const seeds = values.seeds ?? seedsMax;
  const { status, stdout, stderr } = runMutated(copy, mutation, [
    ...simulator,
    '--until-failure',
    `--seeds=${seeds}`,
  ]);
  const [found, seed] = /^ {2}seed (\d+).*$/m.exec(stdout) ?? [];
  if (status === 0) return `not noticed in ${seeds} seeds`;
  if (found === undefined) return `the run failed: ${stderr}`;
  process.stdout.write(`${found}\n`);
  return unlessItAlwaysFails(copy, [...simulator, `--first=${seed}`, '--seeds=1']);
}

const copy = copyTree();
let missed = 0;
try {
  for (const mutation of [...mutations, ...dataMutations, ...testedMutations].filter(
    ({ name }, index) => index % parts === part - 1 && RegExp(values.only).test(name),
  )) {
    process.stdout.write(`${mutation.name}\n`);
    const problem = miss(copy, mutation);
    if (problem === undefined) continue;
    process.stdout.write(`  MISSED: ${problem}\n`);
    missed++;
  }
} finally {
  rmSync(copy, { recursive: true, force: true });
}
process.stdout.write(`${missed} missed\n`);
process.exitCode = missed === 0 ? 0 : 1;
