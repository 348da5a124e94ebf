/**
 * The entry. A node that starts again waits for its first worker, which replays the logs: it is begun before anything else is
 * loaded, the reading of the command line included.
 */
import { EarlyWorkers } from '../node/index.ts';

const programOptions = /^--?(h|help|version)$/;

/** Runs the command of `given` (without program names) and resolves with the exit code. */
export async function main(given: readonly string[]): Promise<number> {
  const [first = ''] = given;
  // Flags without a command start a node, so that a Prometheus command line works unchanged.
  const words = first.startsWith('-') && !programOptions.test(first) ? ['node', ...given] : given;
  const workers = new EarlyWorkers();
  if (words[0] === 'node') workers.start(1);
  const { runCli } = await import('./cli.ts');
  return runCli(words, {
    workers,
    out: (text) => process.stdout.write(text),
    error: (text) => process.stderr.write(text),
  });
}
