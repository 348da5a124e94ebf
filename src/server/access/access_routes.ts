/** `/api/v1/access`: logging in and out, the present user, and the audit log. Served beside every copy of the UI. */
import type { FastifyInstance, FastifyPluginAsync, FastifyReply, FastifyRequest } from 'fastify';
import { scopeText } from '../../lib/model/index.ts';
import {
  needs,
  Params,
  parseFormBody,
  plainError,
  plainErrorHandler,
  roles,
  sendData,
} from '../api/index.ts';
import { type AccessControl, sendDenial } from './access_control.ts';
import type { Access } from './access_file.ts';
import { originOf, readCookie, sessionCookie, setCookie } from './cookies.ts';
import { Denial } from './denial.ts';
import type { Identity } from './identity.ts';
import { keepLogin, takeLogin } from './pending_logins.ts';
import { includes, lacksRole } from './permits.ts';
import { sessionLifetimeMs } from './sessions.ts';
import { actsFor } from './teams.ts';

const formBytesMax = 16 * 1024;
const auditEntriesDefault = 1_000;
const callbackPath = '/api/v1/access/oidc/callback';

export interface AccessRoutesOptions {
  readonly control: AccessControl;
  /** `--web.external-url`, without a trailing slash. If it is empty or a path, the request's origin is used. */
  readonly externalUrl: string;
  /** The path of the UI that is served beside these routes. */
  readonly uiPrefix: string;
}

export const accessRoutes: FastifyPluginAsync<AccessRoutesOptions> = async (app, options) => {
  const { control } = options;
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer', bodyLimit: formBytesMax }, parseFormBody);
  app.setErrorHandler((error, request, reply) =>
    error instanceof Denial ? sendDenial(reply, error, control) : plainErrorHandler(error, request, reply),
  );
  app.addHook('onRequest', async (_request, reply) => {
    reply.header('cache-control', 'no-store');
  });
  app.get('/session', needs.nothing, async (request, reply) =>
    sendData(reply, await sessionView(control, request)),
  );
  app.post('/login', needs.nothing, async (request, reply) => {
    const params = Params.of(request);
    const identity = await control.authenticator.identify(
      accessOf(control),
      params.text('user') ?? '',
      params.text('secret') ?? '',
    );
    // An ID token expires sooner than a session would.
    if (identity === undefined || identity.via === 'oidc')
      throw new Denial(401, 'the token or password is wrong');
    await logIn(control, reply, identity);
    return reply.code(204).send();
  });
  app.post('/logout', needs.nothing, async (request, reply) => {
    const token = readCookie(request, sessionCookie);
    if (token !== undefined && !(await control.sessions.end(token)))
      reply.header(
        'warning',
        '199 - "no quorum has confirmed the logout; other nodes may still accept the login"',
      );
    setCookie(reply, sessionCookie, '', 0);
    return reply.code(204).send();
  });
  app.get('/audit', needs.admin(), async (request, reply) => {
    const limit = Params.of(request).text('limit') ?? String(auditEntriesDefault);
    if (!/^[1-9]\d*$/.test(limit)) return plainError(reply, 400, 'limit must be a positive number');
    const warn = (): void =>
      void reply.header('warning', '110 - "no leader responded; entries may be missing"');
    return sendData(reply, await control.audit.list(Number(limit), warn));
  });
  registerOidc(app, options);
};

function accessOf(control: AccessControl): Access {
  const access = control.access();
  if (access === undefined)
    throw new Denial(400, 'this node has no --web.access.file, so no login is needed');
  return access;
}

async function logIn(control: AccessControl, reply: FastifyReply, identity: Identity): Promise<void> {
  const user = control.authenticator.userOf(accessOf(control), identity);
  if (user === undefined) throw new Denial(401, 'the access file has changed; log in again');
  if (!user.grants.some(({ role }) => includes(role, 'viewer'))) throw lacksRole(user, 'viewer');
  setCookie(reply, sessionCookie, await control.sessions.begin(identity), sessionLifetimeMs);
}

async function sessionView(control: AccessControl, request: FastifyRequest): Promise<object> {
  const access = control.access();
  if (access === undefined)
    return { enabled: false, user: null, roles, restrictions: [], isClusterLocked: !control.isClusterOpen() };
  const { name, grants, credential } = await control.authenticator.caller(access, request);
  const reading = grants.filter(({ role }) => includes(role, 'viewer'));
  const restrictions = reading.map(({ selectors, tenants }) =>
    [selectors && scopeText(selectors), tenants && `tenant ${tenants.join(' or ')}`]
      .filter((part) => part)
      .join(' in '),
  );
  const teams = access.teams.filter((team) =>
    grants.some((grant) => includes(grant.role, 'editor') && actsFor(grant, team)),
  );
  return {
    enabled: true,
    user: credential === 'none' ? null : name,
    credential,
    ...(credential === 'none' && { isClusterLocked: !control.isClusterOpen() }),
    roles: roles.filter((role) => grants.some((grant) => includes(grant.role, role))),
    restrictions: restrictions.includes('') ? [] : restrictions,
    teams: teams.map((team) => team.name),
    teamSelectors: Object.fromEntries(teams.map((team) => [team.name, scopeText(team.selectors ?? [[]])])),
    hasTenants: control.tenantLabel() !== undefined,
    hasPasswords: control.authenticator.hasPasswords,
    hasOidc: access.oidc !== undefined,
  };
}

function registerOidc(app: FastifyInstance, { control, externalUrl, uiPrefix }: AccessRoutesOptions): void {
  const configured = async () => {
    const { oidc, oidcSecret } = accessOf(control);
    if (oidc === undefined) throw new Denial(400, 'the access file has no oidc section');
    return { oidc, provider: await control.authenticator.oidc.provider(oidc, oidcSecret) };
  };
  app.get('/oidc/login', needs.nothing, async (request, reply) => {
    const base = /^https?:/.test(externalUrl) ? externalUrl : originOf(request) + (externalUrl || uiPrefix);
    const { oidc, provider } = await configured();
    const { url, pending } = await provider.begin(oidc, base + callbackPath);
    keepLogin(reply, pending, Params.of(request).text('page') ?? '');
    return reply.redirect(url);
  });
  app.get('/oidc/callback', needs.nothing, async (request, reply) => {
    const { page, ...pending } = takeLogin(reply, Params.of(request).text('state') ?? '');
    const { oidc, provider } = await configured();
    await logIn(control, reply, await provider.finish(oidc, pending, request.url.replace(/^[^?]*/, '')));
    // Relative, so that it stays on this site and works behind a proxy that rewrites paths.
    return reply.redirect(`../../../../${/^[a-z][\x21-\x7e]*$/.test(page) ? page : ''}`);
  });
}
