/**
 * The connection pool of one HTTP section of the configuration. As in Go, a request never waits for another one: it
 * takes a connection that is available, or opens one.
 */
import type { Socket } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { systemClock } from '../base/index.ts';
import type { ProxyConfig, TlsConfig } from '../config/index.ts';
import type { AllowedHosts } from './allowed_hosts.ts';
import { Dialer, isForwarded, type ProxyServer } from './dialer.ts';
import type { Lookup } from './dns/lookup.ts';
import { type Connection, type ExchangeOptions, type Reply, RetryableError } from './exchange.ts';
import { Http1Connection } from './http1.ts';
import { Http2Connection } from './http2.ts';
import { parseUrl } from './parse_url.ts';
import { type ProxyRules, proxyFor, proxyRules } from './proxy.ts';
import { basicAuthOf } from './request_url.ts';
import { hasTlsFiles, readTlsConfig, type TlsOptions } from './tls.ts';

export interface Connections {
  /** Connections to one origin that are kept for reuse. Further ones are closed after their request. */
  readonly perOriginMax: number;
  /** How long an unused connection stays open. */
  readonly idleMs: number;
  readonly connectTimeoutMs: number;
  /**
   * For requests without a short timeout. If one waits this long on a reused connection, another connection is opened, to
   * tell a slow server from a route that has begun to drop packets.
   */
  readonly verifyAfterMs?: number;
  /** Applies to every connection, and so to redirects too. */
  readonly allowedHosts?: AllowedHosts | undefined;
  /** In place of the thread's resolver. */
  readonly lookup?: Lookup | undefined;
}

/** The parts of an HTTP section that are about connections. */
export interface ConnectionConfig extends ProxyConfig {
  readonly tlsConfig: TlsConfig;
  readonly enableHttp2: boolean;
  /** A Unix socket to connect to instead of the URL's host. */
  readonly socketPath?: string | undefined;
}

const attemptsMax = 4;

class DialTimeoutError extends Error {}

const isRouteLost = (error: NodeJS.ErrnoException): boolean =>
  error.code === 'EHOSTUNREACH' || error.code === 'ENETUNREACH' || error instanceof DialTimeoutError;

/** Reads the TLS files; rejects with an Error that names the first missing one. To be destroyed by the caller. */
export async function openDispatcher(
  config: ConnectionConfig,
  connections: Connections,
): Promise<HttpConnections> {
  return new HttpConnections(config, connections, await readTlsConfig(config.tlsConfig));
}

export class HttpConnections {
  readonly #config: ConnectionConfig;
  readonly #limits: Connections;
  readonly #rules: ProxyRules | undefined;
  /** By origin, oldest first. The oldest is preferred, so that surplus connections go idle and close. */
  readonly #open = new Map<string, Set<Connection>>();
  /** The remote address of each connection that does not go through a proxy. */
  readonly #addresses = new WeakMap<Connection, string | undefined>();
  readonly #dials = new Set<AbortController>();
  /** By origin. Each resolves with the error if the route is lost, and is aborted by any response. */
  readonly #verifying = new Map<
    string,
    { readonly lost: Promise<Error | undefined>; readonly abort: AbortController }
  >();
  #dialer: Dialer;
  #closedBy: Error | undefined;

  constructor(config: ConnectionConfig, limits: Connections, tls: TlsOptions) {
    this.#config = config;
    this.#limits = limits;
    this.#rules = proxyRules(config, process.env);
    this.#dialer = new Dialer(tls, config.enableHttp2, config.socketPath);
  }

