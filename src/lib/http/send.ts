/** Sends one request with the settings of its HTTP section: authentication, custom headers and redirects. */
import type { HttpClientConfig } from '../config/index.ts';
import type { HttpConnections } from './dispatcher.ts';
import type { Reply } from './exchange.ts';
import { hasSecretHeaders, secretHeaders } from './headers.ts';
import { type OutgoingRequest, sendAndFollow } from './redirects.ts';

export type { OutgoingRequest };

/** A URL for logs and errors, without its password. */
export const shownUrl = (url: string): string => url.replace(/^(\w+:\/\/[^/?#:]*):[^/]*@/, '$1:***@');

/**
 * Resolves with the final response. Rejects when the response is missing or incomplete, or after too many redirects.
 */
export async function send(
  request: OutgoingRequest,
  config: HttpClientConfig,
  connections: HttpConnections,
): Promise<Reply> {
  const secrets = hasSecretHeaders(config)
    ? await secretHeaders(applicable(config, request), request.signal)
    : undefined;
  return sendAndFollow(request, connections, { followRedirects: config.followRedirects, secrets });
}

/** A request's own credentials, such as an integration's API key or an AWS signature, win over the section's. */
function applicable(config: HttpClientConfig, { headers }: OutgoingRequest): HttpClientConfig {
  if (!('authorization' in headers || 'Authorization' in headers)) return config;
  return { ...config, authorization: undefined, basicAuth: undefined, oauth2: undefined };
}
