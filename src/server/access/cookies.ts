/** The cookies of a login. Their values are tokens, which need no escaping. */
import type { FastifyReply, FastifyRequest } from 'fastify';

export const sessionCookie = 'torchring_session';
/** Holds the state of an OpenID Connect login while the browser is at the provider. */
export const loginCookie = 'torchring_login';

export function readCookie({ headers }: FastifyRequest, name: string): string | undefined {
  const pair = headers.cookie?.split(/;\s*/).find((one) => one.startsWith(`${name}=`));
  return pair?.slice(name.length + 1) || undefined;
}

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
