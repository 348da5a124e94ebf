/** The OpenID Connect logins that a browser has begun. Each has its own cookie, so that several tabs can log in at once. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { cookiesOf, setCookie } from './cookies.ts';
import { Denial } from './denial.ts';
import type { PendingLogin } from './oidc.ts';

const cookiePrefix = 'torchring_login';
const lifetimeMs = 10 * 60_000;
const pageLengthMax = 2_000;
/** The size limit of all login cookies together. Proxies commonly refuse a header above 8 KiB. */
const cookieBytesMax = 6_500;

/** `page` is the page of the UI to return to. */
type KeptLogin = PendingLogin & { readonly page: string };

const loginCookies = (request: FastifyRequest) =>
  cookiesOf(request).filter(({ name }) => name.startsWith(cookiePrefix));

export function keepLogin(reply: FastifyReply, pending: PendingLogin, page: string): void {
  const login: KeptLogin = { ...pending, page: page.length < pageLengthMax ? page : '' };
  const kept = Buffer.from(JSON.stringify(login)).toString('base64url');
  setCookie(reply, `${cookiePrefix}_${pending.state.slice(0, 8)}`, kept, lifetimeMs);
  let bytes = kept.length;
  // Browsers send the oldest cookie first.
  for (const { name, value } of loginCookies(reply.request).reverse()) {
    bytes += name.length + value.length;
    if (bytes > cookieBytesMax) setCookie(reply, name, '', 0);
  }
}

/** Deletes the login's cookie. Throws Denial if the browser has none. */
export function takeLogin(reply: FastifyReply, state: string): KeptLogin {
  for (const { name, value } of loginCookies(reply.request)) {
    const login = parseLogin(value);
    if (login?.state !== state) continue;
    setCookie(reply, name, '', 0);
    return login;
  }
  throw new Denial(
    400,
    'this login has expired, or began at another host than --web.external-url; open the UI and log in again',
  );
}

function parseLogin(cookie: string): KeptLogin | undefined {
  try {
    const kept = JSON.parse(Buffer.from(cookie, 'base64url').toString());
    const fields = ['state', 'nonce', 'verifier', 'redirectUri', 'page'];
    return fields.every((key) => typeof kept[key] === 'string') ? kept : undefined;
  } catch {
    return undefined;
  }
}
