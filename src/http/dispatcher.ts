/**
 * Connections as an HTTP section of the configuration asks for them: TLS with its files, and a proxy, fixed or from the
 * environment. One per section: its users share connections.
 */
import { isDeepStrictEqual } from 'node:util';
import type { buildConnector, Dispatcher } from 'undici';
import type { ProxyConfig, TlsConfig } from '../config/index.ts';
import { exchangeLeniently, headerBytesMax, isCareless } from './careless.ts';
import { type Answer, type ExchangeOptions, exchange } from './exchange.ts';
import { createLookup } from './lookup.ts';
import { type ProxyRules, proxyFor, proxyRules } from './proxy.ts';
import { SteadyConnection, UnusualAnswerError } from './steady_connection.ts';
import { hasTlsFiles, type TlsOptions, tlsOptions } from './tls.ts';

export interface Connections {
  readonly perOriginMax: number;
  /** How long an unused connection stays open. */
  readonly idleMs: number;
  readonly connectTimeoutMs: number;
}

/** The parts of an HTTP section that are about connections. */
export interface ConnectionConfig extends ProxyConfig {
  readonly tlsConfig: TlsConfig;
  readonly enableHttp2: boolean;
}

/** One for the thread: it knows the servers, and no names. */
const lookup = createLookup();

const carelessMax = 10_000;
const steadyMax = 20_000;

interface Agents {
  readonly direct: Dispatcher;
  /** By the proxy's URL, made when first needed; a section has two at most. */
  readonly proxied: Map<string, Dispatcher>;
}

/** Reads the TLS files; rejects with an Error that names the first missing one. To be destroyed by the caller. */
export async function openDispatcher(
  config: ConnectionConfig,
  connections: Connections,
): Promise<HttpConnections> {
  const tls = await tlsOptions(config.tlsConfig);
  return new HttpConnections(config, connections, tls, await import('./undici.ts'));
}

export class HttpConnections {
  readonly #config: ConnectionConfig;
  readonly #connections: Connections;
  readonly #undici: typeof import('./undici.ts');
  readonly #rules: ProxyRules | undefined;
  /** Origins whose last answer only a lenient reader could take. */
  readonly #careless = new Set<string>();
  /** By origin: a connection to each server that has answered well; undefined where its answers are no plain ones. */
  readonly #steady = new Map<string, SteadyConnection | undefined>();
  #tls: TlsOptions;
  #agents: Agents;

  constructor(
    config: ConnectionConfig,
    connections: Connections,
    tls: TlsOptions,
    undici: typeof import('./undici.ts'),
  ) {
    this.#config = config;
    this.#connections = connections;
    this.#undici = undici;
    this.#rules = proxyRules(config, process.env);
    this.#tls = tls;
    this.#agents = this.#open();
  }

