/** Decodes the Content-Encoding of a push. Snappy is the framing format here, unlike in remote write. */

import {
  ByteReader,
  errorText,
  gunzipInput,
  InputLimitError,
  inSlices,
  type Pace,
  snappyUncompress,
} from '../../lib/base/index.ts';
import { maskedCrc32c } from '../../lib/disk/index.ts';
import { PushError } from './errors.ts';
import type { Steps } from './steps.ts';

const streamHeader = Buffer.from('\xff\x06\x00\x00sNaPpY', 'latin1');
const chunkTypes = { compressed: 0, plain: 1, firstSkippable: 0x80 };
const chunkBytesMax = 65_536;

const tooLarge = (bytesMax: number): PushError =>
  new PushError(413, `the decompressed body exceeds --pushgateway.max-body-size (${bytesMax} bytes)`);

/** Like Pushgateway, ignores unknown encodings. Rejects with PushError or InputLimitError. */
export async function decompress(
  body: Buffer,
  encoding: string,
  bytesMax: number,
  pace: Pace,
): Promise<Buffer> {
  try {
    if (encoding === 'snappy') return await inSlices(readSnappyFrames(body, bytesMax), pace);
    const plain = encoding === 'gzip' ? await gunzipInput(body, 'the push', bytesMax) : body;
    if (plain === undefined) throw tooLarge(bytesMax);
    return plain;
  } catch (error) {
    if (error instanceof PushError || error instanceof InputLimitError) throw error;
    throw new PushError(400, `${encoding}: corrupt input: ${errorText(error)}`);
  }
}

function* readSnappyFrames(body: Buffer, bytesMax: number): Steps<Buffer> {
  if (body.length > 0 && !streamHeader.equals(body.subarray(0, streamHeader.length))) {
    throw new Error('expected the snappy framing format');
  }
  const parts: Uint8Array[] = [];
  let total = 0;
  for (let at = 0; at < body.length;) {
    yield;
    const type = body.readUInt8(at);
    const start = at + 4;
    at = start + body.readUIntLE(at + 1, 3);
    if (at > body.length) throw new Error('unexpected end of input');
    if (type >= chunkTypes.firstSkippable) continue;
    const part = readChunk(type, body.subarray(start + 4, at));
    if (maskedCrc32c(part) !== body.readUInt32LE(start)) throw new Error('checksum mismatch');
    total += part.length;
    if (total > bytesMax) throw tooLarge(bytesMax);
    parts.push(part);
  }
  return Buffer.concat(parts);
}

function readChunk(type: number, data: Buffer): Uint8Array {
  if (type === chunkTypes.plain) return data;
  if (type !== chunkTypes.compressed || new ByteReader(data).varint() > chunkBytesMax)
    throw new Error('unsupported chunk');
  return snappyUncompress(data, chunkBytesMax);
}
