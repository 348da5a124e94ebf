/** Receives and decompresses a target's response, within the memory that its scrape was admitted with. */
import { promisify } from 'node:util';
import { isMarkedAsUntransferable } from 'node:worker_threads';
import { gunzip, gunzipSync, zstdDecompress, zstdDecompressSync } from 'node:zlib';
import { Gate, noteStreamed, type Ticket } from '../../lib/base/index.ts';
import type { TakeChunk } from '../../lib/http/index.ts';
import { ScrapeError } from './errors.ts';
import { Gunzip } from './gunzip.ts';

/** No exposition is read beyond this, whatever body_size_limit says. */
const bodyBytesMax = 512 * 1024 * 1024;
/**
 * Up to here, compressed and not, a body is decompressed at once, in a few milliseconds at most: through libuv's threads
 * it would take several trips, each dearer than the work.
 */
const compressedBytesAtOnceMax = 256 * 1024;
const bytesAtOnceMax = 4 * 1024 * 1024;
const chunkBytes = 64 * 1024;
/** How much larger than the last one a body may be and still be unpacked into memory of its own size. */
const likelyGrowth = 1.25;

/** Shared by all scrapes of a thread. */
export class BodyRoom {
  /** A larger body can never fit into the node's memory. */
  readonly bytesMax: number;
  /** Large bodies are decompressed and parsed one at a time. The queue is bounded by the number of targets. */
  readonly unpacking: Gate = new Gate({
    max: 1,
    waitingMax: Number.POSITIVE_INFINITY,
    whenFull: () => new ScrapeError('body_room', 'too many scrapes are queued'),
  });

  /** For small, plain gzip bodies, which most are. */
  readonly gunzip: Gunzip = new Gunzip();

  constructor(bytesMax: number = Number.POSITIVE_INFINITY) {
    this.bytesMax = bytesMax;
  }
}

/** The body has outgrown its memory while other scrapes hold the rest. */
export class NoRoomError extends ScrapeError {
  /** The memory that the target's next scrape waits for. */
  readonly bodyBytes: number;

  constructor(bodyBytes: number) {
    super('body_room', 'the node has no memory left for the response');
    this.bodyBytes = bodyBytes;
  }
}

const nothing = new Uint8Array(0);

export interface Body {
  readonly bytes: Uint8Array;
  /**
   * Frees the body's memory; it must not be read afterwards. Left to the garbage collector, bodies would
   * cause repeated full collections.
   */
  readonly release: () => void;
}

export interface BodyOptions {
  /** As the header content-encoding has it. */
  readonly encoding: string;
  /** About how large the uncompressed body will be; 0 when that is not known. */
  readonly bytesExpected: number;
  readonly signal: AbortSignal;
}

/**
 * The body itself where it is not compressed; otherwise what it unpacks to, and what was received is released. Rejects with
 * ScrapeError `body_size_limit`, with zlib's errors, or with the signal's reason.
 */
export async function unpackBody(
  received: ReceivedBody,
  { encoding, bytesExpected, signal }: BodyOptions,
  room: BodyRoom,
): Promise<Body> {
  const { bytes, limit } = received;
  const decompressor = decompressors[encoding.toLowerCase()];
  if (decompressor === undefined) return { bytes, release: () => received.release() };
  try {
    const compressed = { bytes, decompressor, limit: limit - 1, bytesExpected };
    const { gunzip, unpacking } = room;
    if (decompressor === decompressors['gzip'] && bytes.length <= compressedBytesAtOnceMax) {
      const unpacked = gunzip.unpack(bytes, Math.min(limit - 1, bytesAtOnceMax));
      if (unpacked !== undefined) return { bytes: unpacked, release: () => gunzip.giveBack(unpacked) };
    }
    return unpackAtOnce(compressed) ?? (await unpackInTurn(compressed, signal, unpacking));
  } catch (cause) {
    if (cause instanceof RangeError) throw received.sizeError();
    throw cause;
  } finally {
    received.release();
  }
}

/**
 * Sized by Content-Length or the last body, or growing by doubling. The operating system allocates only pages that are written,
 * whereas copying a large body would block the thread.
 */
export class ReceivedBody {
  readonly #ticket: Pick<Ticket, 'grow'> | undefined;
  readonly #roomBytes: number;
  /** The limit on the uncompressed size. */
  readonly limit: number;
  #memory: Uint8Array = nothing;
  /** False while that is the first chunk itself. */
  #isOwn = false;
  /** The connection is done with a chunk when the next one comes, or the answer has ended. */
  #lastChunk: Uint8Array = nothing;
  length = 0;
  #announced = 0;
  #contentLength = 0;
  #discardedBytes = 0;

  /** `bytesMax`: bound on the uncompressed body; 0: only the absolute one. */
  constructor(room: BodyRoom, bytesMax: number, ticket?: Pick<Ticket, 'grow'>) {
    this.#ticket = ticket;
    this.#roomBytes = room.bytesMax;
    this.limit = Math.min(bytesMax > 0 ? bytesMax : bodyBytesMax, bodyBytesMax, room.bytesMax);
  }

