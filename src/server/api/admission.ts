/**
 * Admits HTTP requests in two steps. A request first waits until there is memory for its body. Once the body is read, it waits for
 * its turn to be processed, so a slow upload delays no other request. A request that cannot start in time gets 503, which senders retry.
 */

import { type Readable, Transform } from 'node:stream';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { type Clock, type Entrance, OverloadError, repeat, type Ticket } from '../../lib/base/index.ts';
import type { RouteAccess } from './access.ts';
import { clientKindOf } from './client_kinds.ts';
import { plainError } from './refusals.ts';
import type { Sender } from './remote_backend.ts';
import { consumerOf, whenOver } from './request_pool.ts';
import { spreadRetries, unwaitedRetrySeconds, withRetryTime } from './retry_times.ts';

/** Writes and queries wait in their backends, which know their cost. */
type Queue = 'pushes' | 'alerts' | 'transfers' | 'federations';

declare module 'fastify' {
  interface FastifyContextConfig {
    queue?: Queue;
  }
  interface FastifyInstance {
    /** Call before a large response is sent. */
    holdResponse?: (reply: FastifyReply, bytes: number) => void;
    /** Disconnects a client that has stopped reading, as soon as others need what its response holds. */
    endIfUnread?: (reply: FastifyReply, isNeeded: () => boolean) => void;
  }
}

export interface RequestEntrances extends Readonly<Record<Queue, Entrance>> {
  /** In bytes of memory. */
  readonly uploads: Entrance;
  /** The uploads of clients that never retry, which must not wait behind a backlog of writes. */
  readonly unretriedUploads: Entrance;
  /** The bytes of unsent responses. They are apart from the uploads, so that slow readers delay no write. */
  readonly responses: Entrance;
  /** Counts an unsent response as memory that queries hold, until the result is called. */
  readonly reserveResponse?: ((bytes: number) => () => void) | undefined;
  /** Whether rules or new series need the memory that queries hold. */
  readonly mustQueriesGiveWay?: (() => boolean) | undefined;
  /** A larger body can never fit. */
  readonly bodyBytesMax: number;
}

/** The fixed cost of a request, as the number of body bytes that take as long to process. */
export const requestCost = 4_096;

/** A client that reads nothing for this long is disconnected if the node needs the memory of its response. */
export const unreadMsMax = 5_000;

export const tooLargeText = (bytesMax: number): string =>
  `the request exceeds ${bytesMax} bytes, a quarter of the node's memory limit; send smaller requests, or raise --memory.limit`;

/** Route options. */
export function queuedAs(
  queue: Queue,
  { config }: { readonly config: { readonly access: RouteAccess } },
): { config: { access: RouteAccess; queue: Queue } } {
  return { config: { ...config, queue } };
}

/** How long a request has waited for the memory of its body. Upload time does not count, so a slow link does not cause a 503. */
const waitedMs = new WeakMap<FastifyRequest, number>();

export function senderOf(request: FastifyRequest): Sender {
  const kind = clientKindOf(request);
  const name = consumerOf(request);
  const waitMaxMs = Math.max(0, kind.waitMaxMs - (waitedMs.get(request) ?? 0));
  return { source: `${kind.name} ${name}`, name, waitMaxMs };
}

function refuse(reply: FastifyReply, retrySecondsMin?: number): void {
  plainError(withRetryTime(reply, retrySecondsMin), 503, new OverloadError('late').message);
}

/** Calls `admitted` unless the request is refused or its client has gone. It leaves when its response has ended. */
function enter(
  entrance: Entrance,
  cost: number,
  reply: FastifyReply,
  admitted: (ticket: Ticket) => void,
  refused: (reply: FastifyReply) => void,
): void {
  const { source, name, waitMaxMs } = senderOf(reply.request);
  const work = { source, name, cost };
  const hold = (ticket: Ticket): void => {
    whenOver(reply, ticket.leave);
    admitted(ticket);
  };
  const ticket = entrance.tryEnter(work);
  if (ticket !== undefined) hold(ticket);
  else {
    const gone = new AbortController();
    whenOver(reply, () => gone.abort(null));
    entrance.enter(work, waitMaxMs, gone.signal).then(hold, () => gone.signal.aborted || refused(reply));
  }
}

