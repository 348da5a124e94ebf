import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttp2Server, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import { createServer, type Socket } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { create } from '@bufbuild/protobuf';
import { credentials, status } from '@grpc/grpc-js';
import { ProposeRequestSchema } from '../../../../proto/gen/torchring/v1/raft_pb.ts';
import { createLogger, systemClock } from '../../base/index.ts';
import { freePorts } from '../../base/testing/ports.ts';
import { isConnectionRefused, seemsStopped, TransportError, transportErrorCodes } from '../errors.ts';
import { ClientPool } from './client.ts';

const identity = { clusterName: 'test', secret: '', nodeId: 'a', protocolMin: 1, protocolMax: 1 };

/** Accepts connections and never responds, like a machine that lost power: no call is refused. */
async function silentPeer(context: TestContext): Promise<{ address: string; connections: () => number }> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => sockets.push(socket.resume())).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const bound = server.address();
  context.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return {
    address: `127.0.0.1:${typeof bound === 'object' && bound !== null ? bound.port : 0}`,
    connections: () => sockets.length,
  };
}

function newPool(context: TestContext, clock = systemClock): ClientPool {
  const pool = new ClientPool(
    { identity, credentials: credentials.createInsecure(), serverName: undefined },
    { clock, log: createLogger({ level: 'error', format: 'logfmt' }) },
  );
  context.after(() => pool.close());
  return pool;
}

test('the next call does not wait for a connection that has been pending for seconds', {
  timeout: 60_000,
}, async (context) => {
  const peer = await silentPeer(context);
  let nowMs = 0;
  const pool = newPool(context, { ...systemClock, monotonicMs: () => nowMs });
  for (const connections of [1, 1, 2]) {
    const call = pool.call(peer.address, 'propose', create(ProposeRequestSchema), { deadlineMs: 300 });
    nowMs += 2_000;
    await assert.rejects(call, TransportError);
    // The deadline may pass before the peer has accepted the connection.
    while (peer.connections() < connections) await sleep(5, undefined, { signal: context.signal });
    assert.equal(peer.connections(), connections);
  }
});

test('calls to a node that fell silent end when it is found dead, long before their deadlines', async (context) => {
  const peer = await silentPeer(context);
  const { address } = peer;
  const pool = newPool(context);
  const options = { deadlineMs: 60_000 };
  const isCancelled = (error: unknown): boolean =>
    error instanceof TransportError && error.code === transportErrorCodes.cancelled;
  const request = { kind: 'ping', shards: [], payload: new Uint8Array(), ...options };
  const calls = [
    pool.call(address, 'propose', create(ProposeRequestSchema), options),
    pool.controlChannel(address).request(request),
  ].map((call) => assert.rejects(call, isCancelled));
  while (peer.connections() === 0) await new Promise((resolve) => setImmediate(resolve));

  pool.abandon(address);
  await Promise.all(calls);
});

test('a connection that the peer closes is reported, and new ones are refused until the backoff is reset', async (context) => {
  const sessions: Http2Session[] = [];
  const server = createHttp2Server()
    .on('session', (session) => sessions.push(session))
    .on('stream', (stream: ServerHttp2Stream) =>
      stream.respond({ 'grpc-status': String(status.UNIMPLEMENTED) }, { endStream: true }),
    );
  const stop = (): void => {
    server.close();
    for (const session of sessions) session.destroy();
  };
  context.after(stop);
  const [port] = await freePorts(1);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${port}`;
  const pool = newPool(context);
  const call = () => pool.call(address, 'propose', create(ProposeRequestSchema), { deadlineMs: 60_000 });
  const disconnected = new Promise((resolve) => pool.onDisconnect(resolve));
  await assert.rejects(call(), { code: transportErrorCodes.notServed });
  stop();
  assert.equal(await disconnected, address);
  await assert.rejects(call(), isConnectionRefused);
  await once(server.listen(port, '127.0.0.1'), 'listening');
  pool.resetBackoff(address);
  await assert.rejects(call(), { code: transportErrorCodes.notServed });
});

test('a node seems stopped if its proxy fails to connect, but not if the proxy times out', async (context) => {
  const statuses = [502, 504];
  const proxy = createHttp2Server((_, response) => {
    response.writeHead(statuses.shift() ?? 500, { 'content-type': 'text/html' }).end('<html></html>');
  });
  const [port] = await freePorts(1);
  await once(proxy.listen(port, '127.0.0.1'), 'listening');
  context.after(() => proxy.close());
  const pool = newPool(context);
  const verdicts = () =>
    pool
      .call(`127.0.0.1:${port}`, 'propose', create(ProposeRequestSchema), { deadlineMs: 60_000 })
      .catch((error: TransportError) => [error.code, seemsStopped(error), isConnectionRefused(error)]);
  assert.deepEqual(await verdicts(), [transportErrorCodes.unavailable, true, false]);
  assert.deepEqual(await verdicts(), [transportErrorCodes.unavailable, false, false]);
});
