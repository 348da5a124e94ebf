/** The HTTP listeners of a node: the same plugins on each address. */
import { networkInterfaces } from 'node:os';
import fastify, { type FastifyInstance, type onRequestHookHandler } from 'fastify';
import { CodedError, errorText, wellFormedJson } from '../../lib/base/index.ts';
import { httpServerOptions } from '../api/index.ts';
import { guard, type ServerLimits, type WebSettings, webServer } from './web_server.ts';

/** As in Go, the kernel's limit applies. Node.js' default of 511 drops the connections of senders that return together. */
const backlog = 65_535;

export interface HttpListener {
  /** `host:port` as it was bound. */
  readonly address: string;
  close(): Promise<void>;
}

/** `[host]:port`, `:port` or `host:port`. Throws CodedError `listen_address`. */
export function hostAndPort(address: string): { host: string; port: number } {
  const match = /^(?:\[([^\]]*)\]|([^:]*)):(\d+)$/.exec(address);
  if (match === null) throw new CodedError('listen_address', `${JSON.stringify(address)} is not host:port`);
  return { host: match[1] ?? match[2] ?? '', port: Number(match[3]) };
}

/** The path under which everything is served, without a slash at its end: as given, else that of the external URL. */
export function routePrefix(given: string, externalUrl: string): string {
  const path = given === '' && externalUrl !== '' ? new URL(externalUrl, 'http://any').pathname : given;
  const trimmed = path.replace(/^\/+|\/+$/g, '');
  return trimmed === '' ? '' : `/${trimmed}`;
}

export interface ListenOptions {
  /** The flag that gives the address, for errors. */
  readonly flag: string;
  readonly settings: WebSettings;
  readonly limits: ServerLimits;
  /** Access control authenticates requests, so the web configuration's passwords are only one way in. */
  readonly hasAccessControl?: boolean;
}

const mediaType = /^[\w!#$%&'*+.^`|~-]+\/[\w!#$%&'*+.^`|~-]+\s*(;|$)/;

/** Fastify refuses an empty or malformed Content-Type on every route. Go's servers leave that to the route. */
const ignoreMalformedType: onRequestHookHandler = ({ raw: { headers } }, _reply, done) => {
  const type = headers['content-type'];
  if (type !== undefined && !mediaType.test(type)) delete headers['content-type'];
  done();
};

/** Rejects with CodedError `listen_address` when the address can't be bound. */
export async function listen(
  address: string,
  mount: (app: FastifyInstance) => Promise<void>,
  { flag, settings, limits, hasAccessControl = false }: ListenOptions,
): Promise<HttpListener> {
  const { host, port } = hostAndPort(address);
  const app = fastify(httpServerOptions((handle) => webServer(settings, limits, handle)));
  app.setReplySerializer((value) => wellFormedJson(JSON.stringify(value)));
  app.addHook('onRequest', ignoreMalformedType);
  guard(app, settings, !hasAccessControl);
  await mount(app);
  try {
    await app.listen({ port, host: bindHost(host), backlog });
  } catch (error) {
    throw new CodedError('listen_address', `cannot listen on ${address} (--${flag}): ${errorText(error)}`, {
      cause: error,
    });
  }
  const bound = app.server.address();
  const boundPort = typeof bound === 'object' && bound !== null ? bound.port : port;
  return { address: address.replace(/\d+$/, String(boundPort)), close: () => app.close() };
}

/** As in Prometheus, every wildcard address covers both IPv4 and IPv6, and works on a machine without IPv6. */
function bindHost(host: string): string {
  if (!['', '0.0.0.0', '::'].includes(host)) return host;
  const addresses = Object.values(networkInterfaces()).flat();
  return addresses.some((address) => address?.family === 'IPv6') ? '::' : '0.0.0.0';
}
