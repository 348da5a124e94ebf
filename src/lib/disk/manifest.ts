/** Reads which files belong to a LevelDB database. A table that the manifest does not list is an unfinished compaction's. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ByteFormatError, ByteReader } from '../base/index.ts';
import { readLogFile } from './log_file.ts';
import { type TableInfo, userKey } from './table_file.ts';

/** The fields of a version edit (db/version_edit.cc) that are more than a number to skip. */
const Tag = { Comparator: 1, LogNumber: 2, CompactPointer: 5, DeletedFile: 6, NewFile: 7 } as const;

export interface Manifest {
  /** The oldest WAL file that is still needed; 0 in a new database. */
  logNumber: number;
  /** By file number. */
  readonly tables: Map<number, TableInfo>;
}

export const fileName = (number: number, extension: 'log' | 'ldb'): string =>
  `${String(number).padStart(6, '0')}.${extension}`;

/** Rejects with ByteFormatError when the manifest is damaged, and with the file system's errors. */
export async function readManifest(path: string): Promise<Manifest> {
  const [, name] = /^(MANIFEST-\d+)\n$/.exec(await readFile(join(path, 'CURRENT'), 'latin1')) ?? [];
  if (name === undefined) throw new ByteFormatError('CURRENT does not name a manifest');
  const manifest: Manifest = { logNumber: 0, tables: new Map() };
  const fault = readLogFile(await readFile(join(path, name)), (edit) =>
    apply(new ByteReader(edit), manifest),
  );
  if (fault !== undefined && fault.kind !== 'torn')
    throw new ByteFormatError(`${name} is damaged at byte ${fault.offset}`);
  return manifest;
}

function apply(edit: ByteReader, manifest: Manifest): void {
  while (edit.remaining > 0) {
    const tag = edit.varint();
    // Every field starts with a number: its value, a length or a level.
    const value = edit.varint();
    if (tag === Tag.Comparator) edit.raw(value);
    else if (tag === Tag.LogNumber) manifest.logNumber = value;
    else if (tag === Tag.CompactPointer) edit.block();
    else if (tag === Tag.DeletedFile) manifest.tables.delete(edit.varint());
    else if (tag === Tag.NewFile) {
      const [number, bytes] = [edit.varint(), edit.varint()];
      const keys = { first: userKey(edit.block()), last: userKey(edit.block()) };
      manifest.tables.set(number, { name: fileName(number, 'ldb'), bytes, keys });
    }
  }
}
