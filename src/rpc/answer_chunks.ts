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

export interface SentAnswer {
  readonly bytes: Uint8Array;
  /** 0: it is not compressed. */
  readonly unpackedBytes: number;
}

/** Compresses what is large, beside the calling thread, if it is wanted and gets smaller. */
export async function packed(answer: Uint8Array, wantsZstd: boolean): Promise<SentAnswer> {
  const plain = { bytes: answer, unpackedBytes: 0 };
  if (!wantsZstd || answer.length < packedBytesMin) return plain;
  const options = { chunkSize: pieceBytes, params: { [constants.ZSTD_c_compressionLevel]: 1 } };
  const bytes = await promisify(zstdCompress)(answer, options);
  return bytes.length < answer.length ? { bytes, unpackedBytes: answer.length } : plain;
}

/** `piecesOf` is what the request says: 0 for who takes whole answers only. */
export function* chunksOf({ bytes, ...answer }: SentAnswer, piecesOf: number): Generator<ExecuteChunk> {
  const unpackedBytes = BigInt(answer.unpackedBytes);
  if (piecesOf === 0 || bytes.length <= piecesOf) {
    yield create(ExecuteChunkSchema, { payload: bytes, unpackedBytes });
    return;
  }
  for (let at = 0; at < bytes.length; at += piecesOf) {
    const sizes = at === 0 ? { answerBytes: BigInt(bytes.length), unpackedBytes } : {};
    yield create(ExecuteChunkSchema, { payload: bytes.subarray(at, at + piecesOf), ...sizes });
  }
}

interface Arriving extends SentAnswer {
  readonly bytes: Uint8Array<ArrayBuffer>;
  filled: number;
  /** Tells how many bytes have come since the first piece. */
  readonly arrived: ((bytes: number) => void) | undefined;
}

/** Puts together what the chunks of one request hold. */
export class Answers {
  readonly #answers: Arriving[] = [];
  readonly #speed: Pick<LinkSpeed, 'measure'> | undefined;

  constructor(speed?: Pick<LinkSpeed, 'measure'>) {
    this.#speed = speed;
  }

  /** Throws CodedError `bad_answer`. */
  take({ payload, isAtWork, answerBytes, unpackedBytes }: ExecuteChunk): void {
    if (isAtWork) return;
    let answer = this.#answers.at(-1);
    if (answer === undefined || answer.filled === answer.bytes.length) {
      const bytes = new Uint8Array(answerBytes === 0n ? payload.length : Number(answerBytes));
      const arrived = answerBytes === 0n ? undefined : this.#speed?.measure();
      answer = { bytes, unpackedBytes: Number(unpackedBytes), filled: 0, arrived };
      this.#answers.push(answer);
    } else if (answerBytes > 0n || payload.length === 0) throw misfit(answer);
    if (answer.filled + payload.length > answer.bytes.length) throw misfit(answer);
    answer.bytes.set(payload, answer.filled);
    answer.filled += payload.length;
    if (answer.filled === answer.bytes.length) answer.arrived?.(answer.filled - pieceBytes);
  }

  /** When all has come: each in memory of its own. Rejects when one is cut short or damaged. */
  whole(): Promise<Uint8Array<ArrayBuffer>[]> {
    return Promise.all(this.#answers.map(unpacked));
  }
}

async function unpacked(answer: Arriving): Promise<Uint8Array<ArrayBuffer>> {
  const { bytes, filled, unpackedBytes } = answer;
  if (filled < bytes.length) throw misfit(answer);
  if (unpackedBytes === 0) return bytes;
  const options = { chunkSize: pieceBytes, maxOutputLength: unpackedBytes };
  const plain = await promisify(zstdDecompress)(bytes, options);
  if (plain.length !== unpackedBytes) throw misfit(answer);
  return new Uint8Array(plain);
}

const misfit = ({ bytes, filled }: Arriving): CodedError =>
  new CodedError('bad_answer', `the pieces of an answer of ${bytes.length} bytes do not fit after ${filled}`);
