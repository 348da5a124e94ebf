/**
 * A worker's own listener, and its connections to those of other nodes. Each is a WebSocket with one packet of the channel
 * in each message. It has no keepalive: the channel pings only while requests are pending.
 */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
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

/** The reason of a close frame is cut at this length, which may be within a character. */
const reasonBytesMax = 123;
const goingAway = 1001;
const socketOptions = { maxPayload: messageBytesMax, perMessageDeflate: false, skipUTF8Validation: true };

export async function listen(options: ListenerOptions, deps: ListenerDeps): Promise<WorkerListener> {
  const watch = options.tls && (await TlsFileWatch.open(options.tls, deps));
  const server = watch === undefined ? createServer() : tlsServer(watch);
  const connections = new Set<Socket>();
  server.on('connection', (connection) => {
    connections.add(connection);
    connection.on('close', () => connections.delete(connection));
  });
  acceptStreams(server, new Gate(options.identity, deps), deps);
  const close = (): void => {
    watch?.stop();
    server.close();
    for (const connection of connections) connection.destroy();
  };
  try {
    const port = await listenOnFirstFree(server, options);
    server.on('error', (error) =>
      deps.log.warn({ err: errorText(error) }, 'Failed to accept a worker stream'),
    );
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
  const upgrades = new WebSocketServer({ ...socketOptions, noServer: true, clientTracking: false });
  gate.logTlsFailures(server);
  server.on('request', (_, response) =>
    response.writeHead(426, { upgrade: 'websocket', connection: 'close' }).end(),
  );
  server.on('upgrade', (request: IncomingMessage, connection: Socket, head: Buffer) => {
    const headerOf = (name: string): string => String(request.headers[name] ?? '');
    const refusal =
      gate.refusalOf(`${connection.remoteAddress}:${connection.remotePort}`, headerOf) ??
      clusterIdMismatch(clusterId(), headerOf(clusterIdHeader));
    upgrades.handleUpgrade(request, connection, head, (socket) => {
      const pipe = socketPipe(socket, headerOf(fromHeader));
      try {
        if (refusal !== undefined) throw closedError(refusal);
        onCaller(headerOf(fromHeader), pipe);
        // An empty packet tells the caller that the stream is accepted.
        pipe.send(new Uint8Array());
      } catch (error) {
        pipe.close(closedError(errorText(error)));
      }
    });
  });
}

async function listenOnFirstFree(server: Server, { host, ports = [] }: ListenerOptions): Promise<number> {
  for (const port of ports.length > 0 ? ports : [0]) {
    try {
      await once(server.listen({ host: host || undefined, port }), 'listening');
      return (server.address() as AddressInfo).port;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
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
    const timer = clock.after(connectMsMin, () =>
      pipe.lost(closedError(`stream with ${address}: connection timed out`)),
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
      socket.close(goingAway, Buffer.from(message).subarray(0, reasonBytesMax));
      // The peer may never confirm it.
      socket.terminate();
    },
  });
  const lose = (reason: string): void => pipe.lost(closedError(`stream with ${peer}: ${reason}`));
  socket.on('message', (packet: Buffer) => pipe.received(packet));
  socket.on('error', (error) => lose(errorText(error)));
  socket.on('close', (_, reason) => lose(reason.toString() || 'the peer closed the connection'));
  return pipe;
}
