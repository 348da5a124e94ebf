/** The name and the trailer of a block file. docs/formats/block-file.md has the layout. */
import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import { type BlockHeader, decodeHeader, encodeHeader } from '../format/block_header.ts';
import { type BlockId, type BlockKind, generationMax, KeyKind, timesPagesFrom } from '../format/keys.ts';

/** "TRBF" */
const magic = 0x46425254;
const formatVersion = 1;
/** The end of the trailer: its length, the magic number and its checksum. */
export const footerBytes = 12;

/** The part of a header that differs between replicas. It is in the file's name, not in its contents. */
export interface FileId extends BlockId {
  readonly sequence: number;
}

const stemOf = (shard: number, { startMs, generation, sequence }: FileId): string =>
  `${shard}/${startMs / 1000}-${generation}-${sequence}`;

export const blockFileName = (shard: number, id: FileId): string => `${stemOf(shard, id)}.block`;
/** The name of a file until its header is in the catalog. */
export const temporaryFileName = (shard: number, id: FileId): string => `${stemOf(shard, id)}.tmp`;

/** Undefined for an entry of a shard's folder that is no block file. */
export function parseFileName(entry: string): FileId | undefined {
  const match = /^(\d{1,12})-(\d+)-(\d+)\.(?:block|tmp)$/.exec(entry);
  if (match === null || Number(match[2]) > generationMax) return undefined;
  return { startMs: Number(match[1]) * 1000, generation: Number(match[2]), sequence: Number(match[3]) };
}

/** Items are numbered within three lists: pages, pages of times, and index chunks. */
export type ItemList = 0 | 1 | 2;

export function placeOf(kind: BlockKind, number: number): readonly [list: ItemList, position: number] {
  if (kind === KeyKind.Index) return [2, number - 1];
  return number < timesPagesFrom ? [0, number] : [1, number - timesPagesFrom];
}

/** For each list, the offset and the end of each item in turn. */
export type OffsetTable = readonly [number[], number[], number[]];

export interface Trailer {
  /** With generation and sequence 0. */
  readonly header: BlockHeader;
  readonly labelFilter: Uint8Array;
  readonly offsets: OffsetTable;
}

export function encodeTrailer({ header, labelFilter, offsets }: Trailer): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(formatVersion);
  writer.varint(header.startMs / 1000);
  writer.block(encodeHeader({ ...header, sequence: 0 }));
  writer.block(labelFilter);
  for (const list of offsets) {
    writer.varint(list.length / 2);
    for (const [i, offset] of list.entries()) writer.varint(offset - (list[i - 1] ?? 0));
  }
  writer.u32(writer.length + footerBytes);
  writer.u32(magic);
  writer.u32(crc32(writer.bytes.subarray(0, writer.length)));
  return writer.finish();
}

/** The length of the trailer that ends with these bytes. Throws ByteFormatError. */
export function trailerLength(footer: Uint8Array): number {
  const reader = new ByteReader(footer);
  const length = reader.u32();
  if (reader.u32() !== magic) throw new ByteFormatError('it does not end like a block file');
  return length;
}

/** Throws ByteFormatError. */
export function decodeTrailer(bytes: Uint8Array): Trailer {
  if (new ByteReader(bytes.subarray(-4)).u32() !== crc32(bytes.subarray(0, -4)))
    throw new ByteFormatError('checksum mismatch');
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== formatVersion) throw new ByteFormatError(`format version ${version} is not supported`);
  const header = decodeHeader(reader.varint() * 1000, 0, reader.block());
  const labelFilter = reader.block().slice();
  const list = (): number[] => {
    const offsets: number[] = [];
    for (let left = reader.varint() * 2; left > 0; left--)
      offsets.push((offsets.at(-1) ?? 0) + reader.varint());
    return offsets;
  };
  return { header, labelFilter, offsets: [list(), list(), list()] };
}
