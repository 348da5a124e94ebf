import { errorText, SnappySizeError, snappyUncompress } from '../../lib/base/index.ts';
import { RemoteRequestError, remoteErrorCodes } from './errors.ts';

/** Throws RemoteRequestError: `request_too_large` beyond `sizeMax` bytes, or `snappy_corrupt`. */
export function uncompressBody(
  body: Uint8Array,
  sizeMax: number,
  scratch?: Uint8Array<ArrayBuffer>,
): Uint8Array<ArrayBuffer> {
  try {
    return snappyUncompress(body, sizeMax, scratch);
  } catch (error) {
    if (error instanceof SnappySizeError)
      throw new RemoteRequestError(remoteErrorCodes.tooLarge, `the body ${error.message}`);
    throw new RemoteRequestError(remoteErrorCodes.snappy, `the body is ${errorText(error)}`);
  }
}
