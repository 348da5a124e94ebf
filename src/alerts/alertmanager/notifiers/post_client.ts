/** Sends requests with a receiver's HTTP settings, and returns the status and the start of the response body. */

import type { HttpClientConfig } from '../../../lib/config/index.ts';
import {
  type AllowedHosts,
  BodyBeginning,
  type HttpConnections,
  type OutgoingRequest,
  openDispatcher,
  type Reply,
  send,
} from '../../../lib/http/index.ts';

/** How much of a response body goes into an error message. */
const responseBytesMax = 1024;
const connections = { perOriginMax: 64, idleMs: 5_000, connectTimeoutMs: 10_000, verifyAfterMs: 2_000 };

export interface PostResponse {
  readonly status: number;
  readonly headers: Reply['headers'];
  readonly contentType: string;
  /** The beginning of the body. */
  readonly text: string;
}

export interface PostClient {
  /** Rejects when there is no response, or with RedirectError. */
  post(
    url: string,
    body: string,
    headers: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<PostResponse>;
  /** Like `post` with any method; reads at most `bytesMax` of the response. */
  request(request: Omit<OutgoingRequest, 'receive'>, bytesMax: number): Promise<PostResponse>;
  close(): Promise<void>;
}

/** Opened at the first use, so that a missing TLS file fails the notification and not the start. */
export function createPostClient(config: HttpClientConfig, allowedHosts?: AllowedHosts): PostClient {
  let opened: Promise<HttpConnections> | undefined;
  const dispatcher = (): Promise<HttpConnections> => {
    opened ??= openDispatcher(config, { ...connections, allowedHosts }).catch((error: unknown) => {
      opened = undefined;
      throw error;
    });
    return opened;
  };
  const request: PostClient['request'] = async (outgoing, bytesMax) => {
    const beginning = new BodyBeginning(bytesMax);
    const { status, headers } = await send(
      { ...outgoing, needsBody: outgoing.method !== 'GET', receive: () => beginning.take },
      config,
      await dispatcher(),
    );
    return {
      status,
      headers,
      contentType: String(headers['content-type'] ?? ''),
      text: beginning.bytes.toString('utf8').trim(),
    };
  };
  return {
    request,
    post: (url, body, headers, signal) =>
      request({ method: 'POST', url, body, headers, signal }, responseBytesMax),
    async close() {
      // A pool that failed to open has nothing to close.
      await (await opened?.catch(() => undefined))?.destroy();
    },
  };
}
