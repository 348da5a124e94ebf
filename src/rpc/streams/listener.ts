/**
 * Where the lines of a worker begin and end: a listener of its own, and connections to those of other nodes' workers. It speaks
 * gRPC over Node's own HTTP/2 (`WorkerService` in proto/): the library for it would be in the memory of every worker.
 */
import { once } from 'node:events';
import type { Http2Server, Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type Clock, errorText, type Logger, serverNameOf } from '../../base/index.ts';
import type { HostPort } from '../address.ts';
import { TransportError, transportErrorCodes } from '../errors.ts';
import {
  type ClusterIdentity,
  clusterIdHeader,
  clusterIdMismatch,
  fromHeader,
  identityHeaders,
  refusalOf,
  secretProof,
} from '../identity.ts';
import { LogThrottle } from '../throttled_log.ts';
import { type ClusterTlsFiles, TlsFileWatch } from '../tls_files.ts';
import { peerNameCheck } from '../tls_names.ts';

export interface StreamListenerOptions {
  readonly identity: ClusterIdentity;
  readonly host: string;
  /** The worker listens on the first of these that is free; on any free port when there are none. */
  readonly ports?: readonly number[];
  readonly tls?: ClusterTlsFiles | undefined;
}

/** The other end of a line that has come about. */
export interface Caller {
  readonly nodeId: string;
  /** The port of the door at which the calling worker takes lines. */
  readonly port: number;
}

export interface StreamListenerDeps {
  readonly clock: Clock;
  readonly log: Logger;
  /** Empty, or absent, while the node belongs to no cluster. */
  readonly clusterId?: () => string;
  readonly onCaller: (caller: Caller, stream: Duplex) => void;
}

interface Pems {
  ca?: Buffer;
  cert?: Buffer;
  key?: Buffer;
}

const { connect, createSecureServer, createServer } = process.getBuiltinModule('node:http2');

const streamPath = '/torchring.v1.WorkerService/Line';
const portHeader = 'torchring-port';
const unauthenticated = '16';
const notFound = '12';
const connectMs = 3_000;
/** What may be on its way: a packet of copies has up to 4 MB. */
const windowBytes = 8 << 20;
const http2Settings = { initialWindowSize: windowBytes, maxFrameSize: 1 << 20 };

/** Node tells of a connection also when its session was given up before. */
function widen(session: Http2Session): void {
  if (!session.destroyed) session.setLocalWindowSize(windowBytes);
}

async function listenOnFirstFree(server: Http2Server, host: string, ports: readonly number[]): Promise<void> {
  for (const port of ports) {
    try {
      await once(server.listen(port, host), 'listening');
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    }
  }
  const message = `every port of --cluster.worker-ports=${ports[0]}-${ports.at(-1)} is in use`;
  throw new TransportError(transportErrorCodes.listen, message);
}

export class StreamListener {
  readonly #options: StreamListenerOptions;
  readonly #deps: StreamListenerDeps;
  readonly #proof: string;
  readonly #throttle: LogThrottle;
  readonly #sockets = new Set<Socket>();
  readonly #pems: Pems = {};
  #server: Http2Server | undefined;
  #watch: TlsFileWatch | undefined;

  private constructor(options: StreamListenerOptions, deps: StreamListenerDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#proof = secretProof(options.identity);
    this.#throttle = new LogThrottle(deps.clock);
  }

  /** Rejects when nothing can listen there, or the TLS files can't be used. */
  static async open(options: StreamListenerOptions, deps: StreamListenerDeps): Promise<StreamListener> {
    const listener = new StreamListener(options, deps);
    try {
      await listener.#open();
    } catch (error) {
      listener.close();
      throw error;
    }
    return listener;
  }

  get port(): number {
    return (this.#server?.address() as AddressInfo | null)?.port ?? 0;
  }

  get #clusterId(): string {
    return this.#deps.clusterId?.() ?? '';
  }

