import {
  errorText,
  InputBudget,
  InputLimitError,
  SnappySizeError,
  snappySize,
  snappyUncompress,
} from '../../lib/base/index.ts';
import { RemoteRequestError, remoteErrorCodes } from './errors.ts';

/** Throws RemoteRequestError: `request_too_large` beyond `sizeMax` bytes, or `snappy_corrupt`. */
export function uncompressBody(
  body: Uint8Array,
  sizeMax: number,
  scratch?: Uint8Array<ArrayBuffer>,
): Uint8Array<ArrayBuffer> {
  try {
    const size = snappySize(body);
    // Cutting a write into parts copies it.
    if (size <= sizeMax) new InputBudget('the uncompressed body').take(2 * size);
    return snappyUncompress(body, sizeMax, scratch);
  } catch (error) {
    if (error instanceof InputLimitError) throw error;
    if (error instanceof SnappySizeError)
      throw new RemoteRequestError(remoteErrorCodes.tooLarge, `the body ${error.message}`);
    throw new RemoteRequestError(remoteErrorCodes.snappy, `the body is ${errorText(error)}`);
  }
}

/** Uncompressed bodies up to this size share one buffer. */
const scratchBytesMax = 4 * 1024 * 1024;
let sharedScratch = new Uint8Array(0);

/** As `uncompressBody`, but the result is only valid until the next call. */
export function uncompressWrite(body: Uint8Array, sizeMax: number): Uint8Array {
  const bytes = uncompressBody(body, sizeMax, sharedScratch);
  if (bytes.buffer !== sharedScratch.buffer && bytes.length <= scratchBytesMax) sharedScratch = bytes;
  return bytes;
}
