/** Follows redirects by the rules of Go's HTTP client. */
import { isIP } from 'node:net';
import type { HttpConnections } from './dispatcher.ts';
import type { ExchangeOptions, Reply } from './exchange.ts';
import { placeAt, placeOf, urlOf } from './request_url.ts';

type Headers = ExchangeOptions['headers'];

const redirectsMax = 10;
const redirectStatuses: readonly number[] = [301, 302, 303, 307, 308];
/** These ask for the same method and body again. The others turn the request into a GET. */
const repeatStatuses: readonly number[] = [307, 308];
const credentialHeader = /^(authorization|cookie)$/i;
const bodyHeader = /^content-(type|length|encoding)$/i;

export interface OutgoingRequest {
  readonly method: ExchangeOptions['method'];
  readonly url: string;
  readonly headers: Headers;
  readonly body?: string | Uint8Array;
  /** A redirect that would continue without the body rejects with RedirectError. */
  readonly needsBody?: boolean;
  readonly signal: AbortSignal;
  /** Called when the final response, after redirects, has begun. */
  readonly receive: ExchangeOptions['receive'];
  readonly onConnect?: ExchangeOptions['onConnect'];
}

/** A redirect would have continued without the request's body. */
export class RedirectError extends Error {
  constructor(status: number, from: URL, to: URL) {
    // The path of a webhook's URL is often its secret, and a redirect may repeat it.
    const repeatsPath = from.pathname
      .split('/')
      .some((part) => part.length >= 8 && to.pathname.includes(part));
    super(
      `HTTP status ${status} redirects to ${to.origin}${repeatsPath ? '/…' : to.pathname} without the data; check the URL and credentials`,
    );
  }
}

/** Credentials serve the host that they were configured for, with any scheme and port, and its subdomains. */
const isHostOrBelow = (host: string, first: string): boolean =>
  host === first || (isIP(host.replace(/^\[|\]$/g, '')) === 0 && host.endsWith(`.${first}`));

const without = (headers: Headers, names: RegExp): Headers =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !names.test(name)));

/** Resolves with the first response that is not followed. `secrets` are headers that no other host may see. */
export async function sendAndFollow(
  request: OutgoingRequest,
  connections: HttpConnections,
  options: { readonly followRedirects: boolean; readonly secrets?: Headers | undefined },
): Promise<Reply> {
  const { signal, onConnect } = request;
  let { method, body, headers: own } = request;
  let { secrets } = options;
  const isRedirect = ({ status, headers }: Reply): boolean =>
    options.followRedirects && redirectStatuses.includes(status) && typeof headers['location'] === 'string';
  const receive: ExchangeOptions['receive'] = (response) =>
    isRedirect(response) ? undefined : request.receive(response);
  const first = placeOf(request.url);
  for (let place = first, redirects = 0; ; redirects++) {
    const { url, origin, path, credentials } = place;
    const headers = (credentials ?? secrets) === undefined ? own : { ...credentials, ...own, ...secrets };
    const response = await connections.exchange(url, {
      method,
      origin,
      path,
      headers,
      body,
      signal,
      receive,
      onConnect,
    });
    if (!isRedirect(response)) return response;
    if (redirects === redirectsMax) throw new Error(`stopped after ${redirectsMax} redirects`);
    place = placeAt(urlOf(Buffer.from(String(response.headers['location']), 'latin1').toString(), url));
    if (!isHostOrBelow(place.url.hostname, first.url.hostname)) {
      secrets = undefined;
      own = without(own, credentialHeader);
    }
    if (!repeatStatuses.includes(response.status)) {
      if (request.needsBody === true) throw new RedirectError(response.status, first.url, place.url);
      method = 'GET';
      body = undefined;
      own = without(own, bodyHeader);
    }
  }
}
