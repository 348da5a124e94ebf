/** The directories of a store's WAL segments: `wal/NUMBER`, with the files that belong to it as `wal/NUMBER.*`. */
import { readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { syncDirectory, unlessMissing } from '../../../lib/disk/index.ts';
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
    noteCleared: async (numbers, { from, to }) => {
      const name = ['cleared', ...[from, to].map((key) => Buffer.from(key).toString('hex'))].join('-');
      for (const number of numbers) await writeFile(`${segmentPath(storePath, number)}.${name}`, '');
      await sync();
    },
    cleared: async () =>
      (await names()).flatMap((name) => {
        const [, from, to] = /\.cleared-(\w+)-(\w+)$/.exec(name) ?? [];
        return from && to
          ? { number: numberOf(name), from: Buffer.from(from, 'hex'), to: Buffer.from(to, 'hex') }
          : [];
      }),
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
