/** One exchange with what its HTTP section asks for: authentication, own headers, redirects. */
import type { HttpClientConfig } from '../config/index.ts';
import type { HttpConnections } from './dispatcher.ts';
import type { Answer } from './exchange.ts';
import { hasSecretHeaders, secretHeaders } from './headers.ts';
import { type OutgoingRequest, sendAndFollow } from './redirects.ts';

export type { OutgoingRequest };

/** A URL for logs and errors, without its password. */
export const shownUrl = (url: string): string => url.replace(/^(\w+:\/\/[^/?#:]*):[^/]*@/, '$1:***@');

/** Resolves with the final response. Rejects when none came, or not all of it, or after too many redirects. */
export async function send(
  request: OutgoingRequest,
  config: HttpClientConfig,
  connections: HttpConnections,
): Promise<Answer> {
  const secrets = hasSecretHeaders(config) ? await secretHeaders(config, request.signal) : undefined;
  return sendAndFollow(request, connections, { followRedirects: config.followRedirects, secrets });
}
