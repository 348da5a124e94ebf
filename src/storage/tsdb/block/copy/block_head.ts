/** The head identifies a copied block on any node. The first message may add the file's trailer to it, and the last one the digests. */
import { crc32 } from 'node:zlib';
import { ByteFormatError, ByteReader, ByteWriter } from '../../../../lib/base/index.ts';
import { type Digests, readDigests, writeDigests } from '../../digest.ts';
import { damaged } from '../errors.ts';
import { type BlockHeader, decodeHeader, encodeHeader } from '../format/block_header.ts';

/** Leaves out the block's local sequence. */
export function headOf(header: BlockHeader, checksum: number): Uint8Array<ArrayBuffer> {
  const writer = new ByteWriter();
  writer.varint(header.startMs / 1000);
  writer.raw(encodeHeader({ ...header, checksum, sequence: 0 }));
  return writer.finish();
}

/** Throws BlockError (`window_damaged`). */
export function readHead(head: Uint8Array): BlockHeader {
  try {
    const reader = new ByteReader(head);
    const startMs = reader.varint() * 1000;
    return decodeHeader(startMs, 0, reader.raw(reader.remaining));
  } catch (cause) {
    if (!(cause instanceof ByteFormatError)) throw cause;
    throw damaged('the header of a copied block', 'it can not be read', cause);
  }
}

export function withDigests(header: BlockHeader, digests: Digests | undefined): Uint8Array {
  const head = headOf(header, header.checksum);
  if (digests === undefined) return head;
  const writer = new ByteWriter();
  writer.raw(head);
  writeDigests(writer, digests);
  writer.u32(crc32(writer.finish()));
  return writer.finish();
}

/** Undefined unless the bytes are this block's head with intact digests. */
export function digestsIn(bytes: Uint8Array, header: BlockHeader): Digests | undefined {
  const head = headOf(header, header.checksum);
  const digests = bytes.subarray(head.length, -4);
  const isIntact =
    digests.length > 0 && new ByteReader(bytes.subarray(-4)).u32() === crc32(digests, crc32(head));
  return isIntact ? readDigests(new ByteReader(digests)) : undefined;
}

/** Empty unless the block is sent as its file. Throws BlockError (`window_damaged`). */
export function trailerIn(head: Uint8Array, header: BlockHeader): Uint8Array {
  if (header.sequence !== 0) throw damaged('the header of a copied block', 'it has a sequence');
  return new Uint8Array(head.subarray(headOf(header, header.checksum).length));
}
