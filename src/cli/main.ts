/**
 * The entry point. A restart waits for the first worker's WAL replay, so that worker starts before anything else is
 * loaded, even before the command line is parsed.
 */
import { writeFileSync } from 'node:fs';
import { EarlyWorkers } from '../node/index.ts';
import { guardStandardStreams } from './standard_streams.ts';

const programOptions = /^--?(h|help|version)$/;

/** With `reloadStrategy: ProcessSignal`, the Prometheus Operator's reloader signals the process that has this name. */
function nameProcessPrometheus(): void {
  try {
    // `process.title` would also overwrite the arguments that `ps` shows.
    writeFileSync('/proc/self/comm', 'prometheus');
  } catch {
    process.title = 'prometheus';
  }
}

/** Runs the command of `given` (without program names) and resolves with the exit code. */
export async function main(given: readonly string[]): Promise<number> {
  const [first = ''] = given;
  // Flags without a command start a node, so that a Prometheus command line works unchanged.
  const words = first.startsWith('-') && !programOptions.test(first) ? ['node', ...given] : given;
  if (words !== given && process.env['KUBERNETES_SERVICE_HOST']) nameProcessPrometheus();
  const workers = new EarlyWorkers();
  if (words[0] === 'node') workers.start(1);
  guardStandardStreams();
  const { runCli } = await import('./cli.ts');
  return runCli(words, {
    workers,
    out: (text) => process.stdout.write(text),
    error: (text) => process.stderr.write(text),
  });
}
