/** One exchange with what its HTTP section asks for: authentication, own headers, redirects. */
import { isIP } from 'node:net';
import type { HttpClientConfig } from '../config/index.ts';
import type { HttpConnections } from './dispatcher.ts';
import type { Answer, ExchangeOptions } from './exchange.ts';
import { hasSecretHeaders, secretHeaders } from './headers.ts';

const redirectsMax = 10;
const portMax = 65_535;
const redirectStatuses: readonly number[] = [301, 302, 303, 307, 308];
/** Those that ask for the same method and body again. */
const repeatStatuses: readonly number[] = [307, 308];

/**
 * A connection that had served before was closed in place of an answer, as happens to idle ones: Go asks again then, and
 * so a server that closes them costs nobody a scrape.
 */
function isClosedWhileIdle(error: unknown): boolean {
  if (!(error instanceof Error) || !('socket' in error)) return false;
  const { socket } = error as { socket?: { bytesRead?: number } | null };
  return (socket?.bytesRead ?? 0) > 0;
}

/** Credentials serve the host that they were configured for, with whatever scheme and port, and those below it, as in Go. */
const isHostOrBelow = (host: string, first: string): boolean =>
  host === first || (isIP(host.replace(/^\[|\]$/g, '')) === 0 && host.endsWith(`.${first}`));

/** Those that a URL carries count where the configuration gives none. */
function credentialsIn({ username, password }: URL): Record<string, string> | undefined {
  if (username === '' && password === '') return undefined;
  const credentials = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return { authorization: `Basic ${Buffer.from(credentials).toString('base64')}` };
}

/** A URL as a request needs it. */
interface Place {
  readonly url: URL;
  readonly origin: string;
  readonly path: string;
  readonly credentials: Readonly<Record<string, string>> | undefined;
}

function placeAt(url: URL): Place {
  const credentials = credentialsIn(url);
  return { url, origin: url.origin, path: url.pathname + url.search, credentials };
}

/** Those that were asked, by their texts: taking one apart again and again would cost as much as the request. */
const places = new Map<string, Place>();
const placesMax = 20_000;

function placeOf(text: string): Place {
  let place = places.get(text);
  if (place === undefined) {
    place = placeAt(urlOf(text));
    if (places.size >= placesMax) places.clear();
    places.set(text, place);
  }
  return place;
}

/** The request's own where there are no others: who asks again is known by them. */
function headersOf(
  { credentials }: Place,
  own: Readonly<Record<string, string>>,
  secrets: Readonly<Record<string, string>> | undefined,
): Readonly<Record<string, string>> {
  return credentials === undefined && secrets === undefined ? own : { ...credentials, ...own, ...secrets };
}

/** A URL for logs and errors, without its password. */
export const shownUrl = (url: string): string => url.replace(/^(\w+:\/\/[^/:@]*):[^/@]*@/, '$1:***@');

/** Throws in Go's words for what can't be asked. */
function urlOf(text: string, base?: URL): URL {
  const url = URL.parse(text, base?.href);
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url;
  if (url !== null || !/^\w+:/.test(text)) {
    throw new Error(`unsupported protocol scheme "${url?.protocol.slice(0, -1) ?? ''}"`);
  }
  const port = /:(\d+)(?:\/|$)/.exec(text)?.[1];
  throw new Error(Number(port) > portMax ? `dial tcp: address ${port}: invalid port` : 'invalid URL');
}

export interface OutgoingRequest {
  readonly method: 'GET' | 'POST';
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
  readonly signal: AbortSignal;
  /** Called when the answer has begun that is the last, after redirects: what fails from then on is no failure of the request. */
  readonly receive: ExchangeOptions['receive'];
}

/**
 * The first answer that is no redirect to be followed. A redirected POST is sent again only where the answer asks for
 * that. Rejects when no answer came, or not all of it, or after too many redirects.
 */
export async function send(
  request: OutgoingRequest,
  config: HttpClientConfig,
  connections: HttpConnections,
): Promise<Answer> {
  const { method, signal } = request;
  const followed = method === 'GET' ? redirectStatuses : repeatStatuses;
  const isRedirect = ({ status, headers }: Answer): boolean =>
    status >= 300 &&
    config.followRedirects &&
    followed.includes(status) &&
    typeof headers['location'] === 'string';
  const secrets = hasSecretHeaders(config) ? await secretHeaders(config, signal) : undefined;
  const first = placeOf(request.url);
  let isWithFirst = true;
  for (let place = first, redirects = 0; ; redirects++) {
    // Once another host has had its say, credentials stay away for good.
    isWithFirst &&= place === first || isHostOrBelow(place.url.hostname, first.url.hostname);
    let isAnswered = false;
    const options = {
      method,
      origin: place.origin,
      path: place.path,
      headers: headersOf(place, request.headers, isWithFirst ? secrets : undefined),
      body: request.body ?? null,
      signal,
      receive: (answer: Answer): ReturnType<ExchangeOptions['receive']> => {
        isAnswered = true;
        return isRedirect(answer) ? undefined : request.receive(answer);
      },
    };
    let answer: Answer;
    try {
      answer = await connections.exchange(place.url, options);
    } catch (error) {
      const isWorthIt = method === 'GET' && !isAnswered && !signal.aborted;
      if (!isWorthIt || !isClosedWhileIdle(error)) throw error;
      answer = await connections.exchange(place.url, options);
    }
    if (!isRedirect(answer)) return answer;
    if (redirects === redirectsMax) throw new Error(`stopped after ${redirectsMax} redirects`);
    place = placeAt(urlOf(String(answer.headers['location']), place.url));
  }
}
