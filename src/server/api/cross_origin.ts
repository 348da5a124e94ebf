/** Refuses the changes that a browser requests for a page of another origin. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import type { Clock, Logger } from '../../lib/base/index.ts';
import { plainError } from './refusals.ts';

export interface CrossOriginOptions {
  /** The origins that may use the Alertmanager API: `--web.cors.origin`, if it is given. */
  readonly trusted: { test(origin: string): boolean } | undefined;
  readonly clock: Clock;
  readonly log: Logger;
}

const refusal =
  'cross-origin browser requests cannot make changes; --web.cors.origin names the origins that may use the Alertmanager API';
const warningIntervalMs = 60_000;
const safeMethods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

/** Covers every route of the listener. Call before any route is added. */
export function refuseCrossOriginChanges(
  app: FastifyInstance,
  { trusted, clock, log }: CrossOriginOptions,
): void {
  let warnedAtMs = -Infinity;
  app.addHook('onRequest', (request, reply, done) => {
    if (!isChange(request) || !isCrossOrigin(request) || isAlertmanagerClient(request, trusted))
      return done();
    // A page cannot show the response to a refused preflight, so the log has to.
    if (clock.monotonicMs() - warnedAtMs >= warningIntervalMs) {
      warnedAtMs = clock.monotonicMs();
      const origin = request.headers.origin?.slice(0, 200);
      log.warn({ origin, route: request.routeOptions.url }, `Refused a request: ${refusal}`);
    }
    plainError(reply, 403, refusal);
  });
}

const isAlertmanagerApi = ({ routeOptions }: FastifyRequest): boolean =>
  routeOptions.url?.includes('/api/v2/') === true;

/** A route counts as a change unless it declares that a viewer may use it, as the POSTed queries do. */
function isChange(request: FastifyRequest): boolean {
  const { method, headers } = request;
  // The Alertmanager API grants a preflight whatever headers it asks for, so that of a change must not reach it.
  if (method === 'OPTIONS' && isAlertmanagerApi(request))
    return !safeMethods.has(headers['access-control-request-method'] ?? method);
  return !safeMethods.has(method) && !request.is404 && request.routeOptions.config.access?.role !== 'viewer';
}

function isCrossOrigin({ headers, host }: FastifyRequest): boolean {
  const site = headers['sec-fetch-site'];
  if (site !== undefined) return site !== 'same-origin' && site !== 'none';
  // Over plain HTTP, browsers send only Origin. Other clients and Grafana's proxy send neither.
  if (headers.origin === undefined) return false;
  // The next two headers survive a proxy that rewrites Host. Another origin needs a preflight to set them, and gets none.
  const isOwnUi = headers['x-requested-with'] === 'torchring';
  if (isOwnUi) return false;
  const forwardedHost = String(headers['x-forwarded-host'] ?? '').split(',')[0];
  const origin = URL.parse(headers.origin);
  if (origin === null) return true;
  return ![host, forwardedHost].some((own) => URL.parse(`${origin.protocol}//${own}`)?.host === origin.host);
}

/** A dashboard such as Karma, whose page calls the Alertmanager API directly or through its own server. */
function isAlertmanagerClient(request: FastifyRequest, trusted: CrossOriginOptions['trusted']): boolean {
  const { method, headers } = request;
  if (!isAlertmanagerApi(request)) return false;
  const isTrusted = headers.origin !== undefined && trusted?.test(headers.origin) === true;
  if (method === 'OPTIONS') return isTrusted;
  // A form needs no preflight, and carries the user's login.
  const needsPreflight =
    method !== 'POST' || /^application\/json\s*(;|$)/i.test(headers['content-type'] ?? '');
  // Karma's proxy keeps Origin, replaces Host and adds only X-Forwarded-For, so over plain HTTP its own page looks
  // foreign. A page that really is foreign has been stopped at its preflight.
  const mayBeProxysOwnPage =
    headers['x-forwarded-for'] !== undefined && headers['sec-fetch-site'] === undefined;
  return needsPreflight && (isTrusted || mayBeProxysOwnPage);
}
