/** An OTLP metrics request as it came over HTTP: compressed or not, protobuf or JSON. */
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { errorText } from '../../../lib/base/index.ts';
import { RemoteRequestError, remoteErrorCodes } from '../errors.ts';
import { checkOtlpProtobuf } from './check_protobuf.ts';
import { readOtlpJson } from './read_json.ts';

/** Bytes of a request, uncompressed. */
const requestBytesMax = 64 * 1024 * 1024;
const chunkBytes = { min: 16 * 1024, max: 1024 * 1024 } as const;
const usualRatio = 16;

const gunzipped = promisify(gunzip);

export interface OtlpBody {
  readonly bytes: Uint8Array;
  readonly isGzip: boolean;
  readonly isJson: boolean;
}

/** The request as valid protobuf. Rejects with RemoteRequestError: `gzip_corrupt`, `message_malformed`, `request_too_large`. */
export async function readOtlpBody({ bytes, isGzip, isJson }: OtlpBody): Promise<Uint8Array> {
  const plain = isGzip ? await uncompressed(bytes) : bytes;
  if (isJson) return readOtlpJson(plain);
  checkOtlpProtobuf(plain);
  return plain;
}

async function uncompressed(bytes: Uint8Array): Promise<Uint8Array> {
  // Each chunk of output is a round trip to the thread pool.
  const chunkSize = Math.min(chunkBytes.max, Math.max(chunkBytes.min, bytes.length * usualRatio));
  try {
    return await gunzipped(bytes, { chunkSize, maxOutputLength: requestBytesMax });
  } catch (error) {
    if (error instanceof RangeError) {
      const message = `the body uncompresses to more than ${requestBytesMax} bytes`;
      throw new RemoteRequestError(remoteErrorCodes.tooLarge, message, { cause: error });
    }
    const message = `the body is not valid gzip: ${errorText(error)}`;
    throw new RemoteRequestError(remoteErrorCodes.gzip, message, { cause: error });
  }
}
