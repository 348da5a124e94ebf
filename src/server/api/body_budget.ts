/**
 * Limits the bytes of large request bodies that a server holds at a time; otherwise any number of senders could each
 * fill memory up to the size limit of one body. A body that does not fit gets 503, which senders retry.
 */
import { Transform } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import { FairPool } from '../../lib/base/index.ts';
import { plainError } from './refusals.ts';
import { consumerOf, retryAfterSeconds, whenOver } from './request_pool.ts';

/**
 * Applies the budget to the routes that are added to `app` from now on. A body with a Content-Length is
 * charged before it is read; a chunked one is charged as it arrives.
 */
export function limitBodies(
  app: FastifyInstance,
  totalBytesMax: number,
  bodyBytesMax: number,
): { readonly used: number } {
  const pool = new FairPool<object>();
  const limits = { limit: Math.max(totalBytesMax, bodyBytesMax) };
  app.addHook('preParsing', (request, reply, body, done) => {
    // The client may have disconnected during authentication.
    if (request.raw.destroyed) return done(new Error('the client closed the connection'));
    const consumer = consumerOf(request);
    let isOver = false;
    whenOver(reply, () => {
      isOver = true;
      pool.delete(request);
    });
    const charge = (bytes: number): boolean => {
      if (isOver) return false;
      if (pool.take(limits, request, consumer, pool.sizeOf(request) + bytes)) return true;
      app.onPoolRefusal?.('request_bodies', consumer);
      isOver = true;
      reply.header('retry-after', String(retryAfterSeconds));
      plainError(reply, 503, 'too many bytes are being received, try again later');
      // Discards the rest of the body, so that the handler never sees a part of it.
      body.unpipe().resume();
      return false;
    };
    const announced = request.headers['content-length'];
    if (announced === undefined) {
      const metered = new Transform({
        transform: (chunk: Buffer, _encoding, next) => {
          if (charge(chunk.length)) next(null, chunk);
        },
      });
      done(null, body.pipe(metered));
    } else if (Number(announced) > bodyBytesMax || charge(Number(announced))) {
      // A body over the limit is refused with 413 before it is read.
      done(null, body);
    }
  });
  return pool;
}
