/**
 * Compresses response bodies as the client accepts: small ones in one piece, large ones in pieces with backpressure.
 * Compression runs in zlib's threads, so no step here takes longer than one piece.
 */
import { Readable, type Transform } from 'node:stream';
import { promisify } from 'node:util';
import {
  constants,
  createDeflate,
  createGzip,
  createZstdCompress,
  deflate,
  gzip,
  zstdCompress,
} from 'node:zlib';
import type { FastifyReply } from 'fastify';
import { wellFormedJsonBytes } from '../../lib/base/index.ts';

/** Below it compression costs more than it saves. */
const compressedBytesMin = 1024;
/** Each is a trip to zlib's threads. */
const pieceBytesMax = 256 * 1024;
/** JSON of numbers shrinks to a fifth even so, at a third of the time that the default level takes. */
const zlibOptions = { level: constants.Z_BEST_SPEED + 1, chunkSize: 64 * 1024 } as const;

interface Encoding {
  readonly whole: (body: Uint8Array) => Promise<Buffer>;
  readonly stream: () => Transform;
}

const encodings: Readonly<Record<string, Encoding>> = {
  gzip: {
    whole: (body) => promisify<Uint8Array, object, Buffer>(gzip)(body, zlibOptions),
    stream: () => createGzip(zlibOptions),
  },
  deflate: {
    whole: (body) => promisify<Uint8Array, object, Buffer>(deflate)(body, zlibOptions),
    stream: () => createDeflate(zlibOptions),
  },
  zstd: { whole: promisify<Uint8Array, Buffer>(zstdCompress), stream: () => createZstdCompress() },
};

/** The first supported encoding that the client lists, as in Prometheus; undefined if there is none. */
export function encodingFor(acceptEncoding: string | string[] | undefined): string | undefined {
  for (const part of String(acceptEncoding ?? '').split(',')) {
    const [name = '', ...parameters] = part.split(';').map((text) => text.trim().toLowerCase());
    const isRefused = parameters.some((parameter) => /^q=0(\.0*)?$/.test(parameter));
    if (Object.hasOwn(encodings, name) && !isRefused) return name;
  }
  return undefined;
}

/**
 * Sends the parts in order as one body. The caller has set all headers except length, and encoding unless the parts have one. Large bodies are
 * freed once sent: left to the garbage collector, a few of them would trigger a full collection.
 */
export async function sendParts(reply: FastifyReply, given: readonly Uint8Array[]): Promise<FastifyReply> {
  const isJson =
    reply.getHeader('content-type') === 'application/json' && !reply.hasHeader('content-encoding');
  const parts = isJson ? given.map(wellFormedJsonBytes) : given;
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const name =
    length < compressedBytesMin || reply.hasHeader('content-encoding')
      ? undefined
      : encodingFor(reply.request.headers['accept-encoding']);
  const encoding = name === undefined ? undefined : encodings[name];
  if (name !== undefined) reply.header('content-encoding', name);
  if (length <= pieceBytesMax) {
    const body = Buffer.concat(parts);
    return reply.send(encoding === undefined ? body : await encoding.whole(body));
  }
  reply.server.holdResponse?.(reply, length);
  // zlib's threads may still read an unfinished response, so that is left to the garbage collector.
  reply.raw.once('finish', () => parts.forEach(detach));
  const pieces = Readable.from(piecesOf(parts), { objectMode: false });
  if (encoding === undefined) return reply.header('content-length', length).send(pieces);
  const compressed = encoding.stream();
  pieces.on('error', (error) => compressed.destroy(error));
  compressed.on('close', () => pieces.destroy());
  return reply.send(pieces.pipe(compressed));
}

/** Frees the memory of a large part that has a buffer of its own. */
function detach({ buffer, byteLength }: Uint8Array): void {
  const isLarge = byteLength > pieceBytesMax && byteLength === buffer.byteLength;
  if (isLarge && buffer instanceof ArrayBuffer) buffer.transfer(0);
}

function* piecesOf(parts: readonly Uint8Array[]): Generator<Buffer> {
  for (const part of parts) {
    for (let at = 0; at < part.length; at += pieceBytesMax) {
      const end = Math.min(part.length, at + pieceBytesMax);
      yield Buffer.from(part.buffer, part.byteOffset + at, end - at);
    }
  }
}
