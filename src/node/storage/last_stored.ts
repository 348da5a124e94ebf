/** Tells until when the node's previous run stored samples. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

function entriesOf(directory: string, name: RegExp): string[] {
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return readdirSync(directory).flatMap((one) => (name.test(one) ? join(directory, one) : []));
}

/**
 * Every sample and every block changes the engine's log of a store or of a WAL segment. So does opening them, so call this
 * first. 0 if there is no store.
 */
export function lastStoredMs(dataPath: string, nowMs: number): number {
  try {
    return entriesOf(dataPath, /^store-\d+$/)
      .flatMap((store) => [store, ...entriesOf(join(store, 'wal'), /./)])
      .flatMap((database) => [database, ...entriesOf(database, /\.log$/)])
      .reduce((lastMs, path) => Math.max(lastMs, statSync(path).mtimeMs), 0);
  } catch {
    // Opening the stores reports the error.
    return nowMs;
  }
}
