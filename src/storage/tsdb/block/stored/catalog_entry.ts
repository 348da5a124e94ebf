/** A block's entry in the engine. A block is part of its shard from the write of this entry to the write that removes it. */
import { ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import type { Digests } from '../../digest.ts';
import type { Entry, KeyOperation } from '../../engine.ts';
import { type BlockHeader, decodeHeader, decodeHeaderDigests, encodeHeader } from '../format/block_header.ts';
import { type BlockId, blockKey, KeyKind } from '../format/keys.ts';
import { frameChunk, openChunk, Section } from '../index/chunk_frame.ts';

export const fileEntryKey = (shard: number, id: BlockId): Uint8Array =>
  blockKey(shard, KeyKind.Catalog, id, 0);

export function headerKey(shard: number, header: BlockHeader): Uint8Array {
  return header.file === undefined ? blockKey(shard, KeyKind.Index, header, 0) : fileEntryKey(shard, header);
}

export function encodeEntry(header: BlockHeader, digests?: Digests): Uint8Array {
  const writer = new ByteWriter();
  if (header.file !== undefined) {
    writer.varint(header.file.trailerBytes);
    writer.block(header.file.labelFilter);
  }
  writer.raw(encodeHeader(header, digests));
  return writer.finish();
}

export function headerPut(shard: number, header: BlockHeader, digests?: Digests): KeyOperation {
  const key = headerKey(shard, header);
  return { type: 'put', key, value: frameChunk(key, Section.Header, encodeEntry(header, digests)) };
}

/** An empty entry marks a file as obsolete until it is gone. A file without any entry would be taken back into the catalog. */
export function headerRemoval(shard: number, header: BlockHeader): KeyOperation {
  const key = headerKey(shard, header);
  if (header.file === undefined) return { type: 'del', key };
  return { type: 'put', key, value: obsoleteMark(key) };
}

const obsoleteMark = (key: Uint8Array): Uint8Array => frameChunk(key, Section.Header, new Uint8Array());

export const isObsoleteMark = ([key, value]: Entry): boolean =>
  Buffer.compare(value, obsoleteMark(key)) === 0;

/** Undefined for the mark of an obsolete file. Throws BlockError (`window_damaged`). */
export function decodeFileEntry(shard: number, id: BlockId, value: Uint8Array): BlockHeader | undefined {
  const payload = openChunk(fileEntryKey(shard, id), Section.Header, value);
  if (payload.length === 0) return undefined;
  const { file, rest } = splitEntry(payload);
  return { ...decodeHeader(id.startMs, id.generation, rest), file };
}

/** Undefined if the entry has none. Throws BlockError (`window_damaged`). */
export function decodeEntryDigests(
  shard: number,
  header: BlockHeader,
  value: Uint8Array,
): Digests | undefined {
  const payload = openChunk(headerKey(shard, header), Section.Header, value);
  if (payload.length === 0) return undefined;
  return decodeHeaderDigests(header, header.file === undefined ? payload : splitEntry(payload).rest);
}

export function splitEntry(payload: Uint8Array): { file: BlockHeader['file']; rest: Uint8Array } {
  const reader = new ByteReader(payload);
  const file = { trailerBytes: reader.varint(), labelFilter: reader.block().slice() };
  return { file, rest: reader.raw(reader.remaining) };
}
