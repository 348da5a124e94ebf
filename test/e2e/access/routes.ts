/** Lists the routes of all of a node's HTTP listeners, with the access that each declares. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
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

export async function declaredRoutes(): Promise<DeclaredRoute[]> {
  const routes: DeclaredRoute[] = [];
  const listeners: DeclaredRoute['listener'][] = ['main', 'alertmanager', 'pushgateway'];
  const onServer = (message: unknown): void => {
    const listener = listeners.shift() ?? 'main';
    (message as { fastify: FastifyInstance }).fastify.addHook(
      'onRoute',
      ({ method, url, config, onRequest }) => {
        const isRefusal = config?.access?.role === 'anyone' && onRequest !== undefined;
        for (const one of [method].flat())
          routes.push({ listener, method: one, url, access: config?.access, isRefusal });
      },
    );
  };
  const environment = {
    TORCHRING_WEB_LISTEN_ADDRESS: '127.0.0.1:0',
    TORCHRING_ALERTMANAGER_LISTEN_ADDRESS: '127.0.0.1:0',
    TORCHRING_PUSHGATEWAY_LISTEN_ADDRESS: '127.0.0.1:0',
    TORCHRING_WEB_ENABLE_PUSHGATEWAY: 'true',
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
  const server = new HttpServer(context as never, new WebSettings('', silentLogger), {} as never);
  await server.start();
  unsubscribe('fastify.initialization', onServer);
  await server.close();
  return routes;
}

/** Without the routes that only refuse a method, and the methods that carry no data. */
export const servingRoutes = async (): Promise<DeclaredRoute[]> =>
  (await declaredRoutes()).filter(
    ({ method, isRefusal }) => !isRefusal && /^(GET|POST|PUT|DELETE)$/.test(method),
  );
