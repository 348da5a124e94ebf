/** Deletes backups, and then the blocks that no remaining backup lists. */
import { type Clock, errorText } from '../../lib/base/index.ts';
import { mapAhead } from './concurrency.ts';
import { Lock } from './lock.ts';
import { blocksOf, clusterOf } from './manifest.ts';
import { blockKey, type Repository } from './repository.ts';

/**
 * A block that cannot be deleted does not stop the other deletions, but this many failures suggest an outage.
 */
const failuresMax = 32;

/** The backups of `newest`'s cluster beyond the latest `keep`. A new, empty cluster must not displace the old one's. */
export function surplusBackups(names: readonly string[], newest: string, keep: number): string[] {
  const others = names.filter((name) => clusterOf(name) === clusterOf(newest) && name !== newest).sort();
  return others.slice(0, Math.max(0, others.length + 1 - keep));
}

/** Resolves with the bytes freed, or with undefined if a backup is running, in which case nothing is deleted. */
export async function deleteBackups(
  repository: Repository,
  names: readonly string[],
  clock: Clock,
): Promise<number | undefined> {
  const lock = new Lock(repository.store, 'delete', clock);
  if (!(await lock.tryAcquire())) return undefined;
  try {
    const unused = await repository.blockSizes();
    // A manifest that cannot be read ends this before anything is deleted.
    for (const name of await repository.names()) {
      if (names.includes(name)) continue;
      for (const { sha256 } of blocksOf(await repository.manifest(name))) unused.delete(blockKey(sha256));
    }
    for (const name of names) await repository.deleteManifest(name);
    const failures: string[] = [];
    const deleteBlock = async ([key, bytes]: [string, number]): Promise<number> => {
      if (!lock.isHeld) throw new Error('the lock could not be renewed; some unused blocks remain');
      try {
        await repository.store.delete(key);
        return bytes;
      } catch (error) {
        if (failures.push(errorText(error)) >= failuresMax) throw error;
        return 0;
      }
    };
    let freed = 0;
    for await (const bytes of mapAhead(unused, deleteBlock)) freed += bytes;
    if (failures.length > 0) throw new Error(`${failures[0]}; unused blocks that remain: ${failures.length}`);
    return freed;
  } finally {
    await lock.release();
  }
}
