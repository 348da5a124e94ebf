/**
 * A worker's own listener, and its connections to those of other nodes. Each is a WebSocket with one packet of the channel
 * in each message. It has no keepalive: the channel pings only while requests are pending.
 */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import type { IncomingMessage, Server } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { WebSocket, WebSocketServer } from 'ws';
import { errorText, serverNameOf } from '../base/index.ts';
import { formatHostPort, type HostPort } from './address.ts';
import { closedError, type Pipe, TransportPipe } from './channel/pipe.ts';
import { TransportError, transportErrorCodes } from './errors.ts';
import { Gate } from './gate.ts';
import { clusterIdHeader, clusterIdMismatch, fromHeader, identityHeaders } from './identity.ts';
import { connectMsMin, messageBytesMax } from './limits.ts';
import type { ListenerDeps, ListenerOptions, WorkerListener } from './listener_types.ts';
import { TlsFileWatch } from './tls_files.ts';
import { peerNameCheck } from './tls_names.ts';

const { createServer } = process.getBuiltinModule('node:http');
const { createServer: createTlsServer } = process.getBuiltinModule('node:https');

const refusalHeader = 'torchring-refusal';
/** Of a close frame. */
const reasonBytesMax = 123;
const goingAway = 1001;
const socketOptions = { maxPayload: messageBytesMax, perMessageDeflate: false, closeTimeout: 1_000 };

/** By address. Undefined stands for all of them. */
type Servers = ReadonlyMap<string | undefined, Server>;

export async function listen(options: ListenerOptions, deps: ListenerDeps): Promise<WorkerListener> {
  const addresses =
    options.host === ''
      ? [undefined]
      : (await lookup(options.host, { all: true })).map(({ address }) => address);
  const watch = options.tls && (await TlsFileWatch.open(options.tls, deps));
  const servers: Servers = new Map(
    addresses.map((address) => [address, watch === undefined ? createServer() : tlsServer(watch)]),
  );
  const gate = new Gate(options.identity, deps);
  const connections = new Set<Socket>();
  for (const server of servers.values()) {
    acceptStreams(server, gate, deps);
    server.on('connection', (connection) => {
      connections.add(connection);
      connection.on('close', () => connections.delete(connection));
    });
    server.on('error', (error) => {
      if (server.listening) deps.log.warn({ err: errorText(error) }, 'Failed to accept a worker stream');
    });
  }
  const close = (): void => {
    watch?.stop();
    // The handshakes that end here are not those of strangers.
    for (const server of servers.values()) server.close().removeAllListeners('tlsClientError');
    for (const connection of connections) connection.destroy();
  };
  try {
    const port = await listenOnFirstFree(servers, options);
    return { port, dial: (target) => dial(target, watch, options, deps), close };
  } catch (error) {
    close();
    throw error;
  }
}

function tlsServer(watch: TlsFileWatch): Server {
  // Without ALPN, a member that offers only HTTP/2 passes the handshake and is not logged as a stranger.
  const server = createTlsServer({
    ...watch.pems,
    requestCert: true,
    rejectUnauthorized: true,
    ALPNProtocols: [],
  });
  watch.addIdentityCertificateListener(() => server.setSecureContext(watch.pems));
  return server;
}

function acceptStreams(server: Server, gate: Gate, { clusterId, onCaller }: ListenerDeps): void {
  const verifyClient: WebSocket.VerifyClientCallbackAsync = ({ req: request }, respond) => {
    const { remoteAddress = '', remotePort = 0 } = request.socket;
    const refusal =
      gate.refusalOf(`${remoteAddress}:${remotePort}`, (name) => headerOf(request, name)) ??
      clusterIdMismatch(clusterId(), headerOf(request, clusterIdHeader));
    if (refusal === undefined) respond(true);
    else respond(false, 403, undefined, { [refusalHeader]: refusal });
  };
  const upgrades = new WebSocketServer({
    ...socketOptions,
    verifyClient,
    noServer: true,
    clientTracking: false,
  });
  gate.logTlsFailures(server);
  server.on('request', (_, response) =>
    response.writeHead(426, { upgrade: 'websocket', connection: 'upgrade, close' }).end(),
  );
  server.on('upgrade', (request, connection, head) =>
    upgrades.handleUpgrade(request, connection, head, (socket) => {
      const caller = headerOf(request, fromHeader);
      const pipe = socketPipe(socket, caller);
      try {
        onCaller(caller, pipe);
        // An empty packet tells the caller that the stream is accepted.
        pipe.send(new Uint8Array());
      } catch (error) {
        pipe.close(closedError(errorText(error)));
      }
    }),
  );
}

