/**
 * LevelDB as store engine, by classic-level: the default. LevelDB appends every batch to its own log first, checks that
 * log's checksums when it opens, and drops a torn tail.
 */
import { mkdir } from 'node:fs/promises';
import { ClassicLevel } from 'classic-level';
import {
  AbstractLevelEngine,
  assertNotBeheaded,
  type LevelDatabase,
  openError,
} from './abstract_level_engine.ts';
import { type SegmentOptions, type StoreEngine, segmentPath, writeBufferBytesDefault } from './engine.ts';

/** The log is read at start only, so blocks need hardly any cache. */
const cacheBytesMax = 1 << 20;
const openFilesMax = 256;
/** Several records of the log are compressed together: a fifth less on the disk, and less to do when it is compacted. */
const blockBytes = 16 << 10;

/** Throws StoreError (`store_open`) when the folder can't be used, for instance because another process has it. */
export async function openLevelEngine(storePath: string, segment?: SegmentOptions): Promise<StoreEngine> {
  const path = segment === undefined ? storePath : segmentPath(storePath, segment.number);
  try {
    await mkdir(path, { recursive: true });
    await assertNotBeheaded(path);
    const level = new ClassicLevel<Uint8Array, Uint8Array>(path, {
      keyEncoding: 'view',
      valueEncoding: 'view',
      cacheSize: cacheBytesMax,
      writeBufferSize: segment?.writeBufferBytes ?? writeBufferBytesDefault,
      maxOpenFiles: openFilesMax,
      blockSize: blockBytes,
    });
    await level.open();
    return new AbstractLevelEngine(path, withDirectBatches(level), {
      sizeOf: ({ from, to }) => level.approximateSize(from, to),
      compact: ({ from, to }) => level.compactRange(from, to),
    });
  } catch (cause) {
    throw openError(path, cause);
  }
}

/** The public `batch` copies and encodes each operation, which costs more than LevelDB's own work on a small record. */
function withDirectBatches(level: ClassicLevel<Uint8Array, Uint8Array>): LevelDatabase {
  const binding = level as unknown as { _batch: LevelDatabase['batch'] };
  return {
    getMany: (keys) => level.getMany(keys),
    iterator: (options) => level.iterator(options),
    keys: (options) => level.keys(options),
    clear: (range) => level.clear(range),
    close: () => level.close(),
    batch: (operations, options) =>
      level.status === 'open' ? binding._batch(operations, options) : level.batch(operations, options),
  };
}