  /** One request and its response. Changed TLS files take effect; rejects when one can't be read. */
  async exchange(url: URL, options: ExchangeOptions): Promise<Reply> {
    if (hasTlsFiles(this.#config.tlsConfig)) await this.#reloadTls();
    for (let attempt = 1; ; attempt++) {
      options.signal.throwIfAborted();
      if (this.#closedBy !== undefined) throw this.#closedBy;
      // A server that dropped one connection has probably dropped the others too.
      const connection = attempt === 1 ? this.#available(options.origin) : undefined;
      try {
        const reply = await (connection === undefined
          ? this.#exchangeOnNew(url, options)
          : this.#exchangeOnReused(connection, url, options));
        this.#verifying.get(options.origin)?.abort.abort();
        return reply;
      } catch (error) {
        if (!(error instanceof RetryableError)) throw error;
        if (attempt === attemptsMax) throw error.cause;
      }
    }
  }

  /** Requests in progress fail. */
  destroy(): Promise<void> {
    this.#closedBy = new Error('the connection was closed on this side');
    for (const dial of this.#dials) dial.abort(this.#closedBy);
    for (const connection of this.#all()) connection.destroy(this.#closedBy);
    return Promise.resolve();
  }

  /** Requests in progress finish, and later ones use new connections. */
  retire(): void {
    for (const connection of this.#all()) connection.retire();
  }

  #all(): Connection[] {
    return [...this.#open.values()].flatMap((connections) => [...connections]);
  }

  #available(origin: string): Connection | undefined {
    for (const connection of this.#open.get(origin) ?? []) if (connection.isAvailable) return connection;
    return undefined;
  }

  #exchangeOnReused(connection: Connection, url: URL, options: ExchangeOptions): Promise<Reply> {
    options.onConnect?.(this.#addresses.get(connection));
    const { verifyAfterMs } = this.#limits;
    if (verifyAfterMs === undefined) return connection.exchange(url, options);
    const timer = systemClock.after(verifyAfterMs, async () => {
      const error = await this.#verifyRoute(url, options.origin);
      if (error !== undefined) connection.destroy(error);
    });
    return connection.exchange(url, options).finally(() => timer.cancel());
  }

  #verifyRoute(url: URL, origin: string): Promise<Error | undefined> {
    const running = this.#verifying.get(origin);
    if (running !== undefined) return running.lost;
    const abort = new AbortController();
    const lost = this.#dial(url, proxyServerFor(url, this.#rules, this.#config), abort.signal)
      .then(
        (socket) => void socket.destroy(),
        (error: Error) => (isRouteLost(error) ? error : undefined),
      )
      .finally(() => this.#verifying.delete(origin));
    this.#verifying.set(origin, { lost, abort });
    return lost;
  }

  async #exchangeOnNew(url: URL, options: ExchangeOptions): Promise<Reply> {
    const { origin, signal } = options;
    const { idleMs, perOriginMax } = this.#limits;
    const dialer = this.#dialer;
    const proxy = proxyServerFor(url, this.#rules, this.#config);
    const socket = await this.#dial(url, proxy, signal);
    const connection =
      'alpnProtocol' in socket && socket.alpnProtocol === 'h2'
        ? new Http2Connection(socket, idleMs)
        : new Http1Connection(socket, idleMs, proxy && isForwarded(url, proxy) ? proxy : undefined);
    const siblings = this.#open.get(origin) ?? new Set();
    this.#open.set(origin, siblings.add(connection));
    socket.once('close', () => {
      siblings.delete(connection);
      if (siblings.size === 0) this.#open.delete(origin);
    });
    if (proxy === undefined) this.#addresses.set(connection, socket.remoteAddress);
    let isKept = false;
    try {
      options.onConnect?.(this.#addresses.get(connection));
      const response = await connection.exchange(url, options);
      isKept = siblings.size <= perOriginMax && dialer === this.#dialer;
      return response;
    } finally {
      if (!isKept) connection.retire();
    }
  }

  async #dial(url: URL, proxy: ProxyServer | undefined, signal: AbortSignal): Promise<Socket> {
    const dial = new AbortController();
    const abort = (): void => dial.abort(signal.reason);
    const timer = systemClock.after(this.#limits.connectTimeoutMs, () =>
      dial.abort(new DialTimeoutError('dial tcp: i/o timeout')),
    );
    signal.addEventListener('abort', abort);
    this.#dials.add(dial);
    try {
      return await this.#dialer.dial(url, proxy, dial.signal, this.#limits.allowedHosts, this.#limits.lookup);
    } finally {
      timer.cancel();
      signal.removeEventListener('abort', abort);
      this.#dials.delete(dial);
    }
  }

  async #reloadTls(): Promise<void> {
    const tls = await readTlsConfig(this.#config.tlsConfig);
    if (isDeepStrictEqual(tls, this.#dialer.tls)) return;
    this.#dialer = new Dialer(tls, this.#config.enableHttp2, this.#config.socketPath);
    this.retire();
  }
}

export function proxyServerFor(
  target: URL,
  rules: ProxyRules | undefined,
  config: ProxyConfig,
): ProxyServer | undefined {
  const address = rules === undefined ? '' : proxyFor(target, rules);
  if (address === '') return undefined;
  const url = parseUrl(address.includes('://') ? address : `http://${address}`);
  if (url === null) throw new Error('invalid proxy URL');
  const headers = Object.fromEntries(
    Object.entries(config.proxyConnectHeader).map(([name, values]) => [name, values.join(', ')]),
  );
  const authorization = basicAuthOf(url);
  if (authorization !== undefined) headers['Proxy-Authorization'] = authorization;
  return { url, headers };
}
