/** Installs the package with npm, outside the checkout, and runs it. Dependencies come from npm's cache or the registry. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { after, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePortRange, freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';

const checkout = fileURLToPath(new URL('../../../', import.meta.url));
const root = mkdtempSync(join(tmpdir(), 'torchring-package-'));
const source = join(root, 'source');
const installed = join(root, 'global/lib/node_modules/torchring');
const program = join(root, 'global/bin/torchring');
const cache = join(root, 'cache/torchring');
const install = ['install', '--prefer-offline', '--no-audit', '--no-fund'];
/** Without the checkout's own Node on the path, `node` is the machine's, which may be the oldest that is supported. */
const env = {
  ...process.env,
  PATH: process.env['PATH']
    ?.split(delimiter)
    .filter((path) => !path.includes('node_modules'))
    .join(delimiter),
  XDG_CACHE_HOME: join(root, 'cache'),
  NODE_COMPILE_CACHE: undefined,
};

async function run(cwd: string, command: string, ...words: string[]): Promise<string> {
  return (await promisify(execFile)(command, words, { cwd, env, timeout: 900_000 })).stdout;
}

/** Runs `check` once the output matches `ready`, then expects a clean stop. */
async function whileRunning(
  [command = '', ...words]: string[],
  ready: RegExp,
  check: () => Promise<void>,
): Promise<void> {
  const child = spawn(command, words, { cwd: mkdtempSync(join(root, 'run-')), env });
  const exited = once(child, 'exit');
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk) => {
      output += chunk;
    });
  try {
    await until('the start', async () => (ready.test(output) || child.exitCode !== null ? true : undefined));
    assert.match(output, ready);
    await check();
  } finally {
    child.kill('SIGTERM');
    await exited;
  }
  assert.equal(child.exitCode, 0, output);
}

async function assertLocalRuns(command: string): Promise<void> {
  const port = await freePortRange();
  const words = ['local', '--nodes=1', `--base-port=${port}`];
  await whileRunning([command, ...words], /Torchring is up/, async () => {
    const get = async (path: string): Promise<string> =>
      (await fetch(`http://127.0.0.1:${port}${path}`)).text();
    assert.match(await get('/api/v1/query?query=count(up{job=~"t.*(r|x)ing"})'), /,"1"\]/);
    assert.match(await get('/query'), /<script/);
    assert.match(await get('/api/v1/dashboards'), /"uid":"torchring-machine"/);
    await assert.rejects(run(root, command, ...words), {
      code: 2,
      stdout: '',
      stderr: new RegExp(`port ${port} .*--base-port`),
    });
  });
}

function shippedFiles(): string[] {
  return readdirSync(installed, { recursive: true, encoding: 'utf8' }).filter(
    (path) => !path.startsWith('node_modules') && statSync(join(installed, path)).isFile(),
  );
}

let installOutput = '';

// Packs a copy: `prepare` rewrites dist/ui, which other tests are reading.
before(async () => {
  const leftOut = new Set(
    ['.cache', '.git', 'node_modules', 'dist', 'data'].map((name) => join(checkout, name)),
  );
  cpSync(checkout, source, { recursive: true, filter: (path) => !leftOut.has(path) });
  await run(source, 'git', 'init', '--quiet');
  await run(source, 'git', 'add', '.');
  await run(
    source,
    'git',
    '-c',
    'user.name=test',
    '-c',
    'user.email=test@localhost',
    'commit',
    '--quiet',
    '-m',
    'test',
  );
  symlinkSync(join(checkout, 'node_modules'), join(source, 'node_modules'));
  const tarball = (await run(source, join(source, 'build/tarball.sh'), '.')).trim();
  const words = [...install, '--global', `--prefix=${join(root, 'global')}`, join(source, tarball)];
  installOutput = await run(root, 'sh', '-c', 'npm "$@" 2>&1', 'sh', ...words);
});
after(() => rmSync(root, { recursive: true, force: true }));

test('the package holds only runtime files, with source maps and no absolute paths', () => {
  const files = shippedFiles();
  assert.ok(files.includes('dist/server/main.mjs.map'));
  assert.ok(files.includes('dist/torchring.cdx.json'));
  for (const path of files) {
    assert.match(
      path,
      /^(bin\/|deploy\/(grafana\/dashboards|rules)\/|dist\/(server|ui)\/|dist\/torchring\.cdx\.json$|package\.json$|README\.md$|LICENSE$)/,
    );
    const text = readFileSync(join(installed, path), 'utf8').replaceAll('\\\n', '');
    assert.ok(!text.includes(root) && !text.includes(`"${checkout}`), path);
  }
});

test('the tarball installs few packages, without a warning', () => {
  assert.ok(Number(/added (\d+) packages/.exec(installOutput)?.[1]) <= 40, installOutput);
  assert.doesNotMatch(installOutput, /warn/);
});

test('a tarball installation runs a local cluster without writing to itself', async () => {
  const mark = join(root, 'mark');
  writeFileSync(mark, '');
  await assertLocalRuns(program);
  assert.equal(await run(root, 'find', installed, '-newer', mark), '');
});

test('a Prometheus command line starts a node', async () => {
  const [web, alertmanager, cluster] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const config = join(root, 'prometheus.yml');
  writeFileSync(config, 'global: {scrape_interval: 7s}\n');
  const flags = [
    `--config.file=${config}`,
    `--web.listen-address=${web}`,
    `--alertmanager.listen-address=${alertmanager}`,
    `--cluster.listen-address=${cluster}`,
  ];
  await whileRunning([process.execPath, program, ...flags], /level=INFO/, async () => {
    await until('readiness', () =>
      fetch(`http://${web}/-/ready`).then(
        ({ ok }) => ok || undefined,
        () => undefined,
      ),
    );
    assert.match(await (await fetch(`http://${web}/api/v1/status/config`)).text(), /scrape_interval: 7s/);
  });
});

test('the compile cache is private, and a directory that others can write is not used', async () => {
  await run(root, program, '--version');
  assert.equal(statSync(cache).mode & 0o777, 0o700);
  assert.notDeepEqual(readdirSync(cache), []);
  rmSync(cache, { recursive: true });
  mkdirSync(cache);
  chmodSync(cache, 0o777);
  assert.match(await run(root, program, '--version'), /^torchring \d/);
  assert.deepEqual(readdirSync(cache), []);
});

test('an installation from a git URL runs a local cluster', async () => {
  const project = join(root, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{}');
  await run(project, 'npm', ...install, `git+file://${source}`);
  await assertLocalRuns(join(project, 'node_modules/.bin/torchring'));
});
