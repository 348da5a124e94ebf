/** The HTTP listener of an exporter. */
import { once } from 'node:events';
import type { IncomingMessage, RequestListener, Server } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip, gzipSync } from 'node:zlib';
import { errorText, type Logger } from '../../lib/base/index.ts';
import { splitHostPort } from './address.ts';
import { HttpError, type Route } from './exporter.ts';
import { Exposition } from './exposition.ts';

const plainType = 'text/plain; charset=utf-8';
const expositionType = 'text/plain; version=0.0.4; charset=utf-8';
const gzipLengthMin = 4096;
/** Longer than common scrape intervals, so that scrapers keep their connection. */
const keepAliveTimeout = 300_000;

type Routes = ReadonlyMap<string, Route>;

async function respond(routes: Routes, { url = '', method = '', headers }: IncomingMessage) {
  try {
    const [path = ''] = url.split('?', 1);
    const route = routes.get(path);
    if (route === undefined) throw new HttpError(404, '404 page not found');
    const result = await route({ method, headers, query: new URLSearchParams(url.slice(path.length)) });
    return {
      status: 200,
      type: typeof result === 'string' ? plainType : expositionType,
      text: result instanceof Exposition ? result.toString() : result,
    };
  } catch (error) {
    return {
      status: error instanceof HttpError ? error.status : 500,
      type: plainType,
      text: `${errorText(error)}\n`,
    };
  }
}

export async function serve(
  address: string,
  routes: Routes,
  webConfigFile: string,
  log: Logger,
): Promise<Server> {
  const handle: RequestListener = async (request, response) => {
    const { status, type, text } = await respond(routes, request);
    const compress =
      (typeof text !== 'string' || text.length >= gzipLengthMin) &&
      /\bgzip\b(?!;\s*q=0(?![.\d]*[1-9]))/.test(request.headers['accept-encoding'] ?? '');
    response.statusCode = status;
    response.setHeader('content-type', type);
    response.setHeader('x-content-type-options', 'nosniff');
    if (compress) response.setHeader('content-encoding', 'gzip');
    if (typeof text === 'string') return void response.end(compress ? gzipSync(text, { level: 1 }) : text);
    await pipeline([
      Readable.from(text, { highWaterMark: 1 }),
      ...(compress ? [createGzip({ level: 1 })] : []),
      response,
    ]).catch((error: unknown) => log.warn({ err: errorText(error) }, 'Failed to send the metrics'));
  };
  const server =
    webConfigFile === ''
      ? process.getBuiltinModule('node:http').createServer({ keepAliveTimeout }, handle)
      : (await import('./web_security.ts')).securedServer(webConfigFile, log, handle);
  try {
    const { host, port } = splitHostPort(address);
    await once(server.listen(port, host === '' || host === '0.0.0.0' ? undefined : host), 'listening');
  } catch (error) {
    throw new Error(`cannot listen on ${address} (--web.listen-address): ${errorText(error)}`);
  }
  return server.on('error', (error) => log.error({ err: error }, 'Failed to accept a connection'));
}
