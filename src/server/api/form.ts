/**
 * Query strings and form bodies as Go's net/url reads them, which clients of Prometheus have come to rely on: a pair with
 * a bad percent escape or a bare semicolon is left out and the others count; some routes report the first bad pair instead.
 */
import type { FastifyRequest } from 'fastify';
import { quoteGo } from '../../lib/model/index.ts';
import { ApiError } from './errors.ts';

/** Parsing more pairs would block this thread for too long. */
const pairsMax = 200_000;

/** Go's limit for a multipart form. */
const partsMax = 1000;

const badEscape = /%(?![0-9a-fA-F]{2}).{0,2}/su;

export interface Form {
  readonly values: URLSearchParams;
  /** Why the first bad pair was left out. */
  readonly fault?: string;
  /** The pairs that were left out, as they were sent. */
  readonly malformed?: readonly string[];
  /** Go reads such a body after the query string, and any other form before it. */
  readonly isMultipart?: boolean;
}

function faultOf(pair: string): string | undefined {
  if (pair.includes(';')) return 'invalid semicolon separator in query';
  const found = badEscape.exec(pair);
  return found === null ? undefined : `invalid URL escape ${quoteGo(found[0])}`;
}

/** Bytes that are not UTF-8 become U+FFFD. Throws ApiError when there are too many pairs, and nothing else. */
export function parseForm(text: string): Form {
  const good: string[] = [];
  const malformed: string[] = [];
  let fault: string | undefined;
  const pairs = text.split('&', pairsMax + 1);
  if (pairs.length > pairsMax) throw new ApiError('bad_data', `more than ${pairsMax} parameters`);
  for (const pair of pairs) {
    const pairFault = faultOf(pair);
    (pairFault === undefined ? good : malformed).push(pair);
    fault ??= pairFault;
  }
  // The leading & keeps a question mark that belongs to the first name.
  const values = new URLSearchParams(`&${good.join('&')}`);
  return fault === undefined ? { values } : { values, fault, malformed };
}

/** As in Go, an uploaded file is no parameter, and a malformed body has none. Throws ApiError when there are too many parts. */
async function parseMultipart(body: Buffer, contentType: string): Promise<Form> {
  let parts = 0;
  for (let at = body.indexOf('\r\n--'); at >= 0; at = body.indexOf('\r\n--', at + 1))
    if (++parts > partsMax) throw new ApiError('bad_data', `more than ${partsMax} parts in a multipart form`);
  const response = new Response(body, { headers: { 'content-type': contentType } });
  const values = new URLSearchParams();
  for (const [name, value] of await response.formData().catch(() => []))
    if (typeof value === 'string') values.append(name, value);
  return { values, isMultipart: true };
}

/** The body parser of the routes that take a form. */
export async function parseFormBody(
  { headers }: Pick<FastifyRequest, 'headers'>,
  body: Buffer,
): Promise<Form> {
  const type = headers['content-type'] ?? '';
  return /^\s*multipart\/form-data/i.test(type) ? parseMultipart(body, type) : parseForm(body.toString());
}
