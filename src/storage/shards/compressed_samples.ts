/** Head samples of a copy, a handoff or a repair on the wire: in a zstd frame. */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { ByteFormatError, errorText } from '../../lib/base/index.ts';

/** The first byte of a zstd frame, and of no batch, WAL record or page of series. */
const zstdMark = 0x28;
const bytesMin = 512;
/** More is sent as it is, so that a receiver can bound what it unpacks. */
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
