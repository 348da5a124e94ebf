/**
 * Runs the test files in its arguments one after the other, and sends each outcome to the parent process. The files share
 * loaded modules and optimized code. Each has its own hooks, and ends when it leaves the event loop empty, as a process would.
 */
import asyncHooks from 'node:async_hooks';
import { writeSync } from 'node:fs';
import { flushCompileCache } from 'node:module';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { TestEvent } from 'node:test/reporters';
import { setImmediate as turn } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import * as fc from 'fast-check';
import { descendantsOf, killIfRunning } from './descendants.ts';

const reasonLengthMax = 2_000;
const { values, positionals: files } = parseArgs({
  args: process.argv.splice(2),
  allowPositionals: true,
  options: { 'track-promises': { type: 'boolean' } },
});

// Once this process has ended, the nodes of a failed test get another parent, and the runner can no longer find them.
process.on('exit', () => {
  for (const pid of descendantsOf(process.pid)) killIfRunning(pid);
});

// node:test tracks every promise to name the test behind an uncaught error, which takes up to half of a test's time. Without
// that, it cannot abort the test either, so such an error ends the process.
if (values['track-promises'] !== true) {
  const { createHook } = asyncHooks;
  asyncHooks.createHook = (callbacks) => createHook({ ...callbacks, trackPromises: false });
  for (const event of ['uncaughtException', 'unhandledRejection']) {
    process.on(event, (error) => {
      writeSync(process.stderr.fd, `${event}: ${reasonOf(error)}\n`);
      process.exit(1);
    });
  }
}
const { run } = await import('node:test');
const { spec } = await import('node:test/reporters');

export interface Outcome {
  readonly passed: number;
  readonly failures: readonly { readonly test: string; readonly reason: string }[];
  readonly skips: readonly { readonly test: string; readonly reason: string }[];
  readonly report: string;
}

function reasonOf(error: unknown): string {
  const isWrapper = error instanceof Error && 'failureType' in error;
  const cause = isWrapper ? (error.cause ?? error) : error;
  return (cause instanceof Error ? (cause.stack ?? cause.message) : String(cause)).slice(0, reasonLengthMax);
}

async function runFile(file: string): Promise<Outcome> {
  const environment = { ...process.env };
  const events: TestEvent[] = await run({ files: [file], isolation: 'none' }).toArray();
  for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
  Object.assign(process.env, environment);

  const passes = events.flatMap(({ type, data }) => (type === 'test:pass' ? [data] : []));
  const skips = passes.filter(({ skip }) => skip !== undefined && skip !== false);
  const failures = events.flatMap(({ type, data }) =>
    type === 'test:fail' ? [{ test: data.name, reason: reasonOf(data.details.error) }] : [],
  );
  // An error outside a running test is only a diagnostic, and sets the exit code.
  const errors = events.flatMap(({ type, data }) =>
    type === 'test:diagnostic' && data.message.startsWith('Error: ') ? [data.message] : [],
  );
  if (process.exitCode) failures.push({ test: `exit code ${process.exitCode}`, reason: errors.join('\n') });
  process.exitCode = 0;
  // The runner drops an error that the file throws after it has declared a test. A second import repeats it.
  if (failures.length === 0) {
    await import(pathToFileURL(file).href).catch((error) =>
      failures.push({ test: 'loading', reason: reasonOf(error) }),
    );
  }
  // The diagnostics without a file are this file's totals.
  const shown = events.filter(({ type, data }) => type !== 'test:diagnostic' || data.file !== undefined);
  return {
    passed: passes.length - skips.length,
    failures,
    skips: skips.map(({ name, skip }) => ({ test: name, reason: String(skip) })),
    report: await text(Readable.from(shown).pipe(new spec())),
  };
}

// A property test without its own seed draws the same cases in every run.
fc.configureGlobal({ seed: Number(process.env['TORCHRING_SEED'] ?? 1) });

for (const file of files) {
  const outcome = await runFile(file);
  await new Promise((resolve) => process.send?.(outcome, resolve));
  flushCompileCache();
  // The file ended in `beforeExit`, which fires again only after the event loop has had more work.
  await turn();
}
