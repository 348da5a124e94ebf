/**
 * `npm test -- [SUITE|FILE]... [--fresh-seeds] [OPTION...]`: runs test files, or a suite that is a program, and passes the other options on.
 * `--fresh-seeds` starts at a random seed, which it prints. `--list` names the suites.
 */
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { buildProgram } from './build.ts';
import { startsProcesses } from './file_suites.ts';
import { longSuites, suiteList } from './suites.ts';

const given = process.argv.slice(2);
const words = given.filter((word) => word !== '--fresh-seeds');
const long = longSuites[words[0] ?? ''];
const { program, seedOption } = long ?? {
  program: [`${import.meta.dirname}/run_files.ts`],
  seedOption: '--seed',
};

async function run(): Promise<number> {
  if (words.length < given.length && seedOption !== undefined) {
    words.push(`${seedOption}=${randomInt(1e9)}`);
    process.stdout.write(`To repeat this run: npm test -- ${words.join(' ')}\n`);
  }
  if (long?.program.some(startsProcesses)) buildProgram();
  const options = long === undefined ? words : words.slice(1);
  const child = spawn(process.execPath, [...program, ...options], { stdio: 'inherit' });
  process.on('SIGTERM', () => {
    child.kill();
    process.exit(143);
  });
  const [code] = await once(child, 'exit');
  return code ?? 1;
}

if (words.includes('--list')) process.stdout.write(suiteList());
else process.exitCode = await run();
