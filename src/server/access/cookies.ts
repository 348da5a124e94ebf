/** The cookies of a login. Their values are tokens, which need no escaping. */
import type { FastifyReply, FastifyRequest } from 'fastify';

export const sessionCookie = 'torchring_session';

export function cookiesOf({ headers }: FastifyRequest): { name: string; value: string }[] {
  const pairs = (headers.cookie ?? '').matchAll(/(?:^|;)\s*([\w-]+)=([^;]*)/g);
  return Array.from(pairs, ([, name = '', value = '']) => ({ name, value }));
}

export const readCookie = (request: FastifyRequest, name: string): string | undefined =>
  cookiesOf(request).find((cookie) => cookie.name === name)?.value || undefined;

/** A lifetime of 0 deletes the cookie. */
export function setCookie(reply: FastifyReply, name: string, value: string, lifetimeMs: number): void {
  const secure = originOf(reply.request).startsWith('https:') ? '; Secure' : '';
  reply.header(
    'set-cookie',
    `${name}=${value}; Path=/; Max-Age=${lifetimeMs / 1000}; HttpOnly; SameSite=Lax${secure}`,
  );
}

/** The origin that the browser used, also behind a proxy. */
export function originOf({ headers, protocol, host }: FastifyRequest): string {
  const forwarded = (name: string): string =>
    String(headers[name] ?? '')
      .split(',')[0]
      ?.trim() ?? '';
  return `${forwarded('x-forwarded-proto') || protocol}://${forwarded('x-forwarded-host') || host}`;
}
