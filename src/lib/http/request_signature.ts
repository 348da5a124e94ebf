/**
 * A client proves that it can read the cluster secret or a node's admin key by signing one request with it. The
 * signature covers the path, the parameters, the time and a nonce, so it authorizes nothing else.
 */
import { createHmac, hash, randomUUID } from 'node:crypto';

/** Holds the time in seconds, the nonce and one MAC for each key, separated by spaces. */
export const signatureHeader = 'torchring-signature';
/** A refusal has this header if a signature would help. It holds the node's data directory, percent-encoded. */
export const keyDirectoryHeader = 'torchring-key-directory';
/** The name is fixed, so that a server cannot make a client read any other file. */
export const adminKeyFile = 'admin.key';

/** A request with a binary body has this parameter, so that the signature covers the body too. */
export const bodyDigestParameter = 'body_sha256';
export const bodyDigest = (body: Uint8Array): string => hash('sha256', body, 'base64url');

/** Proxies change the path's prefix and the encoding of parameters, so neither counts. */
export function requestMac(key: string, url: string, time: string, nonce: string): string {
  const [path = '', query] = url.split(/\?(.*)/s);
  const route = path.slice(path.lastIndexOf('/api/v1/'));
  return createHmac('sha256', key)
    .update(JSON.stringify(['torchring request', route, [...new URLSearchParams(query)], time, nonce]))
    .digest('base64url');
}

/** The value of `signatureHeader`. */
export function signRequest(keys: readonly string[], url: string, nowMs: number): string {
  const [time, nonce] = [String(Math.floor(nowMs / 1000)), randomUUID()];
  return [time, nonce, ...keys.map((key) => requestMac(key, url, time, nonce))].join(' ');
}
