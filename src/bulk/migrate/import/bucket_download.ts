/** Copies files of a block from a bucket into temporary files. */
import { closeSync, ftruncateSync, openSync, writeFileSync } from 'node:fs';
import { Block, damageText, type OnDamage, SourceFile } from '../../../formats/prometheus_files/index.ts';
import type { Bucket } from '../../../storage/objects/index.ts';
import { mapAhead } from '../../backup/index.ts';
import { type ListedBlock, removedError } from './bucket_listing.ts';
import { temporaryFileError, withTemporaryPath } from './temporary_file.ts';

export interface Download {
  readonly bucket: Bucket;
  /** The size of one request. Four are in memory at a time. */
  readonly pieceBytes: number;
  readonly onDamage: OnDamage;
  /** Receives the size of each piece that has arrived. */
  readonly onBytes: (bytes: number) => void;
}

/** The block with its index and the named chunk files, or undefined if it is damaged. Closing it frees the disk space. */
export async function downloadBlock(
  listed: ListedBlock,
  chunkNames: readonly string[],
  download: Download,
): Promise<Block | undefined> {
  const { name, meta, folder, sizes } = listed;
  if (!sizes.has('index')) {
    download.onDamage(name, 'index: the file is missing');
    return undefined;
  }
  const deletions = sizes.has('tombstones') ? await download.bucket.get(`${folder}tombstones`) : undefined;
  if (deletions === undefined && sizes.has('tombstones')) throw removedError(name);
  const index = await downloadFile(listed, 'index', download);
  const chunks = new Map<string, SourceFile>();
  try {
    // The block reports a missing file when it reads a chunk there.
    for (const file of chunkNames.filter((file) => sizes.has(`chunks/${file}`)))
      chunks.set(file, await downloadFile(listed, `chunks/${file}`, download));
    return new Block(name, meta, { index, chunks, tombstones: deletions && Buffer.from(deletions) });
  } catch (error) {
    for (const file of [index, ...chunks.values()]) file.close();
    download.onDamage(name, damageText(error));
    return undefined;
  }
}

async function downloadFile(
  { name, folder, sizes }: ListedBlock,
  path: string,
  { bucket, pieceBytes, onBytes }: Download,
): Promise<SourceFile> {
  const size = sizes.get(path) as number;
  const offsets = Array.from({ length: Math.ceil(size / pieceBytes) }, (_, i) => i * pieceBytes);
  const { descriptor, file } = onDisk(() => createFile(size));
  try {
    const get = (offset: number): Promise<Uint8Array | undefined> =>
      bucket.getRange(folder + path, offset, Math.min(pieceBytes, size - offset));
    for await (const piece of mapAhead(offsets, get)) {
      if (piece === undefined) throw removedError(name);
      onDisk(() => writeFileSync(descriptor, piece));
      onBytes(piece.length);
    }
    return file;
  } catch (error) {
    file.close();
    throw error;
  } finally {
    closeSync(descriptor);
  }
}

function createFile(size: number): { descriptor: number; file: SourceFile } {
  return withTemporaryPath((path) => {
    const descriptor = openSync(path, 'w');
    ftruncateSync(descriptor, size);
    return { descriptor, file: new SourceFile(path) };
  });
}

/** A failure of the local disk is not damage to the block. */
function onDisk<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw temporaryFileError(error);
  }
}
