import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { create } from '@bufbuild/protobuf';
import { credentials as grpcCredentials, Server, ServerCredentials } from '@grpc/grpc-js';
import { NodeService } from '../../../../proto/gen/torchring/v1/node_pb.ts';
import { ProposeRequestSchema, ProposeResponseSchema } from '../../../../proto/gen/torchring/v1/raft_pb.ts';
import { CodedError, silentLogger, systemClock } from '../../base/index.ts';
import { isConnectionRefused, TransportError, transportErrorCodes } from '../errors.ts';
import { ClientPool } from './client.ts';
import { type CallContext, grpcServiceDefinition, type NodeHandlers } from './grpc_service.ts';
import { NodeServer } from './node_server.ts';
import { loadCredentials } from './tls.ts';

const identity = { clusterName: 'c', secret: '', nodeId: 'a', protocolMin: 1, protocolMax: 2 };
const deps = { clock: systemClock, log: silentLogger };
const [failing, hanging] = [1, 2];

/** Responds with the size of the command, unless that is `failing` or `hanging`. */
class Peer extends NodeServer {
  readonly callers: CallContext[];
  /** Plain calls and streams so far. */
  grpcCalls = 0;

  constructor(credentials: Awaited<ReturnType<typeof loadCredentials>>) {
    const callers: CallContext[] = [];
    const propose: NodeHandlers['propose'] = async ({ command: { length } }, caller) => {
      callers.push(caller);
      if (length === failing) throw new CodedError('no_room', 'the log is full');
      if (length === hanging) await new Promise(() => undefined);
      return create(ProposeResponseSchema, { index: BigInt(length) });
    };
    super({ identity, credentials, handlers: new Proxy({} as NodeHandlers, { get: () => propose }) }, deps);
    this.callers = callers;
  }

  protected override admit(...args: Parameters<NodeServer['admit']>): CallContext | undefined {
    this.grpcCalls++;
    return super.admit(...args);
  }
}

async function connect(context: TestContext) {
  const credentials = await loadCredentials(undefined, deps);
  const peer = new Peer(credentials);
  const address = `127.0.0.1:${await peer.start('127.0.0.1:0')}`;
  const options = { identity, credentials: credentials.client, serverName: undefined, clusterId: () => 'id' };
  const pool = new ClientPool(options, deps);
  context.after(() => {
    pool.close();
    peer.stop();
  });
  const call = async (bytes: number, deadlineMs = 60_000, signal = new AbortController().signal) => {
    const request = create(ProposeRequestSchema, { command: new Uint8Array(bytes) });
    return Number((await pool.call(address, 'propose', request, { deadlineMs, signal })).index);
  };
  for (let before = -1; before !== peer.grpcCalls; await sleep(10)) {
    before = peer.grpcCalls;
    await call(0);
    assert.ok(peer.grpcCalls < 500, 'the stream opens');
  }
  return { peer, pool, address, call };
}

test('later calls of any size share one gRPC call, and name their caller', async (context) => {
  const { peer, call } = await connect(context);
  const before = peer.grpcCalls;
  const sizes = [0, 100, 5 << 20, 3];
  assert.deepEqual(await Promise.all(sizes.map((bytes) => call(bytes))), sizes);
  assert.equal(peer.grpcCalls, before);
  assert.deepEqual([peer.callers.at(-1)?.from, peer.callers.at(-1)?.clusterId], ['a', 'id']);
});

test('a call on the stream fails as a plain one does', async (context) => {
  const { pool, address, call } = await connect(context);
  const failsWith = (code: string) => (error: unknown) =>
    error instanceof TransportError && error.code === code;
  await assert.rejects(call(failing), { code: 'no_room', message: `call to ${address}: the log is full` });
  await assert.rejects(call(hanging, 50), failsWith(transportErrorCodes.deadline));
  await assert.rejects(
    call(hanging, 60_000, AbortSignal.timeout(20)),
    failsWith(transportErrorCodes.cancelled),
  );
  const waiting = call(hanging);
  pool.abandon(address);
  await assert.rejects(waiting, failsWith(transportErrorCodes.cancelled));
  assert.equal(await call(7), 7);
});

test('when the peer stops, waiting calls fail and later ones find its address refusing', async (context) => {
  const { peer, pool, call } = await connect(context);
  const disconnected = new Promise((resolve) => pool.onDisconnect(resolve));
  const waiting = assert.rejects(call(hanging), TransportError);
  peer.stop();
  await Promise.all([waiting, disconnected]);
  await assert.rejects(call(0), isConnectionRefused);
});

test('every call succeeds with a peer that refuses the stream', async (context) => {
  const server = new Server();
  const propose = (_: unknown, respond: (error: null, response: object) => void): void =>
    respond(null, create(ProposeResponseSchema, { index: 7n }));
  server.addService(grpcServiceDefinition(NodeService), { propose });
  const port = await new Promise((resolve) =>
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (_, bound) => resolve(bound)),
  );
  const credentials = grpcCredentials.createInsecure();
  const pool = new ClientPool({ identity, credentials, serverName: undefined, clusterId: () => 'id' }, deps);
  context.after(() => {
    pool.close();
    server.forceShutdown();
  });
  const request = create(ProposeRequestSchema);
  for (let i = 0; i < 30; i++)
    assert.equal(
      (await pool.call(`127.0.0.1:${port}`, 'propose', request, { deadlineMs: 60_000 })).index,
      7n,
    );
});
