import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { GossipPacketSchema, GossipResponseSchema } from '../../../../proto/gen/torchring/v1/gossip_pb.ts';
import { ProposeRequestSchema } from '../../../../proto/gen/torchring/v1/raft_pb.ts';
import { silentLogger, systemClock } from '../../base/index.ts';
import { Challenges, challengeRequest, challengeValidMs, proofFor, proofHeader } from '../challenge.ts';
import { ChannelServer } from '../channel/server.ts';
import { fixedProofHeader, type OlderMembers } from '../compat/fixed_proof.ts';
import type { ClusterIdentity } from '../identity.ts';
import { ClientPool } from './client.ts';
import type { NodeHandlers } from './grpc_service.ts';
import { NodeServer } from './node_server.ts';
import { loadCredentials } from './tls.ts';

const identity: ClusterIdentity = {
  clusterName: 'c',
  secret: 'sesame',
  nodeId: 'a',
  protocolMin: 1,
  protocolMax: 1,
};
const deps = { clock: systemClock, log: silentLogger };
const options = { deadlineMs: 60_000 };

class Older implements OlderMembers {
  isFinal = false;
  isExpected = false;
  arePossible = (): boolean => !this.isFinal;
  areExpected = (): boolean => this.isExpected && !this.isFinal;
  expect = (): void => {
    this.isExpected = true;
  };
  areRuledOut = (): boolean => this.isFinal;
  ruleOut = (): void => {
    this.isFinal = true;
  };
}

async function startNode(context: TestContext, secrets: Partial<ClusterIdentity> = {}) {
  const credentials = await loadCredentials(undefined, deps);
  const own = { identity: { ...identity, ...secrets }, olderMembers: new Older() };
  const node = { address: '', served: 0, older: own.olderMembers };
  const gossip = async () => {
    node.served++;
    return create(GossipResponseSchema);
  };
  const channel: NodeHandlers['channel'] = (pipe) => new ChannelServer(pipe, async () => [], systemClock);
  const handlers = new Proxy({} as NodeHandlers, {
    get: (_, name) => (name === 'channel' ? channel : gossip),
  });
  const server = new NodeServer({ ...own, credentials, handlers, advertised: () => node.address }, deps);
  node.address = `127.0.0.1:${await server.start('127.0.0.1:0')}`;
  const pool = new ClientPool({ ...own, credentials: credentials.client, serverName: undefined }, deps);
  context.after(() => {
    pool.close();
    server.stop();
  });
  return Object.assign(node, {
    pool,
    gossip: (address: string) => pool.call(address, 'gossip', create(GossipPacketSchema), options),
  });
}

const isChallenge = (headers: IncomingHttpHeaders): boolean =>
  String(headers[':path']).endsWith('/Challenge');

/** Records the calls, and passes them on to `target`. Like release 0.10.0, it may know no challenge. */
async function startProxy(context: TestContext, target: string, knowsChallenges = true) {
  const upstream = connect(`http://${target}`).on('error', () => undefined);
  const calls: IncomingHttpHeaders[] = [];
  const server = createServer().on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => {
    stream.on('error', () => undefined);
    if (!isChallenge(headers)) calls.push(headers);
    else if (!knowsChallenges)
      return stream.respond({ 'grpc-status': status.UNIMPLEMENTED }, { endStream: true });
    const relayed = upstream.request(headers).on('error', () => undefined);
    const trailers = new Promise<IncomingHttpHeaders>((resolve) => relayed.on('trailers', resolve));
    relayed.on('response', (response) => {
      if (stream.destroyed) return;
      const endStream = 'grpc-status' in response;
      stream.respond(response, { endStream, waitForTrailers: !endStream });
      if (!endStream)
        relayed.pipe(stream).on('wantTrailers', async () => stream.sendTrailers(await trailers));
    });
    stream.pipe(relayed);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => {
    upstream.destroy();
    server.close();
  });
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, calls };
}

/** Sends an empty message with recorded headers, and resolves with the reason of the refusal. */
async function repeat(address: string, headers: IncomingHttpHeaders | undefined): Promise<string> {
  const session = connect(`http://${address}`);
  const [response] = await once(session.request(headers).end(Buffer.alloc(5)), 'response');
  session.destroy();
  return decodeURIComponent(response['grpc-message'] ?? 'admitted');
}

