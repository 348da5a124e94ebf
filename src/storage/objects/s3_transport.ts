/** Sends the S3 client's requests with our HTTP client, for its proxy rules, certificate authorities and error messages. */
import { Readable } from 'node:stream';
import { buildQueryString, type HttpRequest, HttpResponse } from '@smithy/core/protocols';
import { httpClient } from '../../lib/config/index.ts';
import {
  BodyBeginning,
  type OutgoingRequest,
  openDispatcher,
  requestErrorText,
  send,
} from '../../lib/http/index.ts';

const objectBytesMax = 512 << 20;
const connectionLimits = { idleMs: 5_000, connectTimeoutMs: 10_000 };

/** There was no complete response. */
export class TransportError extends Error {}

export interface S3Transport {
  handle(request: HttpRequest): Promise<{ response: HttpResponse }>;
  close(): Promise<void>;
}

export async function openS3Transport({
  perOriginMax,
  deadlineMs,
}: Readonly<Record<'perOriginMax' | 'deadlineMs', number>>): Promise<S3Transport> {
  const config = { ...httpClient().initial(), proxyFromEnvironment: true, followRedirects: false };
  const connections = await openDispatcher(config, { ...connectionLimits, perOriginMax });
  return {
    async handle({ method, protocol, hostname, port, path, query, headers: all, body }) {
      const origin = `${protocol}//${hostname}${port ? `:${port}` : ''}`;
      const search = buildQueryString(query);
      // The HTTP client sets Host itself.
      const { host: _, ...headers } = all;
      // The whole body is read here, so that a download that is cut short is retried like any other failure.
      const received = new BodyBeginning(objectBytesMax);
      const request: OutgoingRequest = {
        method: method as OutgoingRequest['method'],
        url: `${origin}${path}${search && `?${search}`}`,
        headers,
        ...(body !== undefined && { body }),
        signal: AbortSignal.timeout(deadlineMs),
        receive: () => received.take,
      };
      const reply = await send(request, config, connections).catch((cause: unknown) => {
        throw new TransportError(`${origin}: ${requestErrorText(cause)}`);
      });
      const response = new HttpResponse({
        statusCode: reply.status,
        headers: Object.fromEntries(
          Object.entries(reply.headers).map(([name, value]) => [name, String(value)]),
        ),
        body: Readable.from([received.bytes], { objectMode: false }),
      });
      return { response };
    },
    close: () => connections.destroy(),
  };
}