  /** What to send a request to this URL with. Changed TLS files take effect; rejects when one can't be read. */
  async dispatcher(url: URL): Promise<Dispatcher> {
    if (hasTlsFiles(this.#config.tlsConfig)) await this.#renew();
    const proxy = this.#rules === undefined ? '' : proxyFor(url, this.#rules);
    if (proxy === '') return this.#agents.direct;
    let agent = this.#agents.proxied.get(proxy);
    if (agent === undefined) {
      agent = this.#openProxied(proxy);
      this.#agents.proxied.set(proxy, agent);
    }
    return agent;
  }

  /**
   * One exchange over these connections; with a server that is careless with HTTP over one of its own, at once when it is known
   * for that: some serve a single connection after the other.
   */
  async exchange(url: URL, options: ExchangeOptions): Promise<Answer> {
    const steady = this.#steady.get(options.origin);
    if (steady?.takes(options) !== true) return this.#exchange(url, options);
    try {
      return await exchange(steady, options);
    } catch (error) {
      if (!(error instanceof UnusualAnswerError)) throw error;
      this.#steady.set(options.origin, undefined);
      return this.#exchange(url, options);
    }
  }

  async #exchange(url: URL, options: ExchangeOptions): Promise<Answer> {
    const dispatcher = await this.dispatcher(url);
    if (dispatcher !== this.#agents.direct) return exchange(dispatcher, options);
    if (this.#careless.delete(url.origin)) return this.#exchangeLeniently(url, options);
    let isAnswered = false;
    const receive = (answer: Answer): ReturnType<ExchangeOptions['receive']> => {
      isAnswered = true;
      return options.receive(answer);
    };
    try {
      const answer = await exchange(dispatcher, { ...options, receive });
      if (answer.status === 200 && options.method === 'GET') this.#expectMore(url);
      return answer;
    } catch (error) {
      if (options.method !== 'GET' || isAnswered || options.signal.aborted || !isCareless(error)) throw error;
      return await this.#exchangeLeniently(url, options).catch(() => {
        throw error;
      });
    }
  }

  /** Who has answered once is mostly asked again and again. */
  #expectMore(url: URL): void {
    const { origin } = url;
    if (url.protocol !== 'http:' || this.#steady.has(origin)) return;
    if (this.#steady.size >= steadyMax) this.#forgetClosed();
    if (this.#steady.size >= steadyMax) return;
    const onClosed = (): void => {
      if (this.#steady.get(origin) === connection) this.#steady.delete(origin);
    };
    const connection = new SteadyConnection(url, { lookup, idleMs: this.#connections.idleMs, onClosed });
    this.#steady.set(origin, connection);
  }

  /** Targets come and go. */
  #forgetClosed(): void {
    for (const [origin, connection] of this.#steady)
      if (connection?.isOpen !== true) this.#steady.delete(origin);
  }

  async #exchangeLeniently(url: URL, options: ExchangeOptions): Promise<Answer> {
    const answer = await exchangeLeniently(options, { ...this.#tls, lookup });
    if (this.#careless.size < carelessMax) this.#careless.add(url.origin);
    return answer;
  }

  async destroy(): Promise<void> {
    for (const connection of [...this.#steady.values()]) connection?.destroy();
    await Promise.all(allOf(this.#agents).map((agent) => agent.destroy()));
  }

  async #renew(): Promise<void> {
    const tls = await tlsOptions(this.#config.tlsConfig);
    if (isDeepStrictEqual(tls, this.#tls)) return;
    const outdated = this.#agents;
    this.#tls = tls;
    this.#agents = this.#open();
    // What is under way on the old connections comes to its end; nobody waits for that.
    for (const agent of allOf(outdated)) agent.close().catch(() => agent.destroy());
  }

  #open(): Agents {
    const { common, connect } = this.#options();
    const allowH2 = this.#config.enableHttp2;
    const open = this.#undici.buildConnector({ ...connect, allowH2, lookup });
    return { direct: new this.#undici.Agent({ ...common, connect: endingFailed(open) }), proxied: new Map() };
  }

  /** Plain HTTP is asked of the proxy by whole URL, as Go does and PushProx needs; only HTTPS is tunnelled. */
  #openProxied(proxy: string): Dispatcher {
    const { common, connect } = this.#options();
    const headers = Object.fromEntries(
      Object.entries(this.#config.proxyConnectHeader).map(([name, values]) => [name, values.join(', ')]),
    );
    // Names are looked up by the proxy in any case.
    const asked = proxy.replace(/^socks5h:/, 'socks5:');
    const target = { httpProxy: asked, httpsProxy: asked, noProxy: '' };
    const proxied = { ...common, ...target, headers, proxyTunnel: false, connect, requestTls: connect };
    return new this.#undici.EnvHttpProxyAgent(proxied);
  }

  #options(): { common: object; connect: TlsOptions & { timeout: number } } {
    const { perOriginMax, idleMs, connectTimeoutMs } = this.#connections;
    return {
      // Deadlines are the callers', over the whole exchange.
      common: {
        connections: perOriginMax,
        keepAliveTimeout: idleMs,
        bodyTimeout: 0,
        headersTimeout: 0,
        maxHeaderSize: headerBytesMax,
        allowH2: this.#config.enableHttp2,
      },
      connect: { ...this.#tls, timeout: connectTimeoutMs },
    };
  }
}

/**
 * After a TLS alert the platform leaves the socket open, and undici would take its ended HTTP/2 session for a connection for
 * ever: a target that refused a certificate once would never be asked again.
 */
const endingFailed =
  (open: buildConnector.connector): buildConnector.connector =>
  (options, callback) =>
    open(options, (...opened) => {
      const [, socket] = opened;
      socket?.once('error', () => socket.destroy());
      callback(...opened);
    });

const allOf = ({ direct, proxied }: Agents): Dispatcher[] => [direct, ...proxied.values()];
