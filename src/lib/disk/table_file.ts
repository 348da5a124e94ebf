/**
 * Verifies a LevelDB table file (doc/table_format.md in its sources) and builds a replacement without its damaged blocks.
 * classic-level never verifies block checksums, and one block that LevelDB cannot parse makes every later write fail.
 */
import { ByteFormatError, ByteReader, ByteWriter, snappyUncompress } from '../base/index.ts';
import { maskedCrc32c } from './crc32c.ts';

const footerBytes = 48;
const magic = Buffer.from('57fb808b247547db', 'hex');
/** Compression type and checksum, after each block. */
const trailerBytes = 5;
/** Sequence number and type, after each key. */
const keySuffixBytes = 8;
const emptyBlockBytes = 4;

/** Both ends are included. */
export interface KeySpan {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
}

export interface TableInfo {
  readonly name: string;
  readonly bytes: number;
  readonly keys: KeySpan;
}

export interface TableDamage {
  readonly reason: string;
  /** Empty when only the Bloom filter is damaged. */
  readonly lostKeys: readonly KeySpan[];
  /** A valid table of the size that the manifest records. */
  readonly replacement: Buffer;
}

interface Handle {
  readonly offset: number;
  readonly size: number;
}

export const userKey = (key: Uint8Array): Uint8Array => key.subarray(0, -keySuffixBytes);

/** Returns undefined when the table is intact. */
export function checkTable(file: Buffer, table: TableInfo): TableDamage | undefined {
  if (file.length < table.bytes) return lostTable(table, `has ${file.length} of ${table.bytes} bytes`);
  try {
    return checkBlocks(file.subarray(0, table.bytes), table);
  } catch (error) {
    if (!(error instanceof ByteFormatError)) throw error;
    return lostTable(table, 'has a damaged index');
  }
}

/** The damage of a table of which nothing can be read. */
export function lostTable({ name, bytes, keys }: TableInfo, reason: string): TableDamage {
  const replacement = Buffer.alloc(bytes);
  const metaIndex = { offset: 0, size: emptyBlockBytes };
  const index = { offset: emptyBlockBytes + trailerBytes, size: emptyBlockBytes };
  for (const handle of [metaIndex, index]) blank(replacement, handle);
  writeFooter(replacement, metaIndex, index);
  return { reason: `${name} ${reason}`, lostKeys: [keys], replacement };
}

function checkBlocks(file: Buffer, { name, keys }: TableInfo): TableDamage | undefined {
  const footer = new ByteReader(file.subarray(-footerBytes));
  const [metaIndex, index] = [readHandle(footer), readHandle(footer)];
  if (!isIntact(file, index)) throw new ByteFormatError('checksum mismatch');
  const damaged: Handle[] = [];
  const lostKeys: KeySpan[] = [];
  let { first } = keys;
  for (const { key, handle } of entriesOf(file, index)) {
    const last = Buffer.compare(userKey(key), keys.last) < 0 ? userKey(key) : keys.last;
    if (!isIntact(file, handle)) {
      damaged.push(handle);
      lostKeys.push({ first, last });
    }
    first = last;
  }
  const hasFilter =
    isIntact(file, metaIndex) && entriesOf(file, metaIndex).every(({ handle }) => isIntact(file, handle));
  if (damaged.length === 0 && hasFilter && file.subarray(-magic.length).equals(magic)) return undefined;
  const replacement = Buffer.from(file);
  // An empty meta index, in the last bytes of the old one, makes LevelDB read the table without a filter.
  const noFilter = { offset: index.offset - trailerBytes - emptyBlockBytes, size: emptyBlockBytes };
  for (const handle of [...damaged, noFilter]) blank(replacement, handle);
  writeFooter(replacement, noFilter, index);
  const { offset } = damaged[0] ?? metaIndex;
  return { reason: `${name} is damaged at byte ${offset}`, lostKeys, replacement };
}

const readHandle = (reader: ByteReader): Handle => ({ offset: reader.varint(), size: reader.varint() });

function isIntact(file: Buffer, { offset, size }: Handle): boolean {
  if (offset + size + trailerBytes > file.length) return false;
  return file.readUInt32LE(offset + size + 1) === maskedCrc32c(file.subarray(offset, offset + size + 1));
}

/** The entries of an intact block whose values point to other blocks. */
function entriesOf(file: Buffer, { offset, size }: Handle): { key: Uint8Array; handle: Handle }[] {
  const stored = file.subarray(offset, offset + size);
  const block = file[offset + size] === 0 ? stored : Buffer.from(snappyUncompress(stored, Infinity));
  const restarts = block.readUInt32LE(block.length - 4);
  const reader = new ByteReader(block.subarray(0, restarts === 0 ? 0 : -4 * (restarts + 1)));
  const entries = [];
  for (let key = Buffer.alloc(0); reader.remaining > 0;) {
    const [shared, unshared, valueBytes] = [reader.varint(), reader.varint(), reader.varint()];
    key = Buffer.concat([key.subarray(0, shared), reader.raw(unshared)]);
    entries.push({ key, handle: readHandle(new ByteReader(reader.raw(valueBytes))) });
  }
  return entries;
}

/** A block of zeros has no restart points, which LevelDB reads as a block without entries. */
function blank(file: Buffer, { offset, size }: Handle): void {
  const block = file.subarray(offset, offset + size + 1).fill(0);
  file.writeUInt32LE(maskedCrc32c(block), offset + size + 1);
}

function writeFooter(file: Buffer, metaIndex: Handle, index: Handle): void {
  const writer = new ByteWriter(footerBytes);
  for (const number of [metaIndex.offset, metaIndex.size, index.offset, index.size]) writer.varint(number);
  file.subarray(-footerBytes).fill(0).set(writer.finish());
  file.set(magic, file.length - magic.length);
}
