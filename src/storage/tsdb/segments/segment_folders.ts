/** The directories of a store's WAL segments: `wal/NUMBER`, with the files of its checks as `wal/NUMBER.*`. */
import { readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { syncDirectory, unlessMissing } from '../../disk/index.ts';
import { type SegmentFolders, segmentPath, walPath } from '../engine.ts';

export function segmentFolders(storePath: string): SegmentFolders {
  const root = walPath(storePath);
  const names = async (): Promise<string[]> => (await unlessMissing(readdir(root))) ?? [];
  const numberOf = (name: string): number => Number(/^(\d{8,})(\.|$)/.exec(name)?.[1]);
  const sync = async (): Promise<void> => {
    for (const path of [root, storePath]) await unlessMissing(syncDirectory(path));
  };
  return {
    sync,
    list: async () =>
      [...new Set((await names()).map(numberOf).filter(Number.isInteger))].sort((a, b) => a - b),
    remove: async (number) => {
      const path = segmentPath(storePath, number);
      // A scrub would take a half-deleted database for a damaged one.
      await unlessMissing(rename(path, `${path}.removed`));
      for (const name of await names())
        if (numberOf(name) === number) await rm(join(root, name), { recursive: true, force: true });
      await sync();
    },
  };
}