  close(): void {
    this.#watch?.stop();
    this.#server?.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #open(): Promise<void> {
    const { tls, host, ports = [] } = this.#options;
    const server = tls === undefined ? createServer({ settings: http2Settings }) : await this.#secured(tls);
    this.#server = server;
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.on('close', () => this.#sockets.delete(socket));
    });
    server.on('session', widen);
    // Who fails at TLS, or speaks something else, has lost its connection by that.
    server.on('sessionError', () => undefined);
    server.on('stream', (stream: ServerHttp2Stream, headers) => this.#admit(stream, headers));
    await listenOnFirstFree(server, host, ports.length > 0 ? ports : [0]);
    server.on('error', (err) => this.#deps.log.warn({ err }, 'Failed to accept a worker stream'));
  }

  async #secured(files: ClusterTlsFiles): Promise<Http2Server> {
    const watch = await TlsFileWatch.open(files, this.#deps);
    this.#watch = watch;
    const follow = Promise.withResolvers<void>();
    const server = createSecureServer({
      settings: http2Settings,
      requestCert: true,
      rejectUnauthorized: true,
    });
    const renew = (news: Pems): void => {
      Object.assign(this.#pems, news);
      const { ca, cert, key } = this.#pems;
      if (ca === undefined || cert === undefined || key === undefined) return;
      server.setSecureContext({ ca, cert, key });
      follow.resolve();
    };
    watch.addCaCertificateListener((news) => news && renew({ ca: news.caCertificate }));
    watch.addIdentityCertificateListener(
      (news) => news && renew({ cert: news.certificate, key: news.privateKey }),
    );
    await follow.promise;
    return server as unknown as Http2Server;
  }

  #admit(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    // Who calls went away.
    stream.on('error', () => undefined);
    const { session } = stream;
    stream.on('close', () => session?.destroy());
    const headerOf = (name: string): string => String(headers[name] ?? '');
    const refuse = (status: string, reason: string): void => {
      const response = { 'grpc-status': status, 'grpc-message': encodeURIComponent(reason) };
      stream.respond(
        { ':status': 200, 'content-type': 'application/grpc', ...response },
        { endStream: true },
      );
    };
    const reason =
      refusalOf(this.#options.identity, this.#proof, headerOf) ??
      clusterIdMismatch(this.#clusterId, headerOf(clusterIdHeader));
    if (reason !== undefined) {
      const peer = stream.session?.socket.remoteAddress ?? '';
      if (this.#throttle.allows(`${peer} ${reason}`))
        this.#deps.log.warn({ peer, reason }, 'Refused a worker stream from another cluster');
      refuse(unauthenticated, reason);
    } else if (headers[':path'] === streamPath) {
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' });
      this.#deps.onCaller({ nodeId: headerOf(fromHeader), port: Number(headerOf(portHeader)) }, stream);
    } else refuse(notFound, 'there is no such call');
  }

  /** Connects to another worker's door. Rejects with TransportError. */
  dial({ host, port }: HostPort): Promise<Duplex> {
    const { identity, tls } = this.#options;
    const name = host.includes(':') ? `[${host}]` : host;
    const secured = {
      ...this.#pems,
      ...(tls?.serverName === undefined ? {} : { servername: serverNameOf(tls.serverName) }),
    };
    const session = connect(`${tls === undefined ? 'http' : 'https'}://${name}:${port}`, {
      settings: http2Settings,
      ...(tls === undefined ? {} : { ...secured, checkServerIdentity: peerNameCheck(tls) }),
    });
    session.on('connect', widen);
    const stream = session.request({
      ...identityHeaders(identity, this.#clusterId),
      ':method': 'POST',
      ':path': streamPath,
      'content-type': 'application/grpc',
      te: 'trailers',
      [portHeader]: String(this.port),
    });
    stream.on('close', () => session.destroy());
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void => {
        timer.cancel();
        session.destroy();
        reject(
          new TransportError(transportErrorCodes.unavailable, `worker stream to ${name}:${port}: ${reason}`),
        );
      };
      const timer = this.#deps.clock.after(connectMs, () => fail('connection timed out'));
      session.on('error', (error) => fail(errorText(error)));
      session.on('close', () => fail('the connection was closed'));
      stream.on('error', (error) => fail(errorText(error)));
      stream.once('response', (headers) => {
        if (headers['grpc-status'] !== undefined)
          fail(decodeURIComponent(String(headers['grpc-message'] ?? 'refused')));
        else {
          timer.cancel();
          resolve(stream);
        }
      });
    });
  }
}
