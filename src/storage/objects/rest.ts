/** What the REST clients of Azure Blob Storage and Google Cloud Storage share. */
import { XMLParser } from 'fast-xml-parser';
import { errorText } from '../../lib/base/index.ts';
import type { CloudResponse, Tokens } from '../../lib/http/index.ts';
import { ServiceError } from './remote_store.ts';

const parser = new XMLParser({
  parseTagValue: false,
  trimValues: false,
  // For numeric character references.
  htmlEntities: true,
  isArray: (name) => name === 'Blob' || name === 'Contents',
});

/** The root element of that name. Undefined if the body is anything else, or incomplete. */
export function elementOf<T>(body: Uint8Array, root: string): T | undefined {
  try {
    return parser.parse(new TextDecoder().decode(body), true)[root] || undefined;
  } catch {
    return undefined;
  }
}

/** Throws ServiceError unless the response is a success. */
export function bodyOf({ status, headers, body }: CloudResponse, service: string): Uint8Array {
  if (status >= 200 && status < 300) return body;
  const {
    Code = headers['x-ms-error-code'],
    Message = '',
    AuthenticationErrorDetail = '',
    Details = AuthenticationErrorDetail,
  } = elementOf<Partial<Record<string, string>>>(body, 'Error') ?? {};
  // Further lines have the request's ID, or the text that was signed.
  const reason = `${Code}: ${[Message, Details].map((text) => String(text).split('\n')[0]).join(' ')}`.trim();
  throw new ServiceError(
    status,
    Code,
    `HTTP ${status} ${Code ? reason : `with a body that is not from ${service}`}`,
  );
}

/** The value of an Authorization header. */
export async function bearerOf(tokens: Tokens, cloud: string): Promise<string> {
  try {
    return `Bearer ${await tokens.get()}`;
  } catch (cause) {
    throw new ServiceError(0, undefined, `no valid ${cloud} credentials: ${errorText(cause)}`);
  }
}

export const encodedKey = (key: string): string => key.split('/').map(encodeURIComponent).join('/');

/** Without a trailing slash. Throws if `text`, which comes from `source`, is no URL. */
export function endpointOf(text: string, source: string): string {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol) || url.search !== '')
    throw new Error(`${source} is not an http:// or https:// URL without a query`);
  return url.href.replace(/\/+$/, '');
}
