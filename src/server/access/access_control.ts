/** Applies the access file and the tenant headers to every request of a listener, and audits changes. */

import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { CodedError } from '../../lib/base/index.ts';
import { keyDirectoryHeader, signatureHeader } from '../../lib/http/index.ts';
import { auditNotes, grantPermit, Params, plainError, type RouteAccess } from '../api/index.ts';
import { type Access, anonymousName } from './access_file.ts';
import type { AuditLog } from './audit_log.ts';
import type { Authenticator, Caller } from './authenticator.ts';
import { Denial } from './denial.ts';
import { actingFor, everybody, permitFor, type Tenancy, type User } from './permits.ts';
import type { Sessions } from './sessions.ts';
import type { Signatures } from './signatures.ts';
import { hasTenantHeader, namedTenants } from './tenants.ts';

export interface AccessControl {
  /** Undefined without an access file. */
  readonly access: () => Access | undefined;
  /** The tenant label of the policy in force. Throws CodedError `unavailable` while that is not known yet. */
  readonly tenantLabel: () => string | undefined;
  readonly authenticator: Authenticator;
  readonly sessions: Sessions;
  readonly audit: AuditLog;
  readonly signatures: Signatures;
  /** The absolute path of the directory with the node's admin key. */
  readonly keyDirectory: string;
  /** Whether a flag lets clients without a credential change the cluster, or the listeners admit no such client. */
  readonly isClusterOpen: () => boolean;
}

const undeclared: RouteAccess = { role: 'admin', isScoped: false };

/** Call before any route is added. */
export function controlAccess(app: FastifyInstance, control: AccessControl): void {
  const callers = new WeakMap<FastifyRequest, Caller>();
  app.addHook('onRequest', async (request, reply) => {
    const { role, ...route } = request.routeOptions.config.access ?? undeclared;
    const access = control.access();
    const team = route.isForRules ? namedTeam(request) : undefined;
    const isGuarded = route.changesCluster === true && (access !== undefined || !control.isClusterOpen());
    const isSigned = route.takesSignature !== undefined && request.headers[signatureHeader] !== undefined;
    const isOpen =
      !isGuarded && !isSigned && (access ?? team) === undefined && !hasTenantHeader(request.headers);
    if (request.is404 || role === 'anyone' || isOpen) return undefined;
    try {
      const known = isSigned
        ? signer(request, route.takesSignature === 'body', control)
        : access && (await control.authenticator.caller(access, request));
      const caller = isGuarded ? clusterAdmin(reply, known, control) : known;
      if (access !== undefined && caller !== undefined) callers.set(request, caller);
      const user = caller ?? everybody;
      const acting = team === undefined ? user : actingFor(user, access, team);
      const permit = permitFor(acting, { role, ...route }, tenancyOf(request, acting, control));
      grantPermit(request, isSigned ? { ...permit, isSigned } : permit);
      return undefined;
    } catch (error) {
      return sendDenial(reply, error instanceof CodedError ? new Denial(503, error.message) : error, control);
    }
  });
  // Unlike onResponse, this also runs if the client has disconnected.
  app.addHook('onSend', (request, reply, _payload, done) => {
    const caller = callers.get(request);
    if (caller !== undefined) auditRequest(control.audit, request, caller, reply.statusCode);
    const isRefused = reply.statusCode === 401 || reply.statusCode === 403;
    if (isRefused && request.routeOptions.config.access?.takesSignature !== undefined)
      reply.header(keyDirectoryHeader, encodeURIComponent(control.keyDirectory));
    done();
  });
}

/** Undefined without a signature. Throws Denial for a bad one. */
function signer(request: FastifyRequest, takesBody: boolean, control: AccessControl): Caller | undefined {
  const name = control.signatures.signerOf(request, takesBody);
  return name === undefined ? undefined : { name, grants: everybody.grants, credential: 'bearer' };
}

/** A caller with a credential keeps its role. Any other may sign the request. Throws Denial. */
function clusterAdmin(reply: FastifyReply, known: Caller | undefined, control: AccessControl): Caller {
  const isAnonymous = known === undefined || known.credential === 'none';
  // `anonymous: admin` keeps clients working while they get tokens, and must not open more than before.
  const isAdmin = known === undefined || known.grants.some(({ role }) => role === 'admin');
  if (known !== undefined && (!isAnonymous || (isAdmin && control.isClusterOpen()))) return known;
  const signed = signer(reply.request, false, control);
  if (signed !== undefined) return signed;
  reply.header(keyDirectoryHeader, encodeURIComponent(control.keyDirectory));
  if (known !== undefined && !isAdmin) return known;
  throw new Denial(
    403,
    'changing the cluster needs a credential: run "torchring cluster" on the node as its user or root, or with --cluster.secret-file. --web.enable-admin-api on the node admits every client',
  );
}

function tenancyOf({ headers }: FastifyRequest, { grants }: User, control: AccessControl): Tenancy {
  const needsLabel = hasTenantHeader(headers) || grants.some(({ tenants }) => tenants);
  const label = needsLabel ? control.tenantLabel() : undefined;
  return { label, named: label === undefined ? [] : namedTenants(headers) };
}

/** A parameter with a colon is the ID of an Alertmanager configuration, which its routes resolve. */
function namedTeam(request: FastifyRequest): string | undefined {
  const parameter = Params.of(request).text('team');
  const isId = parameter?.includes(':') && request.routeOptions.url?.includes('/api/v1/alerts');
  return (isId ? undefined : parameter) ?? (request.headers['x-torchring-team']?.toString() || undefined);
}

/** Rethrows anything but a Denial. */
export function sendDenial(
  reply: FastifyReply,
  error: unknown,
  { authenticator }: AccessControl,
): FastifyReply {
  if (!(error instanceof Denial)) throw error;
  if (error.status === 401) {
    // A Basic challenge would open the browser's own dialog over the UI's login form.
    const offersBasic = authenticator.hasPasswords && reply.request.headers['x-requested-with'] === undefined;
    reply.header('www-authenticate', `${offersBasic ? 'Basic' : 'Bearer'} realm="Torchring"`);
  }
  if (error.status === 503) reply.header('retry-after', '1');
  return plainError(reply, error.status, error.message);
}

function auditRequest(
  audit: AuditLog,
  request: FastifyRequest,
  { name = anonymousName }: Caller,
  status: number,
): void {
  const note = auditNotes.get(request);
  const action = note?.action ?? request.routeOptions.config.access?.action;
  // Anyone can send requests without a credential, so their refusals are not recorded.
  if (action === undefined || status === 401) return;
  const params = Params.of(request);
  const given = ['id', 'match[]', 'start', 'end', 'gone', 'object', 'shards'].flatMap((key) =>
    params.all(key).map((value) => `${key}=${value}`),
  );
  given.push(
    ...Object.entries(request.params ?? {}).flatMap(([key, value]) =>
      key === 'namespace' || key === 'group' ? `${key}=${value}` : [],
    ),
  );
  const outcome = status < 400 && note?.hasFailed !== true ? 'done' : status === 403 ? 'denied' : 'failed';
  const clientIP = (request.ip ?? '').replace(/^::ffff:/, '');
  audit.record(
    { user: name, action, subject: note?.subject ?? given.join(' '), outcome, status, clientIP },
    note?.isRepeated,
  );
}