test('a proof that was seen on its way admits no second call, here or at another node', async (context) => {
  const [a, b] = [await startNode(context), await startNode(context)];
  const proxy = await startProxy(context, b.address);
  b.address = proxy.address;
  await a.gossip(b.address);
  const [seen] = proxy.calls;
  assert.deepEqual([typeof seen?.[proofHeader], seen?.[fixedProofHeader]], ['string', undefined]);
  for (const { address } of [a, b]) assert.match(await repeat(address, seen), /already used/);
  assert.deepEqual([a.served, b.served], [0, 1]);
});

test('an address that relays the challenge gets no proof: gossip goes to the advertised one', async (context) => {
  const [a, b] = [await startNode(context), await startNode(context)];
  const relay = await startProxy(context, b.address);
  await a.gossip(relay.address);
  assert.equal(b.served, 1);
  const advertises = new RegExp(`advertises ${RegExp.escape(b.address)}$`);
  await assert.rejects(
    a.pool.call(relay.address, 'propose', create(ProposeRequestSchema), options),
    advertises,
  );
  const request = { kind: '', shards: [], payload: new Uint8Array(), ...options };
  await assert.rejects(a.pool.controlChannel(relay.address).request(request), advertises);
  assert.deepEqual(relay.calls, []);
});

test('a response counts only for its nonce and unchanged, and its challenge expires', () => {
  let nowMs = 0;
  const challenges = new Challenges(identity, { monotonicMs: () => nowMs });
  const request = challengeRequest(identity);
  const own = { address: 'b:1', hasOlderMembers: false, isUpgradeFinal: false };
  const response = challenges.issue(request, own);
  assert.ok(response !== undefined);
  assert.equal(proofFor(identity, challengeRequest(identity), response), undefined);
  for (const change of [
    { address: 'm:1' },
    { hasOlderMembers: true },
    { isUpgradeFinal: true },
    { challenge: 'x' },
    { mac: '' },
  ])
    assert.equal(proofFor(identity, request, { ...response, ...change }), undefined);
  assert.equal(challenges.issue(challengeRequest({ ...identity, secret: 'guess' }), own), undefined);
  assert.match(challenges.redeem(`${response.challenge} ${response.mac}`) ?? '', /secret differs/);
  nowMs = challengeValidMs + 1;
  assert.match(challenges.redeem(proofFor(identity, request, response) ?? '') ?? '', /expired/);
});

test('nodes admit each other in both directions if they have a secret in common', async (context) => {
  for (const old of ['old', '']) {
    const before = await startNode(context, { secret: old });
    const changing = await startNode(context, { secret: 'new', previousSecret: old });
    const after = await startNode(context, { secret: 'new' });
    for (const other of [before, after]) {
      await changing.gossip(other.address);
      await other.gossip(changing.address);
    }
    await assert.rejects(before.gossip(after.address), /secret differs/);
    await assert.rejects(after.gossip(before.address), /secret differs/);
  }
});

test("0.10.0's proof is sent only with a reason, and is of no use once the upgrade is final", async (context) => {
  const [fresh, member, callee] = [
    await startNode(context),
    await startNode(context),
    await startNode(context),
  ];
  const older = await startProxy(context, callee.address, false);
  await assert.rejects(fresh.gossip(older.address), /runs release 0\.10\.0.*--cluster\.hold-version/);
  await fresh.gossip(member.address);
  await assert.rejects(fresh.gossip(older.address), /runs release 0\.10\.0/);
  assert.equal(older.calls.length, 0);

  member.older.expect();
  await fresh.gossip(member.address);
  await fresh.gossip(older.address);
  assert.equal(callee.older.areExpected(), true, 'a call with that proof is a reason too');
  const channel = fresh.pool.controlChannel(older.address);
  const request = { kind: '', shards: [], payload: new Uint8Array(), ...options };
  await channel.request(request);
  assert.equal(await repeat(member.address, older.calls[0]), 'admitted');

  for (const node of [member, callee]) node.older.isFinal = true;
  assert.match(await repeat(member.address, older.calls[0]), /older release than the cluster/);
  await assert.rejects(channel.request(request), /older release than the cluster/);
  const sent = older.calls.length;
  await assert.rejects(member.gossip(older.address), /admits no such release/);
  assert.equal(older.calls.length, sent);

  const empty = await startNode(context);
  await empty.gossip(member.address);
  assert.match(await repeat(empty.address, older.calls[0]), /older release than the cluster/);
});
