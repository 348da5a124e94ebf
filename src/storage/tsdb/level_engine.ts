/**
 * LevelDB as store engine, by classic-level: the default. LevelDB appends every batch to its own log first, checks that
 * log's checksums when it opens, and drops a torn tail.
 */
import { mkdir } from 'node:fs/promises';
import { ClassicLevel } from 'classic-level';
import { AbstractLevelEngine, assertNotBeheaded, openError } from './abstract_level_engine.ts';
import type { StoreEngine } from './engine.ts';

/** The log is read at start only, so blocks need hardly any cache. */
const cacheBytesMax = 1 << 20;
/** Each store has one that is written and, now and then, one on its way to the disk. The smaller, the more is compacted again. */
const writeBufferBytesMax = 4 << 20;
const openFilesMax = 256;
/** Several records of the log are compressed together: a fifth less on the disk, and less to do when it is compacted. */
const blockBytes = 16 << 10;

/** Throws StoreError (`store_open`) when the folder can't be used, for instance because another process has it. */
export async function openLevelEngine(path: string): Promise<StoreEngine> {
  try {
    await mkdir(path, { recursive: true });
    await assertNotBeheaded(path);
    const level = new ClassicLevel<Uint8Array, Uint8Array>(path, {
      keyEncoding: 'view',
      valueEncoding: 'view',
      cacheSize: cacheBytesMax,
      writeBufferSize: writeBufferBytesMax,
      maxOpenFiles: openFilesMax,
      blockSize: blockBytes,
    });
    await level.open();
    return new AbstractLevelEngine(path, level, {
      sizeOf: ({ from, to }) => level.approximateSize(from, to),
      compact: ({ from, to }) => level.compactRange(from, to),
    });
  } catch (cause) {
    throw openError(path, cause);
  }
}
