/** Opens sockets to servers: TCP, then a proxy's tunnel if there is one, then TLS. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect, isIP, type LookupFunction, Socket } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { shuffle, systemRandom } from '../base/index.ts';
import type { AllowedHosts } from './allowed_hosts.ts';
import { checkServerName } from './certificates.ts';
import { createLookup, type Lookup } from './dns/lookup.ts';
import { statusText } from './status.ts';
import { type TlsOptions, withGoDefaults } from './tls.ts';

/** One for the thread: it caches the name servers, and the results that came too late for their connection. */
const threadLookup = createLookup();
const defaultPorts: Readonly<Record<string, number>> = { 'http:': 80, 'https:': 443 };
const socksPort = 1080;
const tcpOptions = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 15_000,
  // Node.js abandons an address when it tries the next one. Its default is too short for a distant dual-stack host.
  autoSelectFamilyAttemptTimeout: 2_000,
};

/** Lists a name's addresses in random order. A connection tries them in turn, so each gets an equal share. */
export function inRandomOrder(lookup: Lookup = threadLookup): Lookup {
  const random = systemRandom();
  return (host, options, callback, isAbandoned) => {
    const done: typeof callback = (error, found, family) =>
      callback(error, typeof found === 'string' ? found : shuffle([...found], random), family);
    lookup(host, options, done, isAbandoned);
  };
}

/** The socket fails if `allowed` lacks the host. */
export function connectTcp(
  host: string,
  port: number,
  allowed?: AllowedHosts,
  lookup: Lookup = threadLookup,
): Socket {
  const refusal = allowed?.refusalOf(host, port);
  if (refusal !== undefined) return new Socket().destroy(new Error(refusal));
  const find: LookupFunction = (name, options, callback) =>
    lookup(name, options, callback, () => socket.destroyed);
  const socket = connect({ ...tcpOptions, lookup: allowed?.filter(find, port) ?? find, host, port });
  return socket;
}

export interface ProxyServer {
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
}

export const hostOf = (url: URL): string => url.hostname.replace(/^\[|\]$/g, '');
export const portOf = (url: URL): number => Number(url.port || (defaultPorts[url.protocol] ?? socksPort));
const isSocks = (proxy: ProxyServer): boolean => proxy.url.protocol.startsWith('socks');

/** Plain HTTP is sent to an HTTP proxy with the whole URL, as Go does and PushProx needs. All else is tunnelled. */
export const isForwarded = (url: URL, proxy: ProxyServer): boolean =>
  url.protocol === 'http:' && !isSocks(proxy);

export class Dialer {
  readonly tls: TlsOptions;
  readonly #socketPath: string | undefined;
  readonly #protocols: string[];
  /** Built on first use: most sections never use TLS. */
  #secure: ConnectionOptions | undefined;

  constructor(tls: TlsOptions, enableHttp2: boolean, socketPath?: string) {
    this.#socketPath = socketPath;
    this.tls = tls;
    this.#protocols = enableHttp2 ? ['h2', 'http/1.1'] : ['http/1.1'];
  }

  /** `signal` applies only until the socket is ready. */
  async dial(
    url: URL,
    proxy: ProxyServer | undefined,
    signal: AbortSignal,
    allowed?: AllowedHosts,
    lookup?: Lookup,
  ): Promise<Socket> {
    const first = proxy?.url ?? url;
    const tcp = this.#socketPath
      ? connect({ path: this.#socketPath })
      : connectTcp(hostOf(first), portOf(first), allowed, lookup);
    const close = (): void => void tcp.destroy();
    tcp.on('error', close);
    signal.addEventListener('abort', close);
    try {
      await once(tcp, 'connect', { signal });
      const socket = proxy === undefined ? tcp : await this.#passProxy(tcp, url, proxy, signal);
      return url.protocol === 'https:' ? await this.#startTls(socket, url, this.#protocols, signal) : socket;
    } catch (error) {
      close();
      throw signal.aborted ? signal.reason : error;
    } finally {
      signal.removeEventListener('abort', close);
    }
  }

  async #passProxy(tcp: Socket, url: URL, proxy: ProxyServer, signal: AbortSignal): Promise<Socket> {
    if (isSocks(proxy)) return socksTunnel(tcp, url, proxy.url);
    const socket =
      proxy.url.protocol === 'https:' ? await this.#startTls(tcp, proxy.url, ['http/1.1'], signal) : tcp;
    return isForwarded(url, proxy) ? socket : httpTunnel(socket, url, proxy, signal);
  }

  async #startTls(socket: Socket, url: URL, protocols: string[], signal: AbortSignal): Promise<Socket> {
    const tls = process.getBuiltinModule('node:tls');
    this.#secure ??= {
      secureContext: tls.createSecureContext(withGoDefaults(this.tls)),
      rejectUnauthorized: this.tls.rejectUnauthorized,
      checkServerIdentity: checkServerName,
    };
    // The certificate is checked against `host`. SNI carries neither addresses nor a trailing dot.
    const host = (this.tls.servername ?? hostOf(url)).replace(/\.$|%.*/, '');
    const servername = isIP(host) === 0 ? host : '';
    const secured = tls.connect({ ...this.#secure, socket, host, servername, ALPNProtocols: protocols });
    // Node.js leaves the socket open after a TLS alert.
    secured.on('error', () => secured.destroy());
    await once(secured, 'secureConnect', { signal });
    return secured;
  }
}

async function httpTunnel(
  socket: Socket,
  url: URL,
  proxy: ProxyServer,
  signal: AbortSignal,
): Promise<Socket> {
  const host = `${url.hostname}:${portOf(url)}`;
  const request = process.getBuiltinModule('node:http').request({
    method: 'CONNECT',
    path: host,
    headers: { host, connection: 'keep-alive', ...proxy.headers },
    insecureHTTPParser: true,
    createConnection: () => socket,
  });
  request.on('error', () => socket.destroy()).end();
  const [{ statusCode = 0 }] = (await once(request, 'connect', { signal })) as [IncomingMessage];
  if (statusCode !== 200) throw new Error(statusText(statusCode).replace(/^\d+ /, ''));
  return socket;
}

/** The proxy resolves the name, with `socks5` as with `socks5h`. */
async function socksTunnel(socket: Socket, url: URL, proxy: URL): Promise<Socket> {
  const { SocksClient } = await import('./socks.ts');
  const credentials = {
    userId: decodeURIComponent(proxy.username),
    password: decodeURIComponent(proxy.password),
  };
  await SocksClient.createConnection({
    command: 'connect',
    proxy: { type: 5, host: hostOf(proxy), port: portOf(proxy), ...credentials },
    destination: { host: hostOf(url), port: portOf(url) },
    existing_socket: socket,
  }).catch((error: Error) => {
    // The library's error carries the password.
    throw new Error(`socks connect tcp ${proxy.host}->${url.host}: ${error.message}`);
  });
  return socket;
}
