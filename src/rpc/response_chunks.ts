/**
 * Answers of a node's workers on their way to another node: a large one goes in pieces, so that no message is larger than gRPC
 * takes, others get their turn between them, and who reads slowly holds back who sends. Over a slow link it is compressed.
 */
import { promisify } from 'node:util';
import { constants, zstdCompress, zstdDecompress } from 'node:zlib';
import { create } from '@bufbuild/protobuf';
import { type ExecuteChunk, ExecuteChunkSchema } from '../../proto/gen/torchring/v1/node_pb.ts';
import { CodedError } from '../base/index.ts';
import type { LinkSpeed } from './link_speed.ts';

/** Of an answer at a time. */
export const pieceBytes: number = 256 << 10;

/** Smaller answers are there before they are compressed. */
const packedBytesMin = 32 << 10;

export interface SentResponse {
  readonly bytes: Uint8Array;
  /** 0: it is not compressed. */
  readonly unpackedBytes: number;
}

/** Compresses what is large, beside the calling thread, if it is wanted and gets smaller. */
export async function packed(response: Uint8Array, wantsZstd: boolean): Promise<SentResponse> {
  const plain = { bytes: response, unpackedBytes: 0 };
  if (!wantsZstd || response.length < packedBytesMin) return plain;
  const options = { chunkSize: pieceBytes, params: { [constants.ZSTD_c_compressionLevel]: 1 } };
  const bytes = await promisify(zstdCompress)(response, options);
  return bytes.length < response.length ? { bytes, unpackedBytes: response.length } : plain;
}

/** `piecesOf` is what the request says: 0 for who takes whole answers only. */
export function* chunksOf({ bytes, ...response }: SentResponse, piecesOf: number): Generator<ExecuteChunk> {
  const unpackedBytes = BigInt(response.unpackedBytes);
  if (piecesOf === 0 || bytes.length <= piecesOf) {
    yield create(ExecuteChunkSchema, { payload: bytes, unpackedBytes });
    return;
  }
  for (let at = 0; at < bytes.length; at += piecesOf) {
    const sizes = at === 0 ? { responseBytes: BigInt(bytes.length), unpackedBytes } : {};
    yield create(ExecuteChunkSchema, { payload: bytes.subarray(at, at + piecesOf), ...sizes });
  }
}

interface Arriving extends SentResponse {
  readonly bytes: Uint8Array<ArrayBuffer>;
  filled: number;
  /** Tells how many bytes have come since the first piece. */
  readonly arrived: ((bytes: number) => void) | undefined;
}

/** Puts together what the chunks of one request hold. */
export class Responses {
  readonly #answers: Arriving[] = [];
  readonly #speed: Pick<LinkSpeed, 'measure'> | undefined;

  constructor(speed?: Pick<LinkSpeed, 'measure'>) {
    this.#speed = speed;
  }

  /** Throws CodedError `bad_answer`. */
  take({ payload, isAtWork, responseBytes, unpackedBytes }: ExecuteChunk): void {
    if (isAtWork) return;
    let response = this.#answers.at(-1);
    if (response === undefined || response.filled === response.bytes.length) {
      const bytes = new Uint8Array(responseBytes === 0n ? payload.length : Number(responseBytes));
      const arrived = responseBytes === 0n ? undefined : this.#speed?.measure();
      response = { bytes, unpackedBytes: Number(unpackedBytes), filled: 0, arrived };
      this.#answers.push(response);
    } else if (responseBytes > 0n || payload.length === 0) throw misfit(response);
    if (response.filled + payload.length > response.bytes.length) throw misfit(response);
    response.bytes.set(payload, response.filled);
    response.filled += payload.length;
    if (response.filled === response.bytes.length) response.arrived?.(response.filled - pieceBytes);
  }

  /** When all has come: each in memory of its own. Rejects when one is cut short or damaged. */
  whole(): Promise<Uint8Array<ArrayBuffer>[]> {
    return Promise.all(this.#answers.map(unpacked));
  }
}

async function unpacked(response: Arriving): Promise<Uint8Array<ArrayBuffer>> {
  const { bytes, filled, unpackedBytes } = response;
  if (filled < bytes.length) throw misfit(response);
  if (unpackedBytes === 0) return bytes;
  const options = { chunkSize: pieceBytes, maxOutputLength: unpackedBytes };
  const plain = await promisify(zstdDecompress)(bytes, options);
  if (plain.length !== unpackedBytes) throw misfit(response);
  return new Uint8Array(plain);
}

const misfit = ({ bytes, filled }: Arriving): CodedError =>
  new CodedError('bad_answer', `the pieces of an answer of ${bytes.length} bytes do not fit after ${filled}`);
