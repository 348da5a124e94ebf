/** Lists the routes of all of a node's HTTP listeners, with the access that each declares. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { AddressInfo } from 'node:net';
import type { FastifyInstance } from 'fastify';
import { Registry, silentLogger, systemClock } from '../../../src/lib/base/index.ts';
import { resolveNodeFlags } from '../../../src/node/index.ts';
import { HttpServer } from '../../../src/node/wiring/http.ts';
import type { RouteAccess } from '../../../src/server/api/index.ts';
import { WebSettings } from '../../../src/server/web/index.ts';

export interface DeclaredRoute {
  readonly listener: 'main' | 'alertmanager' | 'pushgateway';
  readonly method: string;
  readonly url: string;
  readonly access: RouteAccess | undefined;
  readonly isRefusal: boolean;
}

export interface Listeners {
  readonly routes: DeclaredRoute[];
  readonly portOf: (route: DeclaredRoute) => number;
  readonly close: () => Promise<void>;
}

/** The real listeners and hooks, without a node or an access file behind them. Every handler responds 204. */
export async function startListeners(variables: Record<string, string> = {}): Promise<Listeners> {
  const routes: DeclaredRoute[] = [];
  const apps = new Map<DeclaredRoute['listener'], FastifyInstance>();
  const listeners: DeclaredRoute['listener'][] = ['main', 'alertmanager', 'pushgateway'];
  const onServer = (message: unknown): void => {
    const listener = listeners.shift() ?? 'main';
    const app = (message as { fastify: FastifyInstance }).fastify;
    apps.set(listener, app);
    app.addHook('onRoute', (route) => {
      const { method, url, config, onRequest } = route;
      const isRefusal = config?.access?.role === 'anyone' && onRequest !== undefined;
      for (const one of [method].flat())
        routes.push({ listener, method: one, url, access: config?.access, isRefusal });
      route.handler = (_request, reply) => reply.code(204).send();
    });
  };
  const environment = {
    TORCHRING_WEB_LISTEN_ADDRESS: '127.0.0.1:0',
    TORCHRING_ALERTMANAGER_LISTEN_ADDRESS: '127.0.0.1:0',
    TORCHRING_PUSHGATEWAY_LISTEN_ADDRESS: '127.0.0.1:0',
    TORCHRING_WEB_ENABLE_PUSHGATEWAY: 'true',
    ...variables,
  };
  const context = {
    flags: resolveNodeFlags(new Map(), environment, () => true),
    settings: {},
    entrances: {},
    log: silentLogger,
    clock: systemClock,
    registry: new Registry(),
  };
  subscribe('fastify.initialization', onServer);
  const control = { access: () => undefined, isClusterOpen: () => true };
  const server = new HttpServer(context as never, new WebSettings('', silentLogger), control as never);
  await server.start();
  unsubscribe('fastify.initialization', onServer);
  const portOf = ({ listener }: DeclaredRoute): number =>
    ((apps.get(listener) as FastifyInstance).server.address() as AddressInfo).port;
  return { routes, portOf, close: () => server.close() };
}

export async function declaredRoutes(): Promise<DeclaredRoute[]> {
  const { routes, close } = await startListeners();
  await close();
  return routes;
}

/** Without the routes that only refuse a method, and the methods that carry no data. */
export const isServing = ({ method, isRefusal }: DeclaredRoute): boolean =>
  !isRefusal && /^(GET|POST|PUT|DELETE)$/.test(method);

export const servingRoutes = async (): Promise<DeclaredRoute[]> => (await declaredRoutes()).filter(isServing);
