import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { longSuites } from './suites.ts';
import { testFiles, tierOf } from './tiers.ts';

const directory = mkdtempSync(join(tmpdir(), 'torchring-runner-'));
after(() => rmSync(directory, { recursive: true }));

function run(bodies: readonly string[], ...flags: string[]): { status: number | null; stdout: string } {
  const files = bodies.map((body, i) => {
    const file = join(directory, `${i}.mjs`);
    writeFileSync(file, `import { after, test } from 'node:test';\n${body}`);
    return file;
  });
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  return spawnSync(process.execPath, [join(import.meta.dirname, 'run.ts'), ...flags, ...files], {
    env,
    encoding: 'utf8',
  });
}

test('every file is in exactly one tier, and a new one under test/ is slow', () => {
  assert.deepEqual(
    [...testFiles('quick'), ...testFiles('core'), ...testFiles('slow')].sort(),
    testFiles('all').sort(),
  );
  assert.ok(testFiles('quick').includes('test/scenario/processes.test.ts'));
  assert.deepEqual(['test/new/a.test.ts', 'src/new/a.test.ts'].map(tierOf), ['slow', 'quick']);
});

test('a pattern that matches no file is an error, also within braces', () => {
  const files = testFiles('all').filter((file) => !file.startsWith('test/tidy/'));
  assert.throws(() => testFiles('quick', files), /no test file matches test\/tidy\/\*/);
});

test('files that start processes run one at a time, however many cores there are', () => {
  const lock = JSON.stringify(join(directory, 'lock'));
  const body = `import { mkdirSync, rmdirSync } from 'node:fs';
    test('a', (_, done) => { mkdirSync(${lock}); setTimeout(() => done(rmdirSync(${lock})), 300); });`;
  assert.equal(run([body, body], '--cores=8').status, 0);
});

test('a failed test, a failed hook, a crash and a late error each fail the run', () => {
  const bodies = [
    "test('a', () => { throw new Error('first'); });",
    "test('a', () => {}); after(() => { throw new Error('second'); });",
    "test('a', () => process.kill(process.pid, 'SIGKILL'));",
    "test('a', () => { setTimeout(() => { throw new Error('fourth'); }, 20); });",
  ];
  const { status, stdout } = run(bodies);
  assert.equal(status, 1);
  for (const i of bodies.keys()) assert.match(stdout, new RegExp(`^✖ .*/${i}\\.mjs: `, 'm'));
  for (const message of ['first', 'second', 'fourth'])
    assert.ok(stdout.includes(`Error: ${message}`), stdout);
  assert.match(stdout.slice(stdout.indexOf('Slowest files:')), /0\.mjs: a\n {4}Error: first\n/);
});

test('a skip fails the run only with --no-skips', () => {
  const bodies = ["test('a', () => {}); test('b', { skip: 'no peers' }, () => {});"];
  const { status, stdout } = run(bodies);
  assert.equal(status, 0);
  assert.match(
    stdout,
    /Slowest files:\n.*0\.mjs\n\nSkipped 1 in .*0\.mjs\n {4}no peers\n.*\n\nℹ tests 2\nℹ pass 1\nℹ fail 0\nℹ skipped 1\n/,
  );
  assert.equal(run(bodies, '--no-skips').status, 1);
});

test('a property test draws the same cases in every run, and others with --fresh-seeds', () => {
  const body = `import fc from '${import.meta.resolve('fast-check')}';
    test('drew ' + fc.sample(fc.uuid(), 3), () => {});`;
  const drawn = ({ stdout }: { stdout: string }) => /drew \S+/.exec(stdout)?.[0] ?? assert.fail(stdout);
  const usual = drawn(run([body]));
  assert.equal(drawn(run([body])), usual);
  const fresh = run([body], '--fresh-seeds');
  assert.notEqual(drawn(fresh), usual);
  const seed = /--seed=\d+/.exec(fresh.stdout)?.[0] ?? assert.fail(fresh.stdout);
  assert.equal(drawn(run([body], seed)), drawn(fresh));
});

test('suites are listed, exist, get their options and a fresh seed, and run every night', () => {
  const nightly = readFileSync('.github/workflows/nightly.yml', 'utf8');
  const { stdout: list } = run([], '--list');
  for (const [name, { program }] of Object.entries(longSuites)) {
    assert.match(list, new RegExp(`^${name} +\\w`, 'm'));
    assert.notDeepEqual(globSync(program.slice(-1)), [], name);
    // These run on each change.
    if (!['upgrade', 'rollback', 'chart'].includes(name)) assert.match(nightly, new RegExp(` ${name}\\n`));
  }
  const { status, stdout } = run([], '--suite', 'fuzz-promql', '--texts', '10', '--fresh-seeds');
  assert.equal(status, 0);
  assert.match(stdout, /^To repeat this run: npm test -- --suite fuzz-promql --seed=\d+ --texts 10\n/);
  assert.equal(run([], '--suite', 'fuzz-promql', '--no-such-option').status, 1);
  assert.equal(run([], '--suite', 'absent').status, 2);
});
