/** The frame of a page: its header, its checksum and its body's compression. docs/formats/page.md draws it. */
import { constants, crc32, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { assert, ByteFormatError } from '../../../lib/base/index.ts';
import {
  bodyBytesAt,
  bodyBytesMax,
  checksumAt,
  compressionAt,
  compressionNone,
  compressionZstd,
  directoryColumns,
  headerBytes,
  pageMagic,
  pageVersion,
  seriesAt,
  timesPagesAt,
  versionAt,
} from './layout.ts';

/**
 * The compressed body is kept if it is smaller than this part of the plain one. A page is opened at several hundred
 * million samples per second, so a twentieth is worth it.
 */
const worthwhileRatio = 0.95;

export interface PageFrame {
  readonly version: number;
  readonly series: number;
  readonly timesPages: number;
  readonly body: Uint8Array;
}

/** A page in a buffer of its own. */
export function packFrame(
  body: Uint8Array,
  series: number,
  timesPages: number,
  version: number = pageVersion,
): Uint8Array<ArrayBuffer> {
  assert(body.length <= bodyBytesMax, `a page of ${body.length} bytes is too large`);
  // One output buffer, rather than several that are then joined.
  const packed = zstdCompressSync(body, { chunkSize: body.length + constants.Z_MIN_CHUNK });
  const isPacked = packed.length < body.length * worthwhileRatio;
  const stored = isPacked ? packed : body;
  const page = new Uint8Array(headerBytes + stored.length);
  const view = new DataView(page.buffer);
  view.setUint32(0, pageMagic, true);
  view.setUint8(versionAt, version);
  view.setUint8(compressionAt, isPacked ? compressionZstd : compressionNone);
  view.setUint16(timesPagesAt, timesPages, true);
  view.setUint32(bodyBytesAt, body.length, true);
  view.setUint32(seriesAt, series, true);
  page.set(stored, headerBytes);
  // Node's compressor keeps its output until a full collection. A smaller output buffer is part of the shared pool.
  if (body.length >= Buffer.poolSize / 2) (packed.buffer as ArrayBuffer).transfer(0);
  view.setUint32(checksumAt, checksumOf(page), true);
  return page;
}

/** The body is a view of `bytes` where it is not compressed. Throws ByteFormatError for what `packFrame` did not write. */
export function openFrame(bytes: Uint8Array): PageFrame {
  if (bytes.length < headerBytes) throw new ByteFormatError(`${bytes.length} bytes are too few for a page`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint32(0, true) !== pageMagic) throw new ByteFormatError('not a page');
  const version = view.getUint8(versionAt);
  if (directoryColumns[version] === undefined)
    throw new ByteFormatError(`page version ${version} is not known`);
  if (view.getUint32(checksumAt, true) !== checksumOf(bytes)) throw new ByteFormatError('checksum mismatch');
  const bodyBytes = view.getUint32(bodyBytesAt, true);
  const body = unpack(view.getUint8(compressionAt), bytes.subarray(headerBytes), bodyBytes);
  const timesPages = view.getUint16(timesPagesAt, true);
  return { version, series: view.getUint32(seriesAt, true), timesPages, body };
}

function checksumOf(page: Uint8Array): number {
  return crc32(page.subarray(bodyBytesAt), crc32(page.subarray(0, checksumAt)));
}

function unpack(compression: number, stored: Uint8Array, bodyBytes: number): Uint8Array {
  if (bodyBytes > bodyBytesMax) throw new ByteFormatError(`page of ${bodyBytes} bytes is too large`);
  let body: Uint8Array;
  if (compression === compressionNone) body = stored;
  else if (compression === compressionZstd) {
    // One piece of the right size, and a byte more to see the end: no copy, and no spare memory in the cache.
    const chunkSize = Math.max(bodyBytes + 1, constants.Z_MIN_CHUNK);
    try {
      body = zstdDecompressSync(stored, { maxOutputLength: Math.max(bodyBytes, 1), chunkSize });
    } catch (cause) {
      throw new ByteFormatError('page does not decompress', { cause });
    }
  } else throw new ByteFormatError(`page compression ${compression} is not known`);
  if (body.length !== bodyBytes)
    throw new ByteFormatError(`page body has ${body.length} bytes, not ${bodyBytes}`);
  return new Uint8Array(body.buffer, body.byteOffset, body.byteLength);
}
