/** Signs requests to Oracle Cloud: the HTTP Signatures draft with `rsa-sha256`, as OCI's version 1 applies it. */
import { hash, type KeyObject, sign } from 'node:crypto';
import type { ApiRequest } from '../api_client.ts';

export interface SigningKey {
  readonly keyId: string;
  readonly privateKey: KeyObject;
}

export const signedGet = (url: string, key: SigningKey, nowMs: number): ApiRequest =>
  signed({ url, method: 'GET' }, { host: new URL(url).host }, key, nowMs);

/** The only POST is that for a token. Oracle's SDKs leave the host out of its signature. */
export function signedPost(url: string, body: string, key: SigningKey, nowMs: number): ApiRequest {
  const bodyHeaders = {
    'content-length': String(Buffer.byteLength(body)),
    'content-type': 'application/json',
    'x-content-sha256': hash('sha256', body, 'base64'),
  };
  return signed({ url, method: 'POST', body }, bodyHeaders, key, nowMs);
}

function signed(
  request: ApiRequest,
  furtherHeaders: Readonly<Record<string, string>>,
  { keyId, privateKey }: SigningKey,
  nowMs: number,
): ApiRequest {
  const { pathname, search } = new URL(request.url);
  const date = new Date(nowMs).toUTCString();
  const target = `${request.method?.toLowerCase()} ${pathname}${search}`;
  const covered = { date, '(request-target)': target, ...furtherHeaders };
  const lines = Object.entries(covered).map(([name, value]) => `${name}: ${value}`);
  const signature = sign('sha256', Buffer.from(lines.join('\n')), privateKey).toString('base64');
  const names = Object.keys(covered).join(' ');
  const authorization = `Signature version="1",headers="${names}",keyId="${keyId}",algorithm="rsa-sha256",signature="${signature}"`;
  // The HTTP client writes these two itself.
  const { host: _host, 'content-length': _length, ...sent } = furtherHeaders;
  return { ...request, headers: { ...sent, date, authorization } };
}
