/**
 * npm run test:mutations -- [--seeds N] [--only TEXT]: breaks a copy of the product in one place after the other, and
 * shows after how many seeds the simulator notices. Fails when it doesn't notice within N, or when a mutation no longer
 * fits the source.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { dataMutations } from './data_mutations.ts';
import { type Mutation, mutations } from './mutations.ts';

const { values } = parseArgs({
  // The rarest fault, a forgotten vote, takes about 2,000 seeds to show.
  options: { seeds: { type: 'string', default: '5000' }, only: { type: 'string', default: '' } },
});
const root = join(import.meta.dirname, '../../..');
const controlPlane = ['test/simulation/run.ts', '--storage=0', '--actors=0'];
const wholeNodes = ['test/simulation/nodes/run.ts', '--rounds=2'];

function copyTree(): string {
  const copy = mkdtempSync(join(tmpdir(), 'torchring-mutations-'));
  for (const path of ['package.json', 'src', 'proto/gen', 'test']) {
    cpSync(join(root, path), join(copy, path), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(copy, 'node_modules'));
  return copy;
}

/** Undefined when the simulator noticed; else what is wrong. */
function miss(copy: string, mutation: Mutation): string | undefined {
  const originals = new Map<string, string>();
  try {
    for (const { file, find, replace } of mutation.edits) {
      const path = join(copy, 'src/cluster', file);
      const text = readFileSync(path, 'utf8');
      if (text.split(find).length !== 2) return `${file} does not have exactly one: ${find}`;
      if (!originals.has(path)) originals.set(path, text);
      writeFileSync(
        path,
        text.replace(find, () => replace),
      );
    }
    if (mutation.test !== undefined) return runTest(copy, mutation.test);
    return runSeeds(copy, dataMutations.includes(mutation) ? wholeNodes : controlPlane);
  } finally {
    for (const [path, text] of originals) writeFileSync(path, text);
  }
}

function runTest(copy: string, file: string): string | undefined {
  const { status, stdout } = spawnSync(process.execPath, ['--test', file], { cwd: copy, encoding: 'utf8' });
  if (status === 0) return `not noticed by ${file}`;
  if (!stdout.includes('AssertionError')) return `the run failed: ${stdout}`;
  process.stdout.write(`  ${file} fails\n`);
  return undefined;
}

function runSeeds(copy: string, simulator: readonly string[]): string | undefined {
  const words = [...simulator, '--until-failure', `--seeds=${values.seeds}`];
  const { status, stdout, stderr } = spawnSync(process.execPath, words, { cwd: copy, encoding: 'utf8' });
  const [, found] = /^ {2}(seed .*)$/m.exec(stdout) ?? [];
  if (found !== undefined) process.stdout.write(`  ${found}\n`);
  if (status === 0) return `not noticed in ${values.seeds} seeds`;
  return found === undefined ? `the run failed: ${stderr}` : undefined;
}

const copy = copyTree();
let missed = 0;
try {
  for (const mutation of [...mutations, ...dataMutations].filter(({ name }) => name.includes(values.only))) {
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
