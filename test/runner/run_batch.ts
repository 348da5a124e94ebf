/** Runs test files in one child process. A crash or a hang fails the current file, and the rest get a new process. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { getPriority, setPriority } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Outcome } from './batch_process.ts';
import { descendantsOf, killIfRunning } from './descendants.ts';

export interface FileResult extends Outcome {
  readonly file: string;
  readonly durationMs: number;
  /** The files that ran before it in the same process. */
  readonly earlier: readonly string[];
}

export interface BatchOptions {
  readonly fileDeadlineMs: number;
  /** Lowers the priority, so that tests with real nodes get the cores first. */
  readonly isBackground: boolean;
  /** Names the test behind an uncaught error, which can double the CPU time of a test. */
  readonly tracksPromises: boolean;
  readonly onResult: (result: FileResult) => void;
}

/** Tests make much short-lived garbage, and the other cores are busy. */
const execArgv = ['--min-semi-space-size=32', '--single-threaded-gc'];
const backgroundPriority = 5;
const outputShownMax = 2_000;

export async function runBatch(files: readonly string[], options: BatchOptions): Promise<void> {
  for (let done = 0; done < files.length;) done += await runProcess(files.slice(done), options);
}

/** Resolves with the number of files that have a result. */
async function runProcess(files: readonly string[], options: BatchOptions): Promise<number> {
  const words = options.tracksPromises ? ['--track-promises', ...files] : files;
  const child = fork(`${import.meta.dirname}/batch_process.ts`, words, {
    execArgv,
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  });
  if (options.isBackground && child.pid !== undefined && getPriority() < backgroundPriority)
    setPriority(child.pid, backgroundPriority);
  let done = 0;
  let startedMs = performance.now();
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding('utf8').on('data', (chunk: string) => {
      output += chunk;
    });
  }
  const stop = (): void => {
    const started = child.pid === undefined ? [] : descendantsOf(child.pid);
    child.kill('SIGKILL');
    for (const pid of started) killIfRunning(pid);
  };
  const deadline = setTimeout(stop, options.fileDeadlineMs);
  const finish = (outcome: Outcome): void => {
    // The process may also fail while it exits.
    const index = Math.min(done++, files.length - 1);
    options.onResult({
      ...outcome,
      file: files[index] ?? '',
      earlier: files.slice(0, index),
      durationMs: performance.now() - startedMs,
      report: output + outcome.report,
    });
    startedMs = performance.now();
    output = '';
    deadline.refresh();
  };
  // An outcome can overtake its file's output, which is lost if no other file follows.
  let last: Outcome | undefined;
  child.on('message', (outcome: Outcome) => {
    if (done < files.length - 1) finish(outcome);
    else last = outcome;
  });
  process.on('exit', stop);

  const closed = once(child, 'close');
  const [code, signal] = await once(child, 'exit');
  // A process that the test has left behind may hold the pipes open.
  await Promise.race([closed, sleep(1_000, undefined, { ref: false })]);
  if (last !== undefined) finish(last);
  if (done < files.length || code !== 0) {
    const test = child.killed
      ? `not finished within ${options.fileDeadlineMs / 1000} s`
      : `the process ended with ${signal ?? `exit code ${code}`}`;
    finish({ passed: 0, failures: [{ test, reason: output.slice(-outputShownMax) }], skips: [], report: '' });
  }
  clearTimeout(deadline);
  process.off('exit', stop);
  for (const stream of [child.stdout, child.stderr]) stream?.destroy();
  return done;
}
