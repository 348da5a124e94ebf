import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import { ProposeRequestSchema } from '../../../proto/gen/torchring/v1/raft_pb.ts';
import { CodedError, Problems, Registry, silentLogger, systemClock } from '../../lib/base/index.ts';
import { ChannelServer, type NodeHandlers, type Pipe, transportErrorCodes } from '../../lib/rpc/index.ts';
import type { GossipPacket, MemberMeta } from '../gossip/types.ts';
import type { ClusterOptions } from '../options.ts';
import { openGrpcTransport, type Transport } from '../wire/transport.ts';
import { PeerAdmission } from './peer_admission.ts';

function admitted(): never {
  throw new CodedError('admitted', 'the request reached its handler');
}

async function open(
  context: TestContext,
  nodeId: string,
  clusterId: () => string,
  secret = '',
): Promise<Transport> {
  const deps = { clock: systemClock, log: silentLogger, problems: Problems.of(new Registry()) };
  const admission = new PeerAdmission({
    ...deps,
    clusterId,
    clusterVersion: () => 2,
    member: () => undefined,
  });
  const channel = (pipe: Pipe): ChannelServer => new ChannelServer(pipe, admitted, systemClock);
  const handlers = new Proxy({} as NodeHandlers, {
    get: (_, name) => (name === 'channel' ? channel : admitted),
  });
  const options = { nodeId, clusterName: 'c', secret } as ClusterOptions;
  const advertised = (port: number): string => `127.0.0.1:${port}`;
  const transport = await openGrpcTransport(options, handlers, deps, admission, { advertised });
  context.after(() => {
    transport.pool.close();
    transport.server.stop();
  });
  return transport;
}

/** The distinct outcomes of the calls that read or change data. */
async function outcomes({ pool }: Transport, port: number): Promise<unknown[]> {
  const [address, options] = [`127.0.0.1:${port}`, { deadlineMs: 30_000 }];
  const request = { shards: [0], payload: new Uint8Array(), ...options };
  const calls = [
    pool.call(address, 'propose', create(ProposeRequestSchema), options),
    pool.controlChannel(address).request({ kind: 'select', ...request }),
  ];
  return [...new Set(await Promise.all(calls.map((call) => call.catch(({ code }: CodedError) => code))))];
}

test('data calls need the cluster ID', async (context) => {
  const { refused, notServed } = transportErrorCodes;
  const port = await (await open(context, 'host', () => 'ours')).server.start('127.0.0.1:0');
  const cases = [
    ['upgraded', 'ours', 'admitted'],
    ['upgraded', 'theirs', refused],
    ['upgraded', '', notServed],
  ] as const;
  for (const [nodeId, clusterId, outcome] of cases)
    assert.deepEqual(await outcomes(await open(context, nodeId, () => clusterId), port), [outcome], nodeId);
  assert.deepEqual(await outcomes(await open(context, 'upgraded', () => 'ours', 'other secret'), port), [
    refused,
  ]);
});

test('streams that were opened before a node had its cluster ID are checked again', async (context) => {
  const ids = { host: '', caller: '' };
  const port = await (await open(context, 'host', () => ids.host)).server.start(':0');
  const caller = await open(context, 'joining', () => ids.caller);
  assert.deepEqual(await outcomes(caller, port), ['admitted']);
  ids.host = 'ours';
  assert.deepEqual(await outcomes(caller, port), [transportErrorCodes.notServed]);
  ids.caller = 'ours';
  assert.deepEqual(await outcomes(caller, port), ['admitted']);
});

test('a node before the previous release is refused, and one of that release once the cluster version has been raised', async () => {
  let clusterVersion = 1;
  const problems = Problems.of(new Registry());
  const admission = new PeerAdmission({
    clock: systemClock,
    log: silentLogger,
    problems,
    clusterId: () => 'ours',
    clusterVersion: () => clusterVersion,
    member: () => undefined,
  });
  const handlers = admission.guard(new Proxy({} as NodeHandlers, { get: () => admitted }));
  const caller = { from: 'b', clusterId: 'ours', signal: new AbortController().signal };
  const propose = () => handlers.propose(create(ProposeRequestSchema), caller);
  const claims = (from: string, ...releases: Partial<MemberMeta>[]): number | undefined => {
    const updates = releases.map((meta) => ({
      state: 'alive',
      meta: { id: 'b', groupId: 'ours', startedAtMs: 1, ...meta },
    }));
    return admission.filterGossip({ from, updates } as unknown as GossipPacket)?.updates.length;
  };
  const [first, second, third] = [{ protocolMax: 8 }, { protocolMax: 9 }, { protocolMax: 10 }];
  assert.deepEqual([claims('relay', first), claims('b', first), claims('b')], [0, undefined, undefined]);
  await assert.rejects(propose(), /b runs an older release.* to 0.10.0 first, or stop all nodes/);
  assert.equal(claims('b', second), 1);
  await assert.rejects(propose(), { code: 'admitted' });
  clusterVersion = 10;
  assert.equal(claims('b', second), undefined);
  await assert.rejects(propose(), /b runs an older release than this cluster/);
  assert.equal(claims('b', third), 1);
  await assert.rejects(propose(), { code: 'admitted' });
});
