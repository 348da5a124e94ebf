/** Refuses state-changing requests that a browser sends on behalf of another site. Other clients send neither header. */
import type { FastifyRequest } from 'fastify';
import { ApiError } from './errors.ts';

const safeMethods: readonly string[] = ['GET', 'HEAD', 'OPTIONS'];

/** Throws ApiError with status 403. */
export function assertSameOrigin(request: FastifyRequest): void {
  if (safeMethods.includes(request.method) || isSameOrigin(request)) return;
  const message =
    "cross-origin browser requests cannot change the cluster; use this node's UI, the CLI or curl";
  throw new ApiError('bad_data', message, { status: 403 });
}

export function isSameOrigin({ headers, host }: FastifyRequest): boolean {
  const site = headers['sec-fetch-site'];
  if (site !== undefined) return site === 'same-origin' || site === 'none';
  // Browsers omit Sec-Fetch-Site over plain HTTP.
  if (headers.origin === undefined) return true;
  const origin = URL.parse(headers.origin);
  if (origin === null) return false;
  // A page of another origin cannot set X-Forwarded-Host: the CORS preflight does not allow it.
  const forwarded = String(headers['x-forwarded-host'] ?? '').split(',')[0];
  return [host, forwarded].some((own) => URL.parse(`${origin.protocol}//${own}`)?.host === origin.host);
}
