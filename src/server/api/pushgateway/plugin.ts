/** The HTTP API of Pushgateway 1.11, mounted under a prefix of the main port or on a port of its own. */

import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyInstance, FastifyPluginAsync, FastifyReply, FastifyRequest } from 'fastify';
import { errorText } from '../../../lib/base/index.ts';
import { needs, type Permit, permitOf } from '../access.ts';
import { queuedAs } from '../admission.ts';
import { sendParts } from '../compression.ts';
import { ApiError } from '../errors.ts';
import { plainError, plainRefusal, refuseOtherMethods } from '../refusals.ts';
import { retryAfterSeconds } from '../retry_times.ts';

/** A refusal is an error with a `statusCode`. A `path` is the part after `/metrics/`. */
interface PushgatewayBackend {
  push(request: {
    path: string;
    isReplace: boolean;
    body: Buffer;
    contentType: string;
    encoding: string;
    ttl: string | undefined;
    consumer: string | undefined;
  }): Promise<void>;
  delete(path: string): Promise<void>;
  wipe(): Promise<void>;
  exposition(
    headers: IncomingHttpHeaders,
    onStale?: () => void,
  ): Promise<{ contentType: string; parts: Uint8Array[] }>;
  groupsJson(onStale?: () => void): Promise<Uint8Array[]>;
}

export interface PushgatewayApiOptions {
  /** Rejects with ApiError while the node starts. */
  readonly backend: () => Promise<PushgatewayBackend>;
  /** The path of the group that the caller writes. Rejects with ApiError if it is outside their scope. */
  readonly permittedPath: (path: string, permit: Permit) => Promise<string>;
  readonly isReady: () => boolean;
  readonly status: object;
  readonly bodyBytesMax: number;
  readonly isAdminEnabled: boolean;
  readonly pageUrl: () => string;
  readonly countResponse: (method: string, status: number) => void;
}

const notFound = (reply: FastifyReply): FastifyReply => plainError(reply, 404, '404 page not found');

function sendError(error: unknown, reply: FastifyReply, bodyBytesMax: number): FastifyReply {
  const { statusCode = 500, code } = error as { statusCode?: number; code?: string };
  if (code === 'FST_ERR_CTP_BODY_TOO_LARGE') {
    return plainError(reply, 413, `the body exceeds --pushgateway.max-body-size (${bodyBytesMax} bytes)`);
  }
  const status = error instanceof ApiError ? (error.status ?? 500) : statusCode;
  if (status === 429) reply.server.onPoolRefusal?.('pushed_groups', permitOf(reply.request).consumer ?? '');
  if (status === 503) reply.header('retry-after', retryAfterSeconds);
  return plainError(reply, status, errorText(error));
}

function registerChanges(
  app: FastifyInstance,
  { backend, permittedPath, isAdminEnabled }: PushgatewayApiOptions,
): void {
  const contentTypes = new WeakMap<FastifyRequest, string>();
  // Fastify refuses a malformed Content-Type, while Pushgateway reads such a body as text.
  const onRequest = async (request: FastifyRequest): Promise<void> => {
    contentTypes.set(request, request.headers['content-type'] ?? '');
    delete request.raw.headers['content-type'];
  };
  app.all('/metrics/*', { ...queuedAs('pushes', needs.writer), onRequest }, async (request, reply) => {
    const { method, headers } = request;
    const [rawPath = '', query] = request.url.split('?');
    // The router drops empty segments, which here are empty label values.
    const given = decodeURIComponent(/\/metrics\/+(.*)/.exec(rawPath.slice(app.prefix.length))?.[1] ?? '');
    if (!/^job(@base64)?\/./s.test(given)) return notFound(reply);
    const allowed = ['DELETE', 'POST', 'PUT'];
    if (!allowed.includes(method)) return plainRefusal(request, reply, allowed);
    const gateway = await backend();
    const path = await permittedPath(given, permitOf(request));
    if (method === 'DELETE') {
      await gateway.delete(path);
      return reply.code(202).send();
    }
    await gateway.push({
      path,
      consumer: permitOf(request).consumer,
      isReplace: method === 'PUT',
      body: (request.body as Buffer | undefined) ?? Buffer.alloc(0),
      contentType: contentTypes.get(request) ?? '',
      encoding: headers['content-encoding']?.toLowerCase() ?? '',
      ttl: new URLSearchParams(query).get('ttl') ?? headers['x-pushgateway-ttl']?.toString(),
    });
    return reply.send();
  });
  app.put('/api/v1/admin/wipe', needs.admin('wipe_pushed_groups'), async (_request, reply) => {
    if (!isAdminEnabled) return plainError(reply, 405, 'wiping all groups requires --web.enable-admin-api');
    await (await backend()).wipe();
    return reply.code(202).send();
  });
}

function registerReads(
  app: FastifyInstance,
  { backend, status, isReady, pageUrl }: PushgatewayApiOptions,
): void {
  app.get('/metrics', needs.fullViewer, async ({ headers }, reply) => {
    const { contentType, parts } = await (await backend()).exposition(headers, warner(reply));
    return sendParts(reply.header('content-type', contentType), parts);
  });
  app.get('/api/v1/metrics', needs.fullViewer, async (_request, reply) => {
    const parts = await (await backend()).groupsJson(warner(reply));
    return sendParts(
      reply.headers({ 'content-type': 'application/json', 'cache-control': 'no-store' }),
      parts,
    );
  });
  app.get('/api/v1/status', needs.fullViewer, async () => ({ status: 'success', data: status }));
  app.get('/-/healthy', needs.nothing, async () => 'OK');
  app.get('/-/ready', needs.nothing, (_request, reply) =>
    isReady() ? reply.send('OK') : plainError(reply, 503, 'Service Unavailable'),
  );
  app.get('/', needs.nothing, (_request, reply) => reply.redirect(pageUrl()));
}

export const pushgatewayApi: FastifyPluginAsync<PushgatewayApiOptions> = async (app, options) => {
  const { bodyBytesMax } = options;
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer', bodyLimit: bodyBytesMax }, (_request, body, done) =>
    done(null, body),
  );
  app.setErrorHandler((error, _request, reply) => sendError(error, reply, bodyBytesMax));
  app.setNotFoundHandler((_request, reply) => notFound(reply));
  app.addHook('onResponse', async ({ method }, { statusCode }) => options.countResponse(method, statusCode));
  const refuseTheRest = refuseOtherMethods(app, plainRefusal);
  registerChanges(app, options);
  registerReads(app, options);
  refuseTheRest();
};

const warner = (reply: FastifyReply) => (): void =>
  void reply.header('warning', '110 - "no leader responded; the groups may be out of date"');
