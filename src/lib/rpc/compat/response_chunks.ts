/** Execute sends a large response in pieces. Compression is optional for both ends, so it is neither requested nor applied. */
import { create } from '@bufbuild/protobuf';
import {
  type ExecuteChunk,
  ExecuteChunkSchema,
} from '../../../../proto/gen/torchring/v1/compat/store_execute_pb.ts';
import { CodedError } from '../../base/index.ts';

export const pieceBytes: number = 256 << 10;

/** `piecesOf` is 0 for a caller that takes whole responses only. */
export function* chunksOf(response: Uint8Array, piecesOf: number): Generator<ExecuteChunk> {
  if (piecesOf === 0 || response.length <= piecesOf) {
    yield create(ExecuteChunkSchema, { payload: response });
    return;
  }
  for (let at = 0; at < response.length; at += piecesOf) {
    const responseBytes = BigInt(at === 0 ? response.length : 0);
    yield create(ExecuteChunkSchema, { payload: response.subarray(at, at + piecesOf), responseBytes });
  }
}

interface Arriving {
  readonly bytes: Uint8Array;
  filled: number;
}

/** Reassembles the responses to one request. Throws CodedError `bad_answer` if the pieces do not fit. */
export class Responses {
  readonly #responses: Arriving[] = [];

  take({ payload, isAtWork, responseBytes }: ExecuteChunk): void {
    if (isAtWork) return;
    let response = this.#responses.at(-1);
    if (response === undefined || response.filled === response.bytes.length) {
      response = { bytes: new Uint8Array(Number(responseBytes) || payload.length), filled: 0 };
      this.#responses.push(response);
    } else if (responseBytes > 0n || payload.length === 0) throw misfit(response);
    if (response.filled + payload.length > response.bytes.length) throw misfit(response);
    response.bytes.set(payload, response.filled);
    response.filled += payload.length;
  }

  whole(): Uint8Array[] {
    return this.#responses.map((response) => {
      if (response.filled < response.bytes.length) throw misfit(response);
      return response.bytes;
    });
  }
}

const misfit = ({ bytes, filled }: Arriving): CodedError =>
  new CodedError(
    'bad_answer',
    `the pieces of a response of ${bytes.length} bytes do not fit after ${filled}`,
  );
