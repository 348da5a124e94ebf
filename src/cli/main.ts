/**
 * The entry. A node that starts again waits for its first worker, which replays the logs: it is begun before anything else is
 * loaded, the reading of the command line included.
 */
import { EarlyWorkers } from '../node/index.ts';

/** Runs the command of `words` (without program names) and resolves with the exit code. */
export async function main(words: readonly string[]): Promise<number> {
  const workers = new EarlyWorkers();
  if (words[0] === 'node') workers.start(1);
  const { runCommandLine } = await import('./command_line.ts');
  return runCommandLine(words, workers);
}
