/** Parses and caches the URLs of outgoing requests. */
import { parseUrl } from './parse_url.ts';

const portMax = 65_535;

/** The value of an authorization header for the credentials in a URL, if it has any. */
export function basicAuthOf({ username, password }: URL): string | undefined {
  if (username === '' && password === '') return undefined;
  const credentials = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return `Basic ${Buffer.from(credentials).toString('base64')}`;
}

/** A URL as a request needs it. */
interface Place {
  readonly url: URL;
  readonly origin: string;
  readonly path: string;
  readonly credentials: Readonly<Record<string, string>> | undefined;
}

export function placeAt(url: URL): Place {
  const authorization = basicAuthOf(url);
  const credentials = authorization === undefined ? undefined : { authorization };
  return { url, origin: url.origin, path: url.pathname + url.search, credentials };
}

/** Parsed URLs by their text: parsing one each time would cost as much as the request. */
const places = new Map<string, Place>();
const placesMax = 20_000;

export function placeOf(text: string): Place {
  let place = places.get(text);
  if (place === undefined) {
    place = placeAt(urlOf(text));
    const written = /^\w+:\/\/[^/?#\\]*(\/[!-~]*?)(?:[?#]|$)/.exec(text)?.[1] ?? '';
    // The URL standard resolves `.` and `..`, while Go sends them as they were written.
    if (/\/\.\.?(?:\/|$)/.test(written)) place = { ...place, path: written + place.url.search };
    if (places.size >= placesMax) places.clear();
    places.set(text, place);
  }
  return place;
}

/** Throws Go's error message for a URL that cannot be requested. */
export function urlOf(text: string, base?: URL): URL {
  const url = parseUrl(text, base);
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url;
  if (url !== null || !/^\w+:/.test(text)) {
    throw new Error(`unsupported protocol scheme "${url?.protocol.slice(0, -1) ?? ''}"`);
  }
  const port = /:(\d+)(?:\/|$)/.exec(text)?.[1];
  throw new Error(Number(port) > portMax ? `dial tcp: address ${port}: invalid port` : 'invalid URL');
}