  sizeError(): ScrapeError {
    if (this.limit < this.#roomBytes) return new ScrapeError('body_size_limit', 'body size limit exceeded');
    return new ScrapeError(
      'body_size_limit',
      `the response exceeds ${this.limit} bytes, a quarter of the node's memory limit`,
    );
  }

  /** Throws NoRoomError if the body has outgrown its memory. */
  get bytes(): Uint8Array {
    if (this.#discardedBytes > 0) throw new NoRoomError(this.#discardedBytes);
    return this.#memory.subarray(0, this.length);
  }

  /** `contentLength`: the header of that name. Without it, `bytesExpected` sizes the buffer. Both may be wrong. */
  announce(contentLength: string, bytesExpected: number): void {
    this.#contentLength = Math.min(Number(contentLength) || 0, this.limit);
    const bytes = this.#contentLength || Math.ceil(bytesExpected * likelyGrowth);
    this.#announced = bytes < this.limit ? bytes : 0;
  }

  /** Throws ScrapeError `body_size_limit`, or `body_room` when the memory does not suffice. */
  readonly take: TakeChunk = (chunk) => {
    const end = this.#discardedBytes + this.length + chunk.length;
    if (end >= this.limit || this.#contentLength >= this.#roomBytes) throw this.sizeError();
    if (this.#discardedBytes > 0 || this.#ticket?.grow(Math.max(end, this.#contentLength)) === false)
      return this.#discard(end, chunk);
    if (this.length === 0) this.#memory = chunk;
    else {
      if (!this.#isOwn || end > this.#memory.length)
        this.#grow(end <= this.#announced ? this.#announced : end * 2);
      this.#memory.set(chunk, this.length);
      if (this.#lastChunk.buffer !== chunk.buffer) detach(this.#lastChunk);
      // The socket's own buffers cannot be detached.
      if (end > bytesAtOnceMax) noteStreamed(chunk.length);
    }
    this.#lastChunk = chunk;
    this.length = end;
    return true;
  };

  /** A body of unknown length is read to its end, to learn what the next scrape needs and whether it can ever fit. */
  #discard(end: number, chunk: Uint8Array): true {
    if (this.#contentLength >= this.limit) throw this.sizeError();
    if (this.#contentLength > 0) throw new NoRoomError(this.#contentLength);
    // The connection may still use the memory of the last chunk.
    this.#lastChunk = nothing;
    this.release();
    this.#discardedBytes = end;
    noteStreamed(chunk.length);
    return true;
  }

  #grow(bytes: number): void {
    const memory = Buffer.allocUnsafeSlow(bytes);
    memory.set(this.bytes);
    if (this.#isOwn) detach(this.#memory);
    this.#memory = memory;
    this.#isOwn = true;
  }

  release(): void {
    if (this.#isOwn) detach(this.#memory);
    detach(this.#lastChunk);
    this.#memory = nothing;
    this.#lastChunk = nothing;
    this.length = 0;
    this.#isOwn = false;
  }
}

type Decompress = (
  compressed: Uint8Array,
  limits: { maxOutputLength: number; chunkSize: number },
) => Promise<Buffer>;

interface Decompressor {
  readonly inThreads: Decompress;
  readonly atOnce: (...given: Parameters<Decompress>) => Buffer;
}

/** By content-encoding; an encoding that is none of these was not asked for, and the body is taken as it is. */
const decompressors: Readonly<Record<string, Decompressor>> = {
  gzip: { inThreads: promisify(gunzip), atOnce: gunzipSync },
  zstd: { inThreads: promisify(zstdDecompress), atOnce: zstdDecompressSync },
};

interface Compressed {
  readonly bytes: Uint8Array;
  readonly decompressor: Decompressor;
  /** The maximum size after decompression, in bytes. */
  readonly limit: number;
  readonly bytesExpected: number;
}

/** Undefined when that would take long. Throws RangeError beyond the limit. */
function unpackAtOnce({ bytes, decompressor, limit, bytesExpected }: Compressed): Body | undefined {
  if (bytes.length > compressedBytesAtOnceMax || bytesExpected > bytesAtOnceMax) return undefined;
  const chunks = Math.ceil(bytesExpected / chunkBytes) + 1;
  try {
    const limits = { maxOutputLength: Math.min(limit, bytesAtOnceMax), chunkSize: chunks * chunkBytes };
    const unpacked = decompressor.atOnce(bytes, limits);
    return { bytes: unpacked, release: () => detach(unpacked) };
  } catch (cause) {
    if (!(cause instanceof RangeError) || limit <= bytesAtOnceMax) throw cause;
    return undefined;
  }
}

/** The turn lasts until the body is released. Rejects with RangeError beyond the limit. */
async function unpackInTurn(compressed: Compressed, signal: AbortSignal, turn: Gate): Promise<Body> {
  // The target has responded in time, so a timeout in this queue must not count as its failure.
  await turn.enter(signal).catch((cause: unknown) => {
    throw new ScrapeError('body_room', 'the node had no time to decompress the response', { cause });
  });
  try {
    const unpacked = await unpackInThreads(compressed);
    const release = (): void => {
      detach(unpacked);
      turn.leave();
    };
    return { bytes: unpacked, release };
  } catch (cause) {
    turn.leave();
    throw cause;
  }
}

/**
 * In one piece: many would have to be joined, and leave holes in the allocator's heaps. Where the size is not known the piece
 * is as large as the limit, of which only what is written takes memory.
 */
async function unpackInThreads({
  bytes,
  decompressor,
  limit,
  bytesExpected,
}: Compressed): Promise<Uint8Array> {
  const likely = Math.ceil(bytesExpected * likelyGrowth);
  if (bytesExpected > bytesAtOnceMax && likely < limit) {
    try {
      return await decompressor.inThreads(bytes, { maxOutputLength: likely, chunkSize: likely + 1 });
    } catch (cause) {
      if (!(cause instanceof RangeError)) throw cause;
    }
  }
  return decompressor.inThreads(bytes, { maxOutputLength: limit, chunkSize: limit + 1 });
}

/** Frees a buffer, unless it is Node's shared pool. The size does not tell: a full chunk of a socket is as large as the pool. */
function detach({ buffer }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && buffer.byteLength > 0 && !isMarkedAsUntransferable(buffer))
    buffer.transfer(0);
}
