/**
 * A worker's own listener, and its connections to those of other nodes. Each begins as an HTTP request, which is upgraded to
 * the channel. It has no keepalive: the channel pings only while requests are pending.
 */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import type { IncomingMessage, Server } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { errorText, serverNameOf } from '../base/index.ts';
import { formatHostPort, type HostPort } from './address.ts';
import { closedError, type Pipe } from './channel/pipe.ts';
import { socketPipe } from './channel/socket_pipe.ts';
import { TransportError, transportErrorCodes } from './errors.ts';
import { Gate } from './gate.ts';
import { clusterIdHeader, clusterIdMismatch, fromHeader, identityHeaders } from './identity.ts';
import { connectMsMin } from './limits.ts';
import type { ListenerDeps, ListenerOptions, WorkerListener } from './listener_types.ts';
import { TlsFileWatch } from './tls_files.ts';
import { peerNameCheck } from './tls_names.ts';

const { createServer, request: httpRequest } = process.getBuiltinModule('node:http');
const { createServer: createTlsServer } = process.getBuiltinModule('node:https');

const protocol = 'torchring-channel';
const upgraded = `HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: ${protocol}\r\n\r\n`;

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
  gate.logTlsFailures(server);
  server.on('request', (_, response) =>
    response.writeHead(426, { upgrade: protocol, connection: 'upgrade, close' }).end(),
  );
  server.on('upgrade', (request, connection) => {
    const { remoteAddress = '', remotePort = 0 } = request.socket;
    const caller = headerOf(request, fromHeader);
    if (headerOf(request, 'upgrade') !== protocol) return void connection.destroy();
    const pipe = socketPipe(connection, caller);
    // A refusal must leave in the same write, because the connection does not wait for a second one.
    connection.cork();
    connection.write(upgraded);
    try {
      const refusal =
        gate.refusalOf(`${remoteAddress}:${remotePort}`, (name) => headerOf(request, name)) ??
        clusterIdMismatch(clusterId(), headerOf(request, clusterIdHeader));
      if (refusal !== undefined) throw closedError(refusal);
      onCaller(caller, pipe);
      // An empty packet tells the caller that the stream is accepted.
      pipe.send(new Uint8Array());
    } catch (error) {
      pipe.close(closedError(errorText(error)));
    }
    connection.uncork();
  });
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

async function dial(
  target: HostPort,
  watch: TlsFileWatch | undefined,
  { identity, tls }: ListenerOptions,
  { clock, clusterId }: ListenerDeps,
): Promise<Pipe> {
  const address = formatHostPort(target);
  const open = (): Socket =>
    tls === undefined
      ? connect(target)
      : connectTls({
          ...target,
          ...watch?.pems,
          servername: serverNameOf(tls.serverName ?? target.host),
          checkServerIdentity: peerNameCheck(tls),
        });
  let connection: Socket | undefined;
  const createConnection = (): Socket => {
    connection = open().setNoDelay();
    return connection;
  };
  const { promise, resolve, reject } = Promise.withResolvers<Pipe>();
  const fail = (reason: string): void => {
    reject(closedError(`stream with ${address}: ${reason}`));
    connection?.destroy();
  };
  const headers = {
    ...identityHeaders(identity, clusterId()),
    host: address,
    connection: 'upgrade',
    upgrade: protocol,
  };
  httpRequest({ headers, createConnection })
    .on('error', (error) => fail(errorText(error)))
    .on('response', ({ statusCode }) => fail(`HTTP status ${statusCode}`))
    .on('upgrade', (_, socket, head) => {
      socket.unshift(head);
      const pipe = socketPipe(socket, address);
      pipe.listen(() => resolve(pipe), reject);
    })
    .end();
  const timer = clock.after(connectMsMin, () => fail('connection timed out'));
  return promise.finally(() => timer.cancel());
}
