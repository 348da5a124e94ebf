/** Deletes backups, and then the blocks that no remaining backup lists. */
import { type Clock, errorText, shuffle, systemRandom } from '../../lib/base/index.ts';
import { mapAhead } from './concurrency.ts';
import { Lock } from './lock.ts';
import { blocksOf, clusterOf } from './manifest.ts';
import { blockKey, type Repository } from './repository.ts';

/** An object that cannot be deleted does not stop the other deletions, but this many failures in a row suggest an outage. */
const failuresMax = 32;

export interface Deletion {
  readonly backups: number;
  readonly freedBytes: number;
  /** One message for each object that could not be deleted. */
  readonly failures: readonly string[];
  readonly unusedBlocksLeft: number;
}

/** The backups of `newest`'s cluster beyond the latest `keep`. A new, empty cluster must not displace the old one's. */
export function surplusBackups(names: readonly string[], newest: string, keep: number): string[] {
  const others = names.filter((name) => clusterOf(name) === clusterOf(newest) && name !== newest).sort();
  return others.slice(0, Math.max(0, others.length + 1 - keep));
}

/** Resolves with undefined if a backup is running, in which case nothing is deleted. */
export async function deleteBackups(
  repository: Repository,
  names: readonly string[],
  clock: Clock,
): Promise<Deletion | undefined> {
  const lock = new Lock(repository.store, 'delete', clock);
  if (!(await lock.tryAcquire())) return undefined;
  try {
    const unused = await repository.blockSizes();
    const keepBlocksOf = async (name: string): Promise<void> => {
      for (const { sha256 } of blocksOf(await repository.manifest(name))) unused.delete(blockKey(sha256));
    };
    // A manifest that cannot be read ends this before anything is deleted.
    for (const name of await repository.names()) if (!names.includes(name)) await keepBlocksOf(name);
    const failures: string[] = [];
    for (const name of names) {
      await repository.deleteManifest(name).catch((error: unknown) => {
        failures.push(errorText(error));
        return keepBlocksOf(name);
      });
    }
    const backups = names.length - failures.length;
    let freedBytes = 0;
    const deleteBlock = async ([key, bytes]: [string, number]): Promise<boolean> => {
      if (!lock.isHeld) throw new Error('the lock could not be renewed; some unused blocks remain');
      try {
        await repository.store.delete(key);
        unused.delete(key);
        freedBytes += bytes;
        return true;
      } catch (error) {
        failures.push(errorText(error));
        return false;
      }
    };
    let failedInRow = 0;
    // In a fixed order, the blocks that can never be deleted would gather at the front, and hide the others.
    for await (const isDeleted of mapAhead(shuffle([...unused], systemRandom()), deleteBlock)) {
      failedInRow = isDeleted ? 0 : failedInRow + 1;
      if (failedInRow === failuresMax) break;
    }
    return { backups, freedBytes, failures, unusedBlocksLeft: unused.size };
  } finally {
    await lock.release();
  }
}
