/** An OTLP metrics request as it came over HTTP: compressed or not, protobuf or JSON. */
import { errorText, gunzipInput, InputLimitError } from '../../../lib/base/index.ts';
import { RemoteRequestError, remoteErrorCodes } from '../errors.ts';
import { checkOtlpProtobuf } from './check_protobuf.ts';
import { readOtlpJson } from './read_json.ts';

/** Bytes of a request, uncompressed. */
const requestBytesMax = 64 * 1024 * 1024;

export interface OtlpBody {
  readonly bytes: Uint8Array;
  readonly isGzip: boolean;
  readonly isJson: boolean;
}

/** The request as valid protobuf. Rejects with InputLimitError, or RemoteRequestError: `gzip_corrupt`, `message_malformed`, `request_too_large`. */
export async function readOtlpBody({ bytes, isGzip, isJson }: OtlpBody): Promise<Uint8Array> {
  const plain = isGzip ? await uncompressed(bytes) : bytes;
  if (isJson) return readOtlpJson(plain);
  checkOtlpProtobuf(plain);
  return plain;
}

async function uncompressed(bytes: Uint8Array): Promise<Uint8Array> {
  const plain = await gunzipInput(bytes, 'the request', requestBytesMax).catch((error: unknown) => {
    if (error instanceof InputLimitError) throw error;
    const message = `the body is not valid gzip: ${errorText(error)}`;
    throw new RemoteRequestError(remoteErrorCodes.gzip, message, { cause: error });
  });
  if (plain !== undefined) return plain;
  const message = `the body uncompresses to more than ${requestBytesMax} bytes`;
  throw new RemoteRequestError(remoteErrorCodes.tooLarge, message);
}