/** Returns the function that ends the watch. */
function endIfUnread(reply: FastifyReply, clock: Clock, isNeeded: () => boolean): () => void {
  let hasRead = false;
  let wasBlocked = false;
  reply.raw.on('drain', () => {
    hasRead = true;
  });
  const watch = repeat(clock, unreadMsMax, () => {
    if (!hasRead && wasBlocked && isNeeded()) {
      reply.server.onPoolRefusal?.('responses', consumerOf(reply.request));
      reply.raw.destroy();
    }
    wasBlocked = reply.raw.writableLength > 0;
    hasRead = false;
  });
  return () => watch.cancel();
}

/** Call after access control and before any route is added. */
export function admitRequests(app: FastifyInstance, entrances: RequestEntrances, clock: Clock): void {
  const { uploads, unretriedUploads, responses, bodyBytesMax, reserveResponse, mustQueriesGiveWay } =
    entrances;
  spreadRetries(app, clock);
  app.decorate('endIfUnread', (reply: FastifyReply, isNeeded: () => boolean) =>
    whenOver(reply, endIfUnread(reply, clock, isNeeded)),
  );
  app.decorate('holdResponse', (reply: FastifyReply, cost: number): void => {
    const ticket = responses.tryEnter({ source: consumerOf(reply.request), cost });
    const release = reserveResponse?.(cost);
    const endWatch = endIfUnread(reply, clock, () => ticket === undefined || mustQueriesGiveWay?.() === true);
    // One listener for all, because Node.js warns about a response with more than ten.
    whenOver(reply, () => {
      ticket?.leave();
      release?.();
      endWatch();
    });
  });
  const refuseBody = (reply: FastifyReply, bytes = 0, retrySecondsMin?: number): void => {
    if (bytes > bodyBytesMax) plainError(reply, 413, tooLargeText(bodyBytesMax));
    else {
      app.onPoolRefusal?.('request_bodies', consumerOf(reply.request));
      refuse(reply, retrySecondsMin);
    }
  };
  /** A body without a length is charged as it arrives. */
  const metered = (body: Readable, ticket: Ticket, reply: FastifyReply): Readable => {
    let bytes = 0;
    const transform: Transform['_transform'] = (chunk: Buffer, _encoding, next) => {
      bytes += chunk.length;
      if (bytes <= bodyBytesMax && ticket.grow(bytes)) return next(null, chunk);
      if (!reply.sent) refuseBody(reply, bytes, unwaitedRetrySeconds);
      // Discards the rest of the body, so that the handler never sees a part of it.
      body.unpipe().resume();
    };
    return body.pipe(new Transform({ transform }));
  };
  app.addHook('preParsing', (request, reply, body, done) => {
    if (!hasBody(request)) return done(null, body);
    // The client may have disconnected during authentication.
    if (request.raw.destroyed) return done(new Error('the client closed the connection'));
    const bytes = Number(request.headers['content-length'] ?? 0);
    if (bytes > bodyBytesMax) return refuseBody(reply, bytes);
    const arrivedMs = clock.monotonicMs();
    const read = (ticket: Ticket): void => {
      waitedMs.set(request, clock.monotonicMs() - arrivedMs);
      done(null, bytes > 0 ? body : metered(body, ticket, reply));
    };
    enter(clientKindOf(request).neverRetries ? unretriedUploads : uploads, bytes, reply, read, refuseBody);
  });
  app.addHook('preHandler', ({ routeOptions, body }, reply, done) => {
    const { queue } = routeOptions.config;
    if (queue === undefined) return done();
    enter(
      entrances[queue],
      requestCost + (body instanceof Uint8Array ? body.length : 0),
      reply,
      () => done(),
      refuse,
    );
  });
}

const hasBody = ({ method, headers }: FastifyRequest): boolean =>
  method !== 'GET' && method !== 'HEAD' && headers['content-length'] !== '0';
