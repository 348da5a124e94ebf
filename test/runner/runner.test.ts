import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { waitMs } from '../../src/lib/base/testing/until.ts';
import { allTests, batchesOf, fileSuites, suiteOf, testFiles } from './file_suites.ts';
import { longSuites } from './suites.ts';

const directory = mkdtempSync(join(tmpdir(), 'torchring-runner-'));
after(() => rmSync(directory, { recursive: true }));

/** The runner takes its working directory for the repository, so files in src/ share a process and others do not. */
function runIn(
  folder: string,
  bodies: readonly string[],
  ...flags: string[]
): { status: number | null; stdout: string } {
  mkdirSync(join(directory, folder), { recursive: true });
  const files = bodies.map((body, i) => {
    const file = join(folder, `${i}.mjs`);
    writeFileSync(join(directory, file), `import { after, test } from 'node:test';\n${body}`);
    return file;
  });
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
  const cwd = files.length > 0 ? directory : undefined;
  return spawnSync(process.execPath, [join(import.meta.dirname, 'run.ts'), ...flags, ...files], {
    env,
    cwd,
    encoding: 'utf8',
  });
}

const run = (bodies: readonly string[], ...flags: string[]) => runIn('src/part', bodies, ...flags);

test('every file is in exactly one suite, and a new one under test/ is not run before a change lands', () => {
  assert.deepEqual(
    Object.keys(fileSuites)
      .flatMap((suite) => testFiles(suite))
      .sort(),
    globSync(allTests).sort(),
  );
  assert.ok(testFiles('quick').includes('test/e2e/node/processes.test.ts'));
  assert.deepEqual(['test/new/a.test.ts', 'src/new/a.test.ts'].map(suiteOf), ['features', 'quick']);
});

test('the shard store and the simulations of failover, partition and deletion run before a change lands', () => {
  const risky = globSync([
    'src/storage/tsdb/shard/**/*.test.ts',
    'test/simulation/nodes/scenarios/*/{authority,deletion,failover,partition,second_opinion}.test.ts',
  ]);
  assert.deepEqual(new Set(risky.map(suiteOf)), new Set(['core']));
});

test('a pattern that matches no file is an error, also within braces', () => {
  const files = globSync(allTests).filter((file) => !file.startsWith('test/tidy/'));
  assert.throws(() => testFiles('quick', files), /no test file matches test\/tidy\/\*/);
});

test('files that start processes run one at a time, however many cores there are', () => {
  const lock = JSON.stringify(join(directory, 'lock'));
  const body = `import { mkdirSync, rmdirSync } from 'node:fs';
    test('a', (_, done) => { mkdirSync(${lock}); setTimeout(() => done(rmdirSync(${lock})), 300); });`;
  assert.equal(runIn('test/new', [body, body], '--cores=8').status, 0);
});

test('files share a process by folder', () => {
  const files = ['test/a/b/c.ts', 'src/a/b/c.ts', 'src/a/d.ts', 'test/a/e.ts'];
  assert.deepEqual(batchesOf(files), [[files[1], files[2]], [files[0]], [files[3]]]);
});

test('a large folder of simulations is divided evenly, and comes last', () => {
  const files = [...Array.from({ length: 10 }, (_, i) => `test/simulation/${i}.ts`), 'src/a/b.ts'];
  const batches = batchesOf(files);
  assert.deepEqual(
    batches.map((batch) => batch.length),
    [1, 5, 5],
  );
  assert.deepEqual(batches.flat().sort(), files.sort());
});

test('simulations start after the real clusters have ended, and an exclusive file after all others', () => {
  const [exclusive, cluster] = ['test/e2e/node/drill_load.test.ts', 'test/e2e/node/cluster.mjs'];
  mkdirSync(join(directory, 'test/e2e/node'), { recursive: true });
  writeFileSync(join(directory, exclusive), '');
  writeFileSync(join(directory, cluster), 'setTimeout(() => {}, 700);');
  const { stdout } = runIn('test/simulation', ["test('a', () => {});"], '--clusters=2', exclusive, cluster);
  assert.deepEqual(stdout.match(/(?<= s\] ).*/g), [cluster, 'test/simulation/0.mjs', exclusive]);
});

test('each slow suite of files is a job of .ci/full, and each job runs in the hosted workflow', () => {
  const jobs: string[] =
    spawnSync(join(import.meta.dirname, '../../.ci/full'), ['--list'], { encoding: 'utf8' }).stdout.match(
      /^\S+/gm,
    ) ?? [];
  assert.deepEqual(
    Object.keys(fileSuites).filter((name) => !jobs.includes(name)),
    ['quick', 'core'],
  );
  const workflow = readFileSync('.github/workflows/checks.yml', 'utf8');
  assert.deepEqual(workflow.match(/(?<=- full ).*/g), jobs);
});

