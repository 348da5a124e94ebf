/**
 * The servers under the HTTP listeners: plain HTTP, or TLS with HTTP/2 where the web configuration says so. The file and
 * those it names are read again when they have changed: certificates at the next connection, users and headers at the
 * next request. One that has become bad is an error of that request, as in Prometheus, until it is good again.
 */
import { statSync } from 'node:fs';
import type { IncomingMessage, RequestListener, Server } from 'node:http';
import type { Http2SecureServer, ServerHttp2Session } from 'node:http2';
import type { PeerCertificate, TLSSocket } from 'node:tls';
import type { FastifyInstance } from 'fastify';
import { CodedError, errorText, type Logger, systemClock } from '../../lib/base/index.ts';
import { plainError } from '../api/index.ts';
import { limitIdleConnections } from './idle_connections.ts';
import { PasswordCheck } from './password_check.ts';
import { respondToPlainClients } from './plain_clients.ts';
import { RateLimiter } from './rate_limiter.ts';
import { widenUploadWindows } from './upload_windows.ts';
import { type LoadedWebConfig, loadWebConfig, type WebTls } from './web_config.ts';

export interface ServerLimits {
  readonly readTimeoutMs: number;
  readonly connectionsMax: number;
}

/** Bytes of request line and headers together; Go's default, and what queries sent by GET need. */
const headerBytesMax = 1024 * 1024;
/** Requests of one HTTP/2 connection at a time; Go's default. */
const streamsMax = 250;
/** A connection whose answer takes long is silent meanwhile: queries take minutes. */
const silentMsMin = 5 * 60 * 1000;
/** Room for a burst of connections whose first request has not been read yet. */
const newConnectionsMax = 512;
const checkIntervalMsMax = 30_000;
/** Exempt from the rate limit, so that a busy client cannot get the node restarted. */
const probePath = /^[^?#]*\/-\/(healthy|ready|in-sync)$/;

/** The web configuration as it is on the disk. */
export class WebSettings {
  readonly #file: string;
  readonly #log: Logger;
  readonly passwords: PasswordCheck = new PasswordCheck();
  readonly rateLimiter: RateLimiter;
  #loaded: LoadedWebConfig;
  #stamp: string;
  #failure: unknown;

  /** Throws ConfigError. `file`: empty for none. */
  constructor(file: string, log: Logger) {
    this.#file = file;
    this.#log = log;
    this.rateLimiter = new RateLimiter(systemClock, log);
    this.#loaded = file === '' ? noConfig : loadWebConfig(file);
    this.#stamp = stampOf(this.#loaded.files);
  }

  /** Throws ConfigError while what is on the disk is bad. */
  current(): LoadedWebConfig {
    if (this.#file === '') return this.#loaded;
    const stamp = stampOf(this.#loaded.files);
    if (stamp !== this.#stamp) {
      this.#stamp = stamp;
      try {
        const loaded = loadWebConfig(this.#file);
        // A file is empty while it is being written, and must not let everybody in meanwhile.
        if (loaded.isEmpty && !this.#loaded.isEmpty)
          this.#log.warn(
            { file: this.#file },
            'The web configuration has become empty; keeping the previous one',
          );
        else this.#loaded = loaded;
        if (!loaded.isEmpty) this.#stamp = stampOf(loaded.files);
        this.#failure = undefined;
      } catch (error) {
        this.#failure = error;
        this.#log.error({ err: errorText(error) }, 'Failed to load the web configuration');
      }
    }
    if (this.#failure !== undefined) throw this.#failure;
    return this.#loaded;
  }

  /** Whether clients need a password or a trusted certificate. */
  get hasAuthentication(): boolean {
    const { users, tls } = this.#loaded;
    return Object.keys(users).length > 0 || tls?.clientAuth === 'RequireAndVerifyClientCert';
  }

  /** The scheme of this node's URLs, and of the other nodes', which have the same web configuration. It is decided at start. */
  get scheme(): 'http' | 'https' {
    return this.#loaded.tls === undefined ? 'http' : 'https';
  }
}

const noConfig: LoadedWebConfig = {
  tls: undefined,
  http: { http2: false, headers: {} },
  users: {},
  rateLimit: { intervalMs: 0, burst: 0 },
  files: [],
};

/** Changes when one of the files does. */
function stampOf(files: readonly string[]): string {
  return files
    .map((file) => {
      const found = statSync(file, { throwIfNoEntry: false });
      return found === undefined ? 'none' : `${found.ino} ${found.mtimeMs} ${found.size}`;
    })
    .join();
}

/** Makes the server for a listener; for fastify's `serverFactory`. */
export function webServer(settings: WebSettings, limits: ServerLimits, handle: RequestListener): Server {
  const { readTimeoutMs, connectionsMax } = limits;
  const timeouts = {
    requestTimeout: readTimeoutMs,
    headersTimeout: readTimeoutMs,
    keepAliveTimeout: readTimeoutMs,
    connectionsCheckingInterval: Math.min(checkIntervalMsMax, Math.max(1, Math.floor(readTimeoutMs / 2))),
    maxHeaderSize: headerBytesMax,
  };
  const { tls, http } = settings.current();
  let server: Server;
  if (tls === undefined) server = process.getBuiltinModule('node:http').createServer(timeouts, handle);
  else if (http.http2) server = http2Server({ ...timeouts, ...tls.context }, handle);
  else server = process.getBuiltinModule('node:https').createServer({ ...timeouts, ...tls.context }, handle);
  if (tls !== undefined) {
    keepTlsCurrent(server, settings);
    respondToPlainClients(server, readTimeoutMs);
  }
  const idleMax = connectionsMax + newConnectionsMax;
  limitIdleConnections(server, idleMax);
  // Protects the file descriptors. Idle connections and admitted requests together stay far below it.
  server.maxConnections = 8 * idleMax;
  server.setTimeout(Math.max(readTimeoutMs, silentMsMin));
  return server;
}

/** HTTP/1.1 is the fallback. */
function http2Server(options: object, handle: RequestListener): Server {
  const server: Http2SecureServer = process.getBuiltinModule('node:http2').createSecureServer(
    {
      ...options,
      allowHTTP1: true,
      settings: { maxConcurrentStreams: streamsMax, maxHeaderListSize: headerBytesMax },
    },
    handle as never,
  );
  widenUploadWindows(server);
  const sessions = new Set<ServerHttp2Session>();
  server.on('session', (session) => {
    sessions.add(session);
    session.on('close', () => sessions.delete(session));
    session.on('error', () => session.destroy());
  });
  const close = server.close.bind(server);
  server.close = (done) => {
    // Requests under way are answered first.
    for (const session of sessions) session.close();
    return close(done);
  };
  // Its interface for requests is that of HTTP/1.1.
  return server as unknown as Server;
}

/** Loads the current certificates before each handshake, and checks the client's certificate after it. */
function keepTlsCurrent(server: Server, settings: WebSettings): void {
  const tlsServer = server as unknown as Http2SecureServer;
  let inForce: WebTls | undefined;
  const renew = (): WebTls | undefined => {
    const { tls } = settings.current();
    if (tls === undefined || tls === inForce) return tls;
    inForce = tls;
    tlsServer.setSecureContext(tls.context);
    // Read by the server at each connection; what the client shows is judged below.
    const requestCert = tls.clientAuth !== 'NoClientCert';
    Object.assign(tlsServer, { requestCert, rejectUnauthorized: false });
    return tls;
  };
  renew();
  tlsServer.prependListener('connection', (socket) => {
    try {
      renew();
    } catch {
      // The error is already logged. No client is admitted while the settings are invalid.
      socket.destroy();
    }
  });
  tlsServer.prependListener('secureConnection', (socket: TLSSocket) => {
    if (inForce === undefined || clientProblem(socket, inForce) !== undefined) socket.destroy();
  });
}

/** The reason to refuse the client, or undefined. */
function clientProblem(socket: TLSSocket, { clientAuth, allowedSans }: WebTls): string | undefined {
  const certificate = socket.getPeerCertificate();
  const isGiven = certificate.raw !== undefined;
  const mustBeGiven = clientAuth.startsWith('Require');
  if (mustBeGiven && !isGiven) return 'it has no certificate';
  const mustBeGood = clientAuth.includes('Verify');
  if (mustBeGood && isGiven && !socket.authorized) return 'its certificate is not trusted';
  if (allowedSans.length === 0 || !isGiven) return undefined;
  const names = alternativeNames(certificate);
  return names.some((name) => allowedSans.includes(name)) ? undefined : 'its names are not allowed';
}

export function alternativeNames({ subjectaltname = '' }: PeerCertificate): string[] {
  return subjectaltname.split(', ').map((name) => name.replace(/^(DNS|IP Address|email|URI):/, ''));
}

/** Adds the response headers and authentication to every route. Call before any route is added. */
export function guard(app: FastifyInstance, settings: WebSettings, requiresPassword: boolean): void {
  app.addHook('onRequest', async (request, reply) => {
    const refusal = await checkAccess(
      settings,
      request,
      (name, value) => reply.header(name, value),
      requiresPassword,
    );
    return refusal && plainError(reply, refusal.status, refusal.text);
  });
}

/** Sets the configured response headers and checks the rate limit and the credentials. Resolves with undefined if the request may proceed. */
export async function checkAccess(
  settings: WebSettings,
  { url = '', headers }: Pick<IncomingMessage, 'url' | 'headers'>,
  setHeader: (name: string, value: string) => void,
  requiresPassword = true,
): Promise<{ status: number; text: string } | undefined> {
  let config: LoadedWebConfig;
  try {
    config = settings.current();
  } catch {
    return { status: 500, text: 'Internal Server Error' };
  }
  const { http, users } = config;
  for (const [name, value] of Object.entries(http.headers)) setHeader(name, value);
  const needsPassword = requiresPassword && Object.keys(users).length > 0;
  // A probe that checks passwords could be used to guess them.
  const isExempt = !needsPassword && probePath.test(url);
  if (!isExempt && !settings.rateLimiter.admit(config.rateLimit))
    return { status: 429, text: 'Too Many Requests' };
  if (!needsPassword) return undefined;
  const given = credentialsOf(headers.authorization);
  if (given !== undefined) {
    const { user, password } = given;
    try {
      const hash = Object.hasOwn(users, user) ? users[user] : undefined;
      if (await settings.passwords.isRight(user, hash, password)) return undefined;
    } catch (error) {
      if (error instanceof CodedError) return { status: 503, text: errorText(error) };
      throw error;
    }
  }
  setHeader('www-authenticate', 'Basic');
  return { status: 401, text: 'Unauthorized' };
}

export function credentialsOf(header: string | undefined): { user: string; password: string } | undefined {
  const [, base64] = /^basic ([A-Za-z0-9+/]+={0,2})$/i.exec(header ?? '') ?? [];
  if (base64 === undefined) return undefined;
  const text = Buffer.from(base64, 'base64').toString('utf8');
  const at = text.indexOf(':');
  return at < 0 ? undefined : { user: text.slice(0, at), password: text.slice(at + 1) };
}
