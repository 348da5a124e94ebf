/** The size of the files that a Prometheus has left in the data directory. A node never changes them, because they are the way back. */
import type { Clock } from '../../lib/base/index.ts';
import { type ControlCall, controlCall } from '../../lib/calls/index.ts';
import type { FileTree } from '../../lib/disk/index.ts';

export const prometheusFilesCall: ControlCall<void, { node: string; bytes: number }> = controlCall(
  'prometheusFiles',
  { deadlineMs: 1_000 },
);

/** The WALs, the head's chunks and snapshot, and the blocks, whose names are ULIDs. */
const topFolder = /^(wal|wbl|chunks_head|chunk_snapshot\..*|[0-7][0-9A-Z]{25}(\.tmp.*)?)$/;
const innerFolder = /^(chunks|checkpoint\..*)$/;
/** Every request for the status asks every node. */
const reuseMs = 10_000;

type Files = Pick<FileTree, 'list' | 'size'>;

async function folderBytes(files: Files, folder: string): Promise<number> {
  let bytes = 0;
  for (const name of await files.list(folder)) {
    const path = `${folder}/${name}`;
    bytes += innerFolder.test(name) ? await folderBytes(files, path) : ((await files.size(path)) ?? 0);
  }
  return bytes;
}

async function prometheusBytes(files: Files): Promise<number> {
  let bytes = 0;
  for (const name of await files.list('')) if (topFolder.test(name)) bytes += await folderBytes(files, name);
  return bytes;
}

/** Returns a function that measures the files, at most every ten seconds. */
export function prometheusFileSize(files: Files, clock: Pick<Clock, 'monotonicMs'>): () => Promise<number> {
  let last: { readonly atMs: number; readonly bytes: Promise<number> } | undefined;
  return () => {
    const atMs = clock.monotonicMs();
    if (last === undefined || atMs - last.atMs >= reuseMs) last = { atMs, bytes: prometheusBytes(files) };
    return last.bytes;
  };
}
