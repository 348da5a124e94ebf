/**
 * RocksDB as store engine, by an optional binding that is loaded only when it is asked for: it has no binary for every
 * platform, and whoever stays with LevelDB should not pay for it. Writes and point reads run on the calling thread.
 */

import { mkdir, readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../lib/base/index.ts';
import {
  AbstractLevelEngine,
  assertNotBeheaded,
  type LevelDatabase,
  openError,
} from './abstract_level_engine.ts';
import { type SegmentOptions, type StoreEngine, segmentPath, writeBufferBytesDefault } from './engine.ts';
import { StoreError, storeErrorCodes } from './errors.ts';
import { storeKey } from './wal/keys.ts';

/** The binding makes a write buffer a quarter of its budget, and level 1 as large as the budget. */
const buffersPerBudget = 4;
const cacheBytesMax = 1 << 20;
/** Flushes and compactions at once. */
const backgroundThreadsMax = 2;
const compactionWait = { checkMs: 100, checksMax: 300 } as const;

interface RocksOptions {
  readonly keyEncoding: 'view';
  readonly valueEncoding: 'view';
  readonly createIfMissing: boolean;
  readonly compaction: 'level';
  readonly memtableMemoryBudget: number;
  readonly cacheSize: number;
  readonly parallelism: number;
}

/** The binding's batch below the API of abstract-level; the exact version in build/rocksdb/package.json is one that has it. */
interface RocksBatch {
  _put(key: Uint8Array, value: Uint8Array, options: object): void;
  _del(key: Uint8Array, options: object): void;
  _writeSync(options: { sync: boolean }): void;
  _clear(): void;
}

interface RocksDatabase extends LevelDatabase {
  open(): Promise<void>;
  _chainedBatch(): RocksBatch;
  _getManySync(keys: Uint8Array[], options: { valueEncoding: 'buffer' }): (Uint8Array | undefined)[];
  getProperty(name: string): string;
  readonly status: string;
}

export interface RocksBinding {
  readonly RocksLevel: new (path: string, options: RocksOptions) => RocksDatabase;
}

/** Without these instructions, the binary for x64 ends the process with SIGILL. `cpuInfo` is the text of /proc/cpuinfo. */
export function assertRocksCpu(cpuInfo: string): void {
  const flags = /^flags\s*:(.*)/m.exec(cpuInfo)?.[1]?.split(' ');
  const missing = ['AVX2', 'BMI2'].filter((name) => flags?.includes(name.toLowerCase()) === false);
  if (missing.length === 0) return;
  throw new StoreError(
    storeErrorCodes.open,
    `RocksDB cannot be used here: the CPU lacks ${missing.join(' and ')}. Use --storage.engine=level for a new data directory, or give the virtual machine a newer CPU type`,
  );
}

let ownCpuInfo: Promise<string> | undefined;

/** Throws StoreError (`store_open`) when the binding is not installed or has no binary for this platform or CPU. */
export async function loadRocksBinding(): Promise<RocksBinding> {
  ownCpuInfo ??= readFile('/proc/cpuinfo', 'utf8').catch(() => '');
  assertRocksCpu(await ownCpuInfo);
  try {
    return await import('@nxtedition/rocksdb');
  } catch (cause) {
    const [reason] = errorText(cause).split('\n');
    throw new StoreError(
      storeErrorCodes.open,
      `RocksDB cannot be used here: its binding @nxtedition/rocksdb does not load (${reason})`,
      { cause },
    );
  }
}

/** Throws StoreError (`store_open`) when the folder can't be used or the binding can't be loaded. */
export async function openRocksEngine(storePath: string, segment?: SegmentOptions): Promise<StoreEngine> {
  const path = segment === undefined ? storePath : segmentPath(storePath, segment.number);
  const { RocksLevel } = await loadRocksBinding();
  try {
    await mkdir(path, { recursive: true });
    await assertNotBeheaded(path);
    const rocks = new RocksLevel(path, {
      keyEncoding: 'view',
      valueEncoding: 'view',
      createIfMissing: true,
      compaction: 'level',
      memtableMemoryBudget: buffersPerBudget * (segment?.writeBufferBytes ?? writeBufferBytesDefault),
      cacheSize: cacheBytesMax,
      parallelism: backgroundThreadsMax,
    });
    await rocks.open();
    const database = withOneBatch(rocks);
    return new AbstractLevelEngine(path, database, {
      compact: () => fillWriteBuffers(database).then(() => untilCompacted(rocks)),
    });
  } catch (cause) {
    throw openError(path, cause);
  }
}

/**
 * The binding has no call to flush or compact, and a deleted range is freed only after it has left the write buffers. So they
 * are filled with a value that is deleted at once, and reaches no table.
 */
async function fillWriteBuffers(database: LevelDatabase): Promise<void> {
  const [key, value] = [storeKey('F'), new Uint8Array(writeBufferBytesDefault)];
  for (let i = 0; i <= buffersPerBudget; i++)
    await database.batch(
      [
        { type: 'put', key, value },
        { type: 'del', key },
      ],
      { sync: false },
    );
}

/** Keeps the migration from running ahead of the compactions that free its space. */
async function untilCompacted(rocks: RocksDatabase): Promise<void> {
  const isBusy = (kind: string): boolean => Number(rocks.getProperty(`rocksdb.num-running-${kind}`)) > 0;
  for (let check = 0; check < compactionWait.checksMax; check++) {
    await sleep(compactionWait.checkMs);
    if (rocks.status !== 'open' || !['flushes', 'compactions'].some(isBusy)) return;
  }
}

/**
 * The binding does not give back the memory of a batch that was written (3,000 writes of 144 KB left 500 MB behind), so
 * one batch serves them all. It writes before it returns; one turn of the event loop after each write keeps a run of
 * writes from holding up everything else on the thread.
 */
function withOneBatch(rocks: RocksDatabase): LevelDatabase {
  const batch = rocks._chainedBatch();
  return {
    // On a damaged block the binding's asynchronous read throws an uncaught exception and never calls back.
    getMany: async (keys) => {
      await new Promise((turned) => setImmediate(turned));
      if (rocks.status !== 'open') throw new Error('Database is not open');
      return rocks._getManySync(keys, { valueEncoding: 'buffer' });
    },
    iterator: (options) => rocks.iterator(options),
    keys: (options) => rocks.keys(options),
    clear: (range) => rocks.clear(range),
    close: () => rocks.close(),
    batch: async (operations, options) => {
      try {
        for (const operation of operations) {
          if (operation.type === 'put') batch._put(operation.key, operation.value, {});
          else batch._del(operation.key, {});
        }
        batch._writeSync(options);
      } finally {
        batch._clear();
      }
      await new Promise((turned) => setImmediate(turned));
    },
  };
}