test('the hosted workflow provides all third-party cases', () => {
  const variables = globSync('test/**/*.test.ts').flatMap(
    (file) => readFileSync(file, 'utf8').match(/(?<=third-party cases: set )TORCHRING_\w+/g) ?? [],
  );
  assert.notEqual(variables.length, 0);
  const workflow = readFileSync('.github/workflows/checks.yml', 'utf8');
  for (const variable of variables) assert.ok(workflow.includes(`${variable}: `), variable);
});

test('files that share a process keep their hooks and environment variables to themselves', () => {
  const first = `import { beforeEach } from 'node:test';
    globalThis.seen = [];
    beforeEach(() => seen.push('before'));
    after(() => seen.push('after'));
    test('a', () => { process.env.LEAKED = 'yes'; });`;
  const second = "test('b', () => console.log([...seen, process.env.LEAKED ?? 'clean'].join()));";
  const { status, stdout } = run([first, second]);
  assert.equal(status, 0, stdout);
  assert.match(stdout, /^before,after,clean$/m);
});

test('each kind of failure is attributed to its file, and the later files still run', () => {
  const cases = [
    ["test('a', () => { throw new Error('first'); });", /^a\n {4}Error: first\n/],
    ["test('a', () => {}); after(() => { throw new Error('second'); });", /Error: second/],
    ["test('a', () => { setTimeout(() => { throw new Error('third'); }, 20); });", /Error: third/],
    ["test('a', () => { setTimeout(() => Promise.reject(new Error('fourth')), 20); });", /Error: fourth/],
    ["test('a', () => {}); throw new Error('fifth');", /^\S+\n {4}Error: fifth/],
    ["import './absent.mjs';", /Cannot find module/],
    ["test('a', () => process.kill(process.pid, 'SIGKILL'));", /^the process ended with SIGKILL/],
    ["test('a', () => process.exit(0));", /^the process ended with exit code 0/],
  ] as const;
  const { status, stdout } = run([...cases.map(([body]) => body), "test('the last', () => {});"]);
  assert.equal(status, 1);
  const failures = stdout.slice(stdout.indexOf('Slowest files:')).split(/^✖ /m).slice(1);
  assert.equal(failures.length, cases.length, stdout);
  for (const [i, [, reason]] of cases.entries()) {
    const prefix = `src/part/${i}.mjs: `;
    assert.match(failures.find((text) => text.startsWith(prefix))?.slice(prefix.length) ?? stdout, reason);
  }
  assert.match(stdout, /^✔ the last/m);
});

test('a late error fails a file that runs alone, and names its test', () => {
  const { status, stdout } = run([
    "test('a', () => { setTimeout(() => { throw new Error('late'); }, 20); });",
  ]);
  assert.equal(status, 1);
  assert.match(stdout, /^✖ src\/part\/0\.mjs: exit code 1\n {4}Error: Test "a" .*Error: late/m);
});

test('a file that keeps its process alive fails at the deadline', () => {
  const { status, stdout } = run(["test('a', () => { setInterval(() => {}, 100); });"], '--deadline=1');
  assert.equal(status, 1);
  assert.match(stdout, /^✖ src\/part\/0\.mjs: not finished within 1 s/m);
});

for (const [what, end, status] of [
  ['runner', 'process.kill(process.ppid)', 143],
  ['file', 'process.exit(1)', 1],
])
  test(`a ${what} that ends takes the processes of its tests with it`, {
    skip: spawnSync('pgrep').error !== undefined && 'needs pgrep',
  }, async (context) => {
    const server = createServer().listen(0, '127.0.0.1');
    context.after(() => server.close());
    await once(server, 'listening');
    const node = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1', () => console.log('up'))`;
    const body = `import { spawn } from 'node:child_process';
    spawn(process.execPath, ['-e', ${JSON.stringify(node)}]).stdout.on('data', () => ${end});`;
    assert.equal(run([body]).status, status);
    const [socket] = await once(server, 'connection');
    context.after(() => socket.destroy());
    await once(socket.resume(), 'close', { signal: AbortSignal.timeout(waitMs) });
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
  assert.equal(run(["test('a', { skip: 'third-party cases: set A' }, () => {});"], '--no-skips').status, 0);
});

test('a property test draws the same cases in every run, and others with --fresh-seeds', () => {
  const body = `import * as fc from '${import.meta.resolve('fast-check')}';
    test('drew ' + await fc.sample(fc.uuid(), { numRuns: 3 }), () => {});`;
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
    assert.equal(name in fileSuites, false, name);
    assert.notDeepEqual(globSync(program.slice(-1)), [], name);
    // The first four run on each change. The last needs a newer Prometheus than .ci/install has.
    if (!['upgrade', 'rollback', 'chart', 'stack', 'ingestion'].includes(name))
      assert.match(nightly, new RegExp(` ${name}\\n`));
  }
  const { status, stdout } = run([], 'fuzz-promql', '--texts', '10', '--fresh-seeds');
  assert.equal(status, 0);
  assert.match(stdout, /^To repeat this run: npm test -- fuzz-promql --texts 10 --seed=\d+\n/);
  assert.equal(run([], 'fuzz-promql', '--no-such-option').status, 1);
  assert.equal(run([], 'absent').status, 2);
});
