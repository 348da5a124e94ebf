/** Go reads no transfer encoding but `chunked`. With any other, Node's parser waits for the connection to close. */
import type { IncomingMessage } from 'node:http';
import { quoteGo } from '../model/index.ts';

/** The error with which Go refuses the response, if it does. */
export function transferEncodingError(message: IncomingMessage): Error | undefined {
  const encoding = message.headers['transfer-encoding'];
  if (encoding === undefined || encoding.toLowerCase() === 'chunked' || message.httpVersion === '1.0')
    return undefined;
  const values = (message.headersDistinct['transfer-encoding'] ?? []).map((value) => quoteGo(value));
  const reason =
    values.length > 1
      ? `too many transfer encodings: [${values.join(' ')}]`
      : `unsupported transfer encoding: ${quoteGo(encoding)}`;
  return new Error(`net/http: HTTP/1.x transport connection broken: ${reason}`);
}