const headerOf = ({ headers }: IncomingMessage, name: string): string => String(headers[name] ?? '');

const isInUse = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'EADDRINUSE';

/** Skips the addresses that this machine lacks, unless it lacks all. */
async function listenOn(servers: Servers, wanted: number): Promise<number> {
  let port: number | undefined;
  let failure: unknown;
  for (const [host, server] of servers) {
    try {
      await once(server.listen({ host, port: port ?? wanted }), 'listening');
      ({ port } = server.address() as AddressInfo);
    } catch (error) {
      if (isInUse(error)) throw error;
      failure = error;
    }
  }
  if (port === undefined) throw failure;
  return port;
}

async function listenOnFirstFree(servers: Servers, { ports = [] }: ListenerOptions): Promise<number> {
  for (const port of ports.length > 0 ? ports : [0]) {
    try {
      return await listenOn(servers, port);
    } catch (error) {
      if (ports.length === 0 || !isInUse(error)) throw error;
      for (const server of servers.values()) if (server.listening) server.close();
    }
  }
  const message = `every port of --cluster.worker-ports=${ports[0]}-${ports.at(-1)} is in use`;
  throw new TransportError(transportErrorCodes.listen, message);
}

function dial(
  target: HostPort,
  watch: TlsFileWatch | undefined,
  { identity, tls }: ListenerOptions,
  { clock, clusterId }: ListenerDeps,
): Promise<Pipe> {
  const address = formatHostPort(target);
  const connection = (): Socket =>
    tls === undefined
      ? connect(target)
      : connectTls({
          ...target,
          ...watch?.pems,
          servername: serverNameOf(tls.serverName ?? target.host),
          checkServerIdentity: peerNameCheck(tls),
        });
  return new Promise((resolve, reject) => {
    // A URL cannot have the zone of an IPv6 address.
    const socket = new WebSocket(`ws://${address.replace(/%[^\]]*/, '')}`, {
      ...socketOptions,
      headers: identityHeaders(identity, clusterId()),
      createConnection: connection,
      // Masks protect caching proxies from scripts in browsers. A mask of zeros saves a pass over the bytes at each end.
      generateMask: () => undefined,
    });
    const pipe = socketPipe(socket, address);
    const fail = (reason: string): void => pipe.lost(closedError(`stream with ${address}: ${reason}`));
    const timer = clock.after(connectMsMin, () => fail('connection timed out'));
    socket.on('unexpected-response', (_, response) =>
      fail(headerOf(response, refusalHeader) || `HTTP status ${response.statusCode}`),
    );
    pipe.listen(
      () => {
        timer.cancel();
        resolve(pipe);
      },
      (error) => {
        timer.cancel();
        reject(error);
      },
    );
  });
}

function socketPipe(socket: WebSocket, peer: string): TransportPipe {
  const pipe = new TransportPipe({
    send: (packet) => socket.send(packet),
    close: ({ message }) => {
      const { read } = new TextEncoder().encodeInto(message, new Uint8Array(reasonBytesMax));
      socket.close(goingAway, message.slice(0, read));
    },
  });
  const lose = (reason: string): void => pipe.lost(closedError(`stream with ${peer}: ${reason}`));
  socket.on('message', (packet: Buffer) => pipe.received(packet));
  socket.on('error', (error) => lose(errorText(error)));
  socket.on('close', (_, reason) => lose(reason.toString() || 'the peer closed the connection'));
  return pipe;
}
