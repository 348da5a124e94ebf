/**
 * How the HTTP servers of a node are set up, so that requests reach the plugins as they would reach Prometheus: long URLs,
 * long label names, no HEAD where none is served, doubled slashes of sloppily joined base URLs.
 */
import type { RequestListener, Server } from 'node:http';
import { Socket } from 'node:net';
import type { FastifyServerOptions } from 'fastify';
import { mendedRequest, respondInstead } from './mended_request.ts';

/** Bytes of request line and headers together; Go's default, and what queries sent by GET need. */
const headerBytesMax = 1024 * 1024;

const clientErrors: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
};

/** Not imported, because importing node:http also loads an unused HTTP client of several megabytes. */
const { createServer } = process.getBuiltinModule('node:http');

type MakeServer = (handle: RequestListener) => Server;

const plainServer: MakeServer = (handle) => createServer({ maxHeaderSize: headerBytesMax }, handle);

/** Options of a fastify server for this module's plugins. `makeServer` creates the underlying server. */
export function httpServerOptions(makeServer: MakeServer = plainServer): FastifyServerOptions {
  let server: Server | undefined;
  return {
    exposeHeadRoutes: false,
    serverFactory: (handle) => {
      server = makeServer(handle as RequestListener);
      return server;
    },
    schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
    routerOptions: {
      maxParamLength: headerBytesMax,
      ignoreDuplicateSlashes: true,
      ignoreTrailingSlash: true,
      // Routes read the text by themselves, as Go does.
      querystringParser: () => ({}),
    },
    frameworkErrors: (_error, _request, reply) => {
      reply
        .hijack()
        .raw.writeHead(400, { 'content-type': 'text/plain; charset=utf-8' })
        .end('400 Bad Request');
    },
    clientErrorHandler: (error, socket) => {
      if (!socket.writable) return;
      // The connection of a request that was already rewritten is not a Socket.
      const isPlain = socket instanceof Socket && !('encrypted' in socket);
      const mended = isPlain ? mendedRequest(error) : undefined;
      if (mended !== undefined && server !== undefined) return respondInstead(server, socket, mended);
      const status = clientErrors[error.code] ?? '400 Bad Request';
      socket.end(
        `HTTP/1.1 ${status}\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n${status}`,
      );
    },
  };
}

/** Replaces fastify's schema compilers, which are megabytes of code; the plugins validate their own input. */
function noSchemas(): never {
  throw new Error('routes have no schemas here');
}
