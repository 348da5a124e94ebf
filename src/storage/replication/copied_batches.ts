/** The head samples of a shard copy on the wire: an encoded write batch, in a zstd frame from cluster version 0.4 on. */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { ByteFormatError, errorText } from '../../lib/base/index.ts';
import { decodeWriteBatch, encodeWriteBatch, type WriteBatch } from '../../lib/model/index.ts';

/** The first byte of a zstd frame, and of no write batch. */
const zstdMark = 0x28;
/** A larger batch is sent as it is, so that a receiver can bound what it unpacks. */
const batchBytesMax = 64 << 20;

export function encodeCopiedBatch(batch: WriteBatch, compresses: boolean): Uint8Array {
  const bytes = encodeWriteBatch(batch);
  if (!compresses || bytes.length > batchBytesMax) return bytes;
  return zstdCompressSync(bytes, { params: { [constants.ZSTD_c_compressionLevel]: 1 } });
}

/** Throws ByteFormatError. */
export function decodeCopiedBatch(bytes: Uint8Array): WriteBatch {
  return decodeWriteBatch(bytes[0] === zstdMark ? decompressed(bytes) : bytes);
}

function decompressed(bytes: Uint8Array): Uint8Array {
  try {
    return new Uint8Array(zstdDecompressSync(bytes, { maxOutputLength: batchBytesMax }));
  } catch (error) {
    throw new ByteFormatError(`a compressed batch cannot be read: ${errorText(error)}`);
  }
}
