/** Why a remote request as a whole could not be read. Faults of single series are reported in the result instead. */
import { CodedError } from '../../lib/base/index.ts';

export class RemoteRequestError extends CodedError {
  override readonly name = 'RemoteRequestError';
}

export const remoteErrorCodes = {
  /** The body is not a snappy block. */
  snappy: 'snappy_corrupt',
  /** The body is not gzip. */
  gzip: 'gzip_corrupt',
  /** The body is a snappy block of something that is not the protobuf message expected. */
  message: 'message_malformed',
  /** Larger than this server takes. */
  tooLarge: 'request_too_large',
  /** A remote read client accepts none of the supported response types. */
  responseType: 'response_type',
  /** The result of a remote read query exceeds the sample limit. */
  sampleLimit: 'sample_limit',
  /** The function that a remote read query names needs samples that downsampling has removed. */
  downsampled: 'downsampled',
} as const;
