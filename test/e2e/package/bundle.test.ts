/**
 * The program runs from its bundle, which is rebuilt when a source has changed. Without a bundle it runs from
 * its sources.
 */
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';

import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const installation = fileURLToPath(new URL('../../../', import.meta.url));
const root = mkdtempSync(join(tmpdir(), 'torchring-bundle-'));
const cache = join(root, 'dist');

beforeEach(() => {
  rmSync(root, { recursive: true, force: true });
  mkdirSync(join(root, 'node_modules'), { recursive: true });
  for (const name of ['esbuild', '@esbuild'])
    symlinkSync(join(installation, 'node_modules', name), join(root, 'node_modules', name));
  writeFileSync(join(root, 'node_modules/.package-lock.json'), '{}');
  writeFileSync(join(root, 'package.json'), '{ "type": "module" }');
  for (const name of ['bin', 'build'])
    cpSync(join(installation, name), join(root, name), { recursive: true });
  write('src/cli/word.ts', "export const word: string = 'one';\n");
  write(
    'src/cli/main.ts',
    `import { word } from './word.ts';
     const worker = new URL('../node/worker/worker_main.ts', import.meta.url);
     export async function main(): Promise<number> {
       console.log(word as string, new Error().stack?.includes('main.mjs') ? 'bundled' : 'source', import.meta.url);
       await import(worker.href);
       return 0;
     }`,
  );
  write(
    'src/node/worker/worker_main.ts',
    "console.log('worker', new Error().stack?.includes('worker_main.mjs') ? 'bundled' : 'source');\n",
  );
  write('src/server/web/password_thread.ts', 'export {};\n');
  write('src/services/takeover/thread/takeover_thread.ts', 'export {};\n');
});
after(() => rmSync(root, { recursive: true, force: true }));

function write(path: string, text: string): void {
  mkdirSync(join(root, path, '..'), { recursive: true });
  writeFileSync(join(root, path), text);
}

function run(): string {
  return execFileSync(process.execPath, [join(root, 'bin/torchring')], { encoding: 'utf8' });
}

const builds = (): string[] => readdirSync(cache).filter((name) => name.startsWith('server-'));

test('the program runs from the bundle, and finds its files beside the sources', () => {
  const output = run();
  assert.match(output, /^one bundled file:.*\/src\/cli\/main\.ts\nworker bundled\n$/);
  assert.equal(run(), output);
  assert.equal(builds().length, 1);
});

test('libraries are bundled, and a CommonJS one keeps its named exports when it is loaded lazily', () => {
  for (const name of ['outer', 'inner']) write(`node_modules/${name}/package.json`, '{}');
  write('node_modules/outer/index.js', "exports.load = async () => (await import('inner')).word;");
  write('node_modules/inner/index.js', "exports.word = 'inner';");
  write('src/cli/word.ts', "export const word: string = await (await import('outer')).load();\n");
  run();
  for (const name of ['outer', 'inner']) rmSync(join(root, 'node_modules', name), { recursive: true });
  assert.match(run(), /^inner bundled/);
});

test('the bundle keeps constants constant, and changes neither variables nor strings', () => {
  write(
    'src/cli/word.ts',
    "const text = String(process.pid) && `; var x=true`;\nlet changed = '';\nchanged += text;\nexport const word: string = changed;\n",
  );
  assert.match(run(), /^; var x=true bundled/);
  const directory = join(cache, builds()[0] as string);
  const chunks = readdirSync(directory).filter((name) => name.endsWith('.mjs'));
  assert.match(chunks.map((name) => readFileSync(join(directory, name), 'utf8')).join(''), /\bconst text=/);
});

test('a changed source rebuilds the bundle', () => {
  assert.match(run(), /^one bundled/);
  write('src/cli/word.ts', "export const word: string = 'two';\n");
  assert.match(run(), /^two bundled/);
  assert.equal(builds().length, 2);
});

test('modification times that an image has truncated to seconds are not a change', () => {
  run();
  const { inputs } = JSON.parse(readFileSync(join(cache, 'bundle.json'), 'utf8')) as {
    readonly inputs: readonly (readonly [path: string, size: number, changedMs: number])[];
  };
  assert.equal(inputs.length, 10);
  for (const [path, , changedMs] of inputs)
    utimesSync(join(root, path), new Date(), Math.floor(changedMs / 1000));
  run();
  assert.equal(builds().length, 1);
});

test('the sources run if the bundle cannot be written', () => {
  writeFileSync(join(root, 'dist'), 'no folder');
  assert.match(run(), /^one source/);
});

test('without optional dependencies, installing says what is missing, and the sources run', () => {
  for (const name of ['esbuild', '@esbuild']) rmSync(join(root, 'node_modules', name));
  // Copies, because a link would find the binaries beside its target.
  for (const name of ['esbuild/lib', 'esbuild/package.json', 'rolldown', '@rolldown/pluginutils'])
    cpSync(join(installation, 'node_modules', name), join(root, 'node_modules', name), {
      recursive: true,
      dereference: true,
    });
  write('node_modules/vite/cli.mjs', "import 'rolldown';\n");
  write(
    'package.json',
    JSON.stringify({ type: 'module', scripts: { 'build:ui': 'node node_modules/vite/cli.mjs' } }),
  );
  const prepare = (command: string) =>
    spawnSync(process.execPath, [join(root, 'build/prepare.mjs')], {
      encoding: 'utf8',
      env: { ...process.env, npm_command: command },
    });
  const { status, stderr } = prepare('ci');
  assert.equal(status, 0, stderr);
  assert.match(
    stderr,
    /^.*\ntorchring: the server bundle was not built: .*--omit=optional\ntorchring: the UI was not built: .*--omit=optional\n$/,
  );
  assert.match(run(), /^one source/);
  assert.equal(prepare('pack').status, 1);
});

test('a source with a syntax error is reported, and the program then fails on it', () => {
  write('src/cli/word.ts', 'export const word = ;\n');
  assert.throws(run, /running from source.*\n(.*\n)*.*word\.ts/);
});

test('processes that start together share one build, despite a lock left by a dead process', async () => {
  write('dist/lock', execFileSync(process.execPath, ['-p', 'process.pid'], { encoding: 'utf8' }));
  run();
  write('src/cli/word.ts', "export const word: string = 'two';\n");
  const starts = [1, 2, 3, 4].map(() => promisify(execFile)(process.execPath, [join(root, 'bin/torchring')]));
  for (const { stdout } of await Promise.all(starts)) assert.match(stdout, /^two bundled/);
  assert.equal(builds().length, 2);
});

test('a change in an imported JSON file rebuilds the bundle', () => {
  write('src/cli/word.ts', "export { default as word } from './word.json' with { type: 'json' };\n");
  for (const word of ['first', 'second']) {
    write('src/cli/word.json', JSON.stringify(word));
    assert.ok(run().startsWith(`${word} bundled`));
  }
});

test('a built UI is rebuilt after a change in ui/, but not after one in src/', () => {
  const page = (): string => readFileSync(join(root, 'dist/ui/index.html'), 'utf8');
  write(
    'package.json',
    JSON.stringify({ type: 'module', scripts: { 'build:ui': 'cp ui/index.html dist/ui/' } }),
  );
  write('ui/index.html', 'source');
  assert.match(run(), /^one bundled/);
  write('dist/ui/index.html', 'built');
  write('src/cli/word.ts', "export const word: string = 'two';\n");
  assert.match(run(), /^two bundled/);
  assert.equal(page(), 'built');
  write('ui/index.html', 'changed');
  assert.match(run(), /^two bundled/);
  assert.equal(page(), 'changed');
});
