/** Commands whose output cannot be written. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { currentProgram } from '../../harness/node.ts';

const check = ['check', 'config', 'deploy/compose/prometheus.yml'];

/** Without `stdout`, the output goes to a pipe whose reader has gone. */
async function run(words: readonly string[], stdout?: number): Promise<[code: number, stderr: string]> {
  const cwd = new URL('../../../', import.meta.url);
  const child = spawn(process.execPath, [currentProgram, ...words], {
    cwd,
    stdio: ['ignore', stdout ?? 'pipe', 'pipe'],
  });
  child.stdout?.destroy();
  const [[code], stderr] = await Promise.all([
    once(child, 'exit'),
    text(child.stderr as NodeJS.ReadableStream),
  ]);
  return [code as number, stderr.replace('torchring: building the UI\n', '')];
}

test('a closed pipe is silent, and the exit code is that of the command', async () => {
  for (const words of [check, ['--help'], ['version']])
    assert.deepEqual(await run(words), [0, ''], words.join(' '));
  const [code, stderr] = await run([...check, 'missing.yml']);
  assert.equal(code, 1);
  assert.doesNotMatch(stderr, /EPIPE/);
});

test('any other write error is one line and exit code 1', {
  skip: !existsSync('/dev/full'),
}, async (context) => {
  const full = openSync('/dev/full', 'w');
  context.after(() => closeSync(full));
  const [code, stderr] = await run(check, full);
  assert.equal(code, 1);
  assert.match(stderr, /^torchring: failed to write to standard output: ENOSPC.*\n$/);
});
