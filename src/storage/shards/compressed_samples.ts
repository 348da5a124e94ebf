/** Compresses the head samples of a sync, a handoff or a repair into a zstd frame for the wire. */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { ByteFormatError, errorText } from '../../lib/base/index.ts';

/** The first byte of a zstd frame. No batch, WAL record or page of series begins with it. */
const zstdMark = 0x28;
const bytesMin = 512;
/** Larger payloads are sent uncompressed, so that a receiver can bound what it decompresses. */
const bytesMax = 64 << 20;

export function compressSamples<Bytes extends Uint8Array>(bytes: Bytes): Bytes | Uint8Array<ArrayBuffer> {
  if (bytes.length < bytesMin || bytes.length > bytesMax) return bytes;
  return new Uint8Array(zstdCompressSync(bytes, { params: { [constants.ZSTD_c_compressionLevel]: 1 } }));
}

/** Returns uncompressed bytes as they are. Throws ByteFormatError. */
export function decompressSamples(bytes: Uint8Array): Uint8Array {
  if (bytes[0] !== zstdMark) return bytes;
  try {
    return new Uint8Array(zstdDecompressSync(bytes, { maxOutputLength: bytesMax }));
  } catch (error) {
    throw new ByteFormatError(`compressed samples cannot be read: ${errorText(error)}`);
  }
}
