/** The size of the file system that holds a path. */
import { type StatsFs, statfsSync } from 'node:fs';
import { statfs } from 'node:fs/promises';

export interface DiskSpace {
  readonly totalBytes: number;
  /** Without the blocks that are reserved for root. */
  readonly freeBytes: number;
  readonly usedBytes: number;
}

type BlockCounts = Pick<StatsFs, 'bsize' | 'frsize' | 'blocks' | 'bfree' | 'bavail'>;

export function spaceOf({ bsize, frsize, blocks, bfree, bavail }: BlockCounts): DiskSpace {
  // Blocks are counted in `frsize`, where the platform reports it. `bsize` is the best size for a transfer:
  // the same on most file systems, but 256 times as much in a shared folder of Docker Desktop.
  const unit = frsize || bsize;
  return { totalBytes: blocks * unit, freeBytes: bavail * unit, usedBytes: (blocks - bfree) * unit };
}

export const diskSpace = async (path: string): Promise<DiskSpace> => spaceOf(await statfs(path));

export const diskSpaceSync = (path: string): DiskSpace => spaceOf(statfsSync(path));
