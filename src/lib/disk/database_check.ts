/** Checks the files of a LevelDB or RocksDB directory without opening the database and without changing them. */
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { ByteFormatError, errorText } from '../base/index.ts';
import { hasCode, unlessMissing } from './files.ts';
import { type LogFault, readLogFile } from './log_file.ts';
import { fileName, type Manifest, readManifest } from './manifest.ts';
import { checkTable, lostTable, type TableDamage, type TableInfo } from './table_file.ts';

export interface DamagedLog extends LogFault {
  readonly name: string;
  /** Opening the database deletes the file. */
  readonly contents: Buffer;
}

/** Whether LevelDB or RocksDB failed because of what its files contain. */
export function isCorruption(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return error.message.includes('Corruption: ') || isCorruption(error.cause);
}

export async function checkLogs(path: string): Promise<DamagedLog[]> {
  const damaged: DamagedLog[] = [];
  for (const name of await namesIn(path, /^\d+\.log$/)) {
    const contents = (await unlessMissing(readFile(join(path, name)))) ?? Buffer.alloc(0);
    const fault = readLogFile(contents);
    if (fault !== undefined) damaged.push({ ...fault, name, contents });
  }
  return damaged;
}

/** LevelDB's tables, newest first; or the reason why the manifest cannot be trusted, in which case opening could delete them. */
export async function listTables(path: string): Promise<TableInfo[] | string> {
  let manifest: Manifest;
  // Listed first: a running database deletes a WAL file only after its manifest has moved on.
  const logs = (await namesIn(path, /^\d+\.log$/)).map((name) => Number.parseInt(name, 10));
  try {
    manifest = await readManifest(path);
  } catch (error) {
    if (!(error instanceof ByteFormatError) && !hasCode(error, 'ENOENT')) throw error;
    return (await hasData(path)) ? errorText(error) : [];
  }
  const { logNumber, tables } = manifest;
  if (logNumber > 0 && logs.length > 0 && Math.min(...logs) > logNumber)
    return `the manifest refers to ${fileName(logNumber, 'log')}, which is missing`;
  return [...tables].sort(([a], [b]) => b - a).map(([, table]) => table);
}

/** Returns undefined when the table is intact, or a compaction has removed it since it was listed. */
export async function checkTableFile(path: string, table: TableInfo): Promise<TableDamage | undefined> {
  try {
    return checkTable(await readFile(join(path, table.name)), table);
  } catch (error) {
    if (hasCode(error, 'EIO')) return lostTable(table, 'cannot be read (EIO)');
    if (!hasCode(error, 'ENOENT')) throw error;
    const { tables } = await readManifest(path);
    return tables.has(Number.parseInt(table.name, 10)) ? lostTable(table, 'is missing') : undefined;
  }
}

/** The size of the engine's log files, which it rewrites as tables when it opens. */
export async function logBytes(path: string): Promise<number> {
  let bytes = 0;
  for (const name of await namesIn(path, /^\d+\.log$/))
    bytes += (await unlessMissing(stat(join(path, name))))?.size ?? 0;
  return bytes;
}

export async function hasData(path: string): Promise<boolean> {
  for (const name of await namesIn(path, /\.(ldb|sst|log)$/))
    if ((await stat(join(path, name))).size > 0) return true;
  return false;
}

async function namesIn(path: string, pattern: RegExp): Promise<string[]> {
  return ((await unlessMissing(readdir(path))) ?? []).filter((name) => pattern.test(name));
}
