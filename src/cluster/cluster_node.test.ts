import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { create } from '@bufbuild/protobuf';
import { ChannelCredentials } from '@grpc/grpc-js';
import { Registry } from '@prometheus-io/client';
import { GossipPacketSchema } from '../../proto/gen/torchring/v1/gossip_pb.ts';
import { ProposeRequestSchema } from '../../proto/gen/torchring/v1/raft_pb.ts';
import { CodedError, type Logger, seededRandom, silentLogger, systemClock } from '../lib/base/index.ts';
import { reportFigure } from '../lib/base/testing/measure.ts';
import { freePorts } from '../lib/base/testing/ports.ts';
import {
  ChannelServer,
  ClientPool,
  requestKinds,
  type Serve,
  TransportError,
  transportErrorCodes,
} from '../lib/rpc/index.ts';
import { type ClusterNode, startCluster } from './cluster_node.ts';
import { proposalErrorCodes } from './errors.ts';
import type { ClusterHooks } from './hooks.ts';
import type { ClusterOptions } from './options.ts';
import { tickMs } from './raft/options.ts';
import type { ShardEntry } from './ring/shard_table.ts';
import { protocolMax, protocolMin } from './wire/protocol.ts';

const folder = await mkdtemp(join(tmpdir(), 'torchring-cluster-'));
const running = new Set<ClusterNode>();
after(async () => {
  await Promise.all([...running].map((node) => node.stop()));
  await rm(folder, { recursive: true });
});

/** A logger that records its lines, for tests of operator-facing messages. */
function recordingLog(): { log: Logger; lines: string[]; said: (pattern: RegExp) => Promise<void> } {
  const lines: string[] = [];
  const waiting = new Map<RegExp, () => void>();
  const record = (fields: object, message?: string): void => {
    const line = `${message} ${JSON.stringify(fields)}`;
    lines.push(line);
    for (const [pattern, resolve] of waiting) if (pattern.test(line)) resolve();
  };
  const log = { debug: () => {}, info: record, warn: record, error: record } as unknown as Logger;
  const said = (pattern: RegExp): Promise<void> => new Promise((resolve) => waiting.set(pattern, resolve));
  return { log, lines, said };
}

let started = 0;
async function start(options: Partial<ClusterOptions>, log: Logger = silentLogger): Promise<ClusterNode> {
  const nodeId = options.nodeId ?? `n${started}`;
  const node = await startCluster(
    {
      nodeId,
      clusterName: 'test',
      secret: 'sesame',
      // Some nodes restart at their address, and any process may take an ephemeral port meanwhile.
      listenAddress: `127.0.0.1:${(await freePorts(1))[0]}`,
      httpAddress: '',
      alertmanagerAddress: '',
      zone: '',
      role: 'node',
      version: '1',
      configHash: '',
      join: [],
      expect: 1,
      shards: 32,
      // Twice the usual pace: the tests wait in real time.
      gossip: { probeIntervalMs: 500, probeTimeoutMs: 250 },
      dataPath: join(folder, nodeId),
      ...options,
    },
    { clock: systemClock, random: seededRandom(Date.now() + started++), log, registry: new Registry() },
  );
  running.add(node);
  return node;
}
async function stop(node: ClusterNode): Promise<void> {
  running.delete(node);
  await node.stop();
}

/**
 * Resolves once `holds` is true. It is checked again whenever a hook of the node is called. The deadline counts ticks,
 * as Raft does, because the nodes stand still whenever this process does.
 */
function when(node: ClusterNode, holds: () => boolean, withinMs = 15_000): Promise<void> {
  return new Promise((resolve, reject) => {
    let ticks = 0;
    const timer = setInterval(() => {
      if (++ticks * tickMs < withinMs) return;
      clearInterval(timer);
      reject(new Error(`not within ${withinMs} ms: ${holds}`));
    }, tickMs);
    const check = (): void => {
      if (!holds()) return;
      clearInterval(timer);
      queueMicrotask(() => unsubscribe());
      resolve();
    };
    const hooks: ClusterHooks = {
      onMembers: check,
      onTable: check,
      onLeader: check,
      onLeading: check,
      onFrozen: check,
      onEntries: check,
    };
    const unsubscribe = node.events.subscribe(hooks);
    check();
  });
}

const owners = (node: ClusterNode): string[] =>
  [...new Set(node.shards.table()?.shards.map(({ owner }) => owner))].sort();
const payload = (text: string): Uint8Array => new TextEncoder().encode(text);

test('a node without seeds bootstraps alone and has a shard table at once, also after a restart', async () => {
  const node = await start({ nodeId: 'solo' });
  await when(node, () => node.raft.isLeader() && node.shards.readyForService, 2_000);
  await node.raft.propose({
    kind: 'recordNotification',
    entry: { key: 'k', payload: payload('v'), expiresAtMs: 1 },
  });
  const before = { group: node.raft.group()?.groupId, term: node.raft.term() };
  await stop(node);
  const again = await start({ nodeId: 'solo' });
  await when(again, () => again.raft.isLeader() && again.shards.readyForService, 2_000);
  assert.equal(again.raft.group()?.groupId, before.group);
  assert.ok(again.raft.term() > before.term);
  assert.deepEqual(again.raft.keyed('notification').get('k')?.payload, payload('v'));
  assert.deepEqual(owners(again), ['solo']);
  await stop(again);
});

test('with two replicas, any node can remove a replica from the in-sync set and add it again', async () => {
  const a = await start({ nodeId: 'copy-a', expect: 2, copies: 2 });
  const b = await start({ nodeId: 'copy-b', expect: 2, copies: 2, join: [a.peers.advertiseAddress] });
  await Promise.all([a, b].map((node) => when(node, () => node.shards.readyForService)));
  const table = a.shards.table();
  const entry = table?.shards[3];
  assert.ok(table !== undefined && entry !== undefined);
  assert.equal(entry.inSync.length, 2);
  const follower = entry.inSync.find((id) => id !== entry.owner) ?? '';
  const syncSet = (node: ClusterNode): readonly string[] => node.shards.table()?.shards[3]?.inSync ?? [];
  await b.raft.propose({
    kind: 'changeInSync',
    nodeId: follower,
    isInSync: false,
    shards: [3],
    epochs: [entry.epoch],
    version: table.version,
  });
  assert.deepEqual(syncSet(b), [entry.owner]);
  await a.raft.propose({
    kind: 'changeInSync',
    nodeId: follower,
    isInSync: true,
    shards: [3],
    epochs: [entry.epoch],
    version: table.version,
  });
  assert.deepEqual(syncSet(a), [entry.owner], 'it left since');
  await a.raft.propose({
    kind: 'changeInSync',
    nodeId: follower,
    isInSync: true,
    shards: [3],
    epochs: [entry.epoch],
    version: a.shards.table()?.version ?? 0,
  });
  assert.deepEqual(syncSet(a), [entry.owner, follower]);
  await Promise.all([stop(a), stop(b)]);
});

test("three nodes form one Raft group; a dead node's shards move in time, and it rejoins", async () => {
  const a = await start({ nodeId: 'a', expect: 3 });
  const seed = { expect: 3, join: [a.peers.advertiseAddress] };
  const b = await start({ nodeId: 'b', ...seed });
  const c = await start({ nodeId: 'c', ...seed });
  const nodes = [a, b, c];
  await Promise.all(
    nodes.map((node) => when(node, () => owners(node).length === 3 && node.raft.leader() !== undefined)),
  );
  assert.equal(new Set(nodes.map((node) => node.raft.group()?.groupId)).size, 1);
  assert.deepEqual(a.raft.group()?.voters, ['a', 'b', 'c']);
  assert.equal(nodes.filter((node) => node.raft.isLeader()).length, 1);
  assert.deepEqual(b.shards.table(), a.shards.table());

  // A proposal from each node is applied there when it resolves.
  for (const node of nodes) {
    const entry = { key: node.nodeId, payload: payload(node.nodeId), expiresAtMs: Date.now() + 60_000 };
    await node.raft.propose({ kind: 'recordNotification', entry });
    assert.deepEqual(node.raft.keyed('notification').get(node.nodeId)?.payload, payload(node.nodeId));
  }

  const leader = nodes.find((node) => node.raft.isLeader()) ?? a;
  const rest = nodes.filter((node) => node !== leader);
  const { dataPath, address } = {
    dataPath: join(folder, leader.nodeId),
    address: leader.peers.advertiseAddress,
  };
  const killedMs = performance.now();
  await stop(leader);
  const others = rest.map(({ nodeId }) => nodeId);
  await Promise.all(
    rest.map((node) =>
      when(node, () => owners(node).join() === others.join() && node.raft.leader() !== undefined, 60_000),
    ),
  );
  const tookMs = performance.now() - killedMs;
  reportFigure('new shard table after a leader dies', tookMs);
  const survivor = rest[0] ?? a;
  assert.ok(
    survivor.shards.table()?.shards.some(({ holders }) => holders.includes(leader.nodeId)),
    'who died still holds data',
  );

  const back = await start({
    nodeId: leader.nodeId,
    listenAddress: address,
    dataPath,
    expect: 3,
    join: [survivor.peers.advertiseAddress],
  });
  await when(back, () => owners(back).length === 3 && back.raft.leader() !== undefined);
  assert.deepEqual(back.raft.keyed('notification').get('b')?.payload, payload('b'));
  await Promise.all([back, ...rest].map(stop));
});

test('nodes call each other, also with a large request', async () => {
  // The large request delays the probes in this one thread, and calls to a member that is declared dead are cancelled.
  const gossip = { suspicionFactor: 600 };
  const a = await start({ nodeId: 'a', expect: 2, gossip, dataPath: join(folder, 'caller') });
  const seed = { expect: 2, join: [a.peers.advertiseAddress] };
  const b = await start({ nodeId: 'b', ...seed, gossip, dataPath: join(folder, 'called') });
  await Promise.all([a, b].map((node) => when(node, () => owners(node).length === 2)));
  const options = { deadlineMs: 60_000 };
  await assert.rejects(
    a.peers.client('b').request({ kind: 'echo', ...options }),
    (error) => error instanceof TransportError && error.code === transportErrorCodes.notServed,
  );
  const abort = new AbortController();
  const cancelled = Promise.withResolvers<Uint8Array[]>();
  const serve: Serve = async (request, { signal }) => {
    if (request.kind === 'moved') throw new CodedError('SHARD_MOVED', 'shard 7 moved to c');
    if (request.kind === 'echo') return [request.payload];
    signal.addEventListener('abort', () => cancelled.resolve([]));
    abort.abort();
    return cancelled.promise;
  };
  b.peers.handle({
    channel: (pipe) => new ChannelServer(pipe, serve, systemClock),
  });
  // Larger than any gRPC message.
  const large = new Uint8Array(70 << 20).fill(7);
  assert.deepEqual(await a.peers.client('b').request({ kind: 'echo', payload: large, ...options }), [large]);
  await assert.rejects(a.peers.client('b').request({ kind: 'moved', ...options }), { code: 'SHARD_MOVED' });
  await assert.rejects(a.peers.client('b').request({ kind: 'slow', ...options }, abort.signal));
  await cancelled.promise;
  const pool = new ClientPool(
    {
      identity: { clusterName: 'test', secret: 'sesame', nodeId: 'x', protocolMin, protocolMax },
      clusterId: () => a.raft.group()?.groupId ?? '',
      credentials: ChannelCredentials.createInsecure(),
      serverName: undefined,
    },
    { clock: systemClock, log: silentLogger },
  );
  const garbage = create(ProposeRequestSchema, { command: new Uint8Array([1, 99]) });
  for (const node of [a, b]) {
    await assert.rejects(
      pool.call(node.peers.advertiseAddress, 'propose', garbage, options),
      /kind 99 is not known/,
      'what not every node can read never enters the log',
    );
  }
  pool.close();
  await assert.rejects(
    a.peers.client('nobody').request({ kind: 'echo', ...options }),
    (error) => error instanceof TransportError && error.code === transportErrorCodes.unknownNode,
  );
  await Promise.all([a, b].map(stop));
});

test('a wrong secret or cluster name is refused, and both nodes log it once', async () => {
  const host = recordingLog();
  const a = await start({ nodeId: 'host' }, host.log);
  for (const wrong of [{ secret: 'open' }, { clusterName: 'other' }]) {
    const guest = recordingLog();
    const why = 'secret' in wrong ? /cluster secret differs/ : /caller belongs to cluster other/;
    const refused = guest.said(why);
    const dataPath = join(folder, `guest-${started}`);
    const b = await start(
      { nodeId: 'guest', join: [a.peers.advertiseAddress], ...wrong, dataPath },
      guest.log,
    );
    await refused;
    assert.equal(
      guest.lines.filter((line) => /a peer refused this node/.test(line) && why.test(line)).length,
      1,
    );
    assert.equal(host.lines.filter((line) => /refused a call/.test(line) && why.test(line)).length, 1);
    assert.equal(a.members.all().length, 1);
    assert.equal(b.raft.group(), undefined);
    await stop(b);
  }
  await stop(a);
});

test('a node with a certificate of another authority is refused, and the called node logs it', async () => {
  const file = (name: string): string => join(import.meta.dirname, '../server/web/testing/tls', name);
  const tls = (name: string): ClusterOptions['tls'] => ({
    caFile: file('ca.pem'),
    certFile: file(`${name}.pem`),
    keyFile: file(`${name}.key`),
    serverName: 'server.test',
  });
  const atHome = recordingLog();
  const home = await start({ nodeId: 'tls-home', tls: tls('server') }, atHome.log);
  const seeds = [home.peers.advertiseAddress];
  const friend = await start({ nodeId: 'tls-friend', join: seeds, tls: tls('server') });
  await when(friend, () => friend.shards.readyForService);
  const refused = atHome.said(/refused a call .*TLS/);
  const stranger = await start({ nodeId: 'tls-stranger', join: seeds, tls: tls('stranger') });
  await refused;
  assert.equal(stranger.members.all().length, 1);
  await Promise.all([stranger, friend, home].map(stop));
});

test('the survivor of two nodes reports that it has no quorum, and keeps the table', async () => {
  const { log, said } = recordingLog();
  const a = await start({ nodeId: 'left', expect: 2 }, log);
  const b = await start({ nodeId: 'right', expect: 2, join: [a.peers.advertiseAddress] });
  await Promise.all([a, b].map((node) => when(node, () => owners(node).length === 2)));
  assert.equal(a.raft.lacksQuorum, false);
  const warned = said(/No quorum: shard placement is frozen/);
  await stop(b);
  await when(a, () => a.raft.lacksQuorum);
  await warned;
  assert.equal(owners(a).length, 2);
  const back = await start({ nodeId: 'right', expect: 2, join: [a.peers.advertiseAddress] });
  await when(a, () => !a.raft.lacksQuorum);
  await Promise.all([a, back].map(stop));
});

test('a node with an incompatible protocol version is refused, and both nodes log it once', async () => {
  const host = recordingLog();
  const guest = recordingLog();
  const node = await start({ nodeId: 'today' }, host.log);
  const identity = {
    clusterName: 'test',
    secret: 'sesame',
    nodeId: 'tomorrow',
    protocolMin: protocolMax + 1,
    protocolMax: protocolMax + 2,
  };
  const credentials = ChannelCredentials.createInsecure();
  const pool = new ClientPool(
    { identity, credentials, serverName: undefined },
    { clock: systemClock, log: guest.log },
  );
  for (let call = 0; call < 3; call++) {
    await assert.rejects(
      pool.call(node.peers.advertiseAddress, 'gossip', create(GossipPacketSchema), { deadlineMs: 5_000 }),
      (error) => error instanceof TransportError && error.code === transportErrorCodes.refused,
    );
  }
  pool.close();
  const why = new RegExp(
    `no common protocol version: the caller speaks ${protocolMax + 1} to ${protocolMax + 2}, the called node \\d to ${protocolMax}`,
  );
  assert.equal(host.lines.filter((line) => /refused a call/.test(line) && why.test(line)).length, 1);
  assert.equal(
    guest.lines.filter((line) => /a peer refused this node/.test(line) && why.test(line)).length,
    1,
  );
  await stop(node);
});

test('a single node grows to three, transfers leadership, and rejoins after losing its disk', async () => {
  const a = await start({ nodeId: 'first' });
  await when(a, () => a.shards.readyForService);
  const seed = { join: [a.peers.advertiseAddress] };
  const [b, c] = [await start({ nodeId: 'second', ...seed }), await start({ nodeId: 'third', ...seed })];
  await Promise.all([a, b, c].map((node) => when(node, () => node.raft.group()?.voters.length === 3)));
  await assert.rejects(a.admin.transferLeadership('nobody'), { code: proposalErrorCodes.refused });
  await c.admin.transferLeadership('second');
  assert.equal(c.raft.leader(), 'second');
  await stop(a);
  const entry = { key: 'k', payload: payload('v'), expiresAtMs: Date.now() + 60_000 };
  await c.raft.propose({ kind: 'recordNotification', entry });

  const dataPath = join(folder, 'first-again');
  const wiped = await start({ nodeId: 'first', join: [b.peers.advertiseAddress], dataPath });
  await when(wiped, () => wiped.raft.keyed('notification').get('k') !== undefined);
  // It votes under a new Raft ID now; otherwise stopping b would lose the quorum.
  await when(b, () => b.raft.group()?.voters.at(-1) === 'first');
  await when(wiped, () => wiped.raft.group()?.voters.at(-1) === 'first');
  await stop(b);
  await wiped.raft.propose({ kind: 'recordNotification', entry: { ...entry, key: 'after' } }, 15_000);
  await Promise.all([wiped, c].map(stop));
});

test('a node that returns with an empty disk before it is declared dead never uses a table that relies on its data, even twice in a row', async () => {
  const a = await start({ nodeId: 'disk-a', expect: 3, copies: 2 });
  const seed = { expect: 3, copies: 2, join: [a.peers.advertiseAddress] };
  const [b, c] = [await start({ nodeId: 'disk-b', ...seed }), await start({ nodeId: 'disk-c', ...seed })];
  await Promise.all([a, b, c].map((node) => when(node, () => owners(node).length === 3)));
  let wiped = c;
  for (const again of ['again', 'once more']) {
    const before = a.shards.table()?.shards ?? [];
    const isReliedOn = ({ inSync }: ShardEntry): boolean => inSync.includes('disk-c');
    assert.ok(before.some(isReliedOn));
    await stop(wiped);
    const disk = b.members.diskOf('disk-c');
    const later = new Set<boolean>();
    const unsubscribe = b.events.subscribe({
      onTable: ({ shards }) => {
        // While it is only down, it keeps its replicas.
        const hasLost = shards.some(
          ({ replicas }, shard) =>
            before[shard]?.replicas.includes('disk-c') === true && !replicas.includes('disk-c'),
        );
        if (hasLost) later.add(b.members.diskOf('disk-c') !== disk);
      },
    });
    const dataPath = join(folder, `disk-c-${again}`);
    const listenAddress = wiped.peers.advertiseAddress;
    wiped = await start({ nodeId: 'disk-c', ...seed, dataPath, listenAddress });
    let first = wiped.shards.table();
    await when(wiped, () => {
      first ??= wiped.shards.table();
      return first !== undefined;
    });
    await when(b, () => b.members.get('disk-c')?.state === 'alive');
    await when(b, () => b.members.diskOf('disk-c') !== disk);
    unsubscribe();
    assert.ok(!later.has(false), 'with that table others know that the disk is new');
    for (const [shard, { owner, inSync, epoch }] of first?.shards.entries() ?? []) {
      assert.ok(!inSync.includes('disk-c'));
      const known = before[shard];
      assert.ok(known?.inSync.includes(owner), 'who has everything goes on');
      if (known?.inSync.includes('disk-c')) assert.ok(epoch > known.epoch);
    }
    const isReplica = ({ replicas }: ShardEntry): boolean => replicas.includes('disk-c');
    await when(wiped, () => wiped.shards.table()?.shards.some(isReplica) === true);
    // Until it has caught up again.
    const { version = 0, shards = [] } = wiped.shards.table() ?? {};
    const copied = [...shards.keys()].filter((shard) => isReplica(shards[shard] as ShardEntry));
    const epochs = copied.map((shard) => shards[shard]?.epoch ?? 0);
    await a.raft.propose({
      kind: 'changeInSync',
      nodeId: 'disk-c',
      isInSync: true,
      shards: copied,
      epochs,
      version,
    });
  }
  await Promise.all([a, b, wiped].map(stop));
});

test('of two nodes either may lose its disk, one after the other', async () => {
  const first = await start({ nodeId: 'pair-a', expect: 2, copies: 2 });
  const second = await start({
    nodeId: 'pair-b',
    expect: 2,
    copies: 2,
    join: [first.peers.advertiseAddress],
  });
  const nodes = [first, second];
  await Promise.all(nodes.map((node) => when(node, () => owners(node).length === 2)));
  const entry = { key: 'k', payload: payload('v'), expiresAtMs: Date.now() + 60_000 };
  await first.raft.propose({ kind: 'recordNotification', entry });
  for (const [i, nodeId] of ['pair-a', 'pair-b'].entries()) {
    const [gone, other] = [nodes[i], nodes[1 - i]];
    if (gone === undefined || other === undefined) continue;
    await stop(gone);
    const dataPath = join(folder, `${nodeId}-again`);
    const wiped = await start({
      nodeId,
      expect: 2,
      copies: 2,
      join: [other.peers.advertiseAddress],
      dataPath,
    });
    nodes[i] = wiped;
    await when(wiped, () => wiped.raft.keyed('notification').get('k') !== undefined, 40_000);
    await when(
      wiped,
      () => wiped.shards.table()?.shards.every(({ replicas }) => replicas.length === 2) === true,
    );
    await when(other, () => !other.raft.lacksQuorum);
    // Until it votes with its new disk, only the other node has the committed entries.
    await when(
      wiped,
      () => wiped.raft.group()?.voters.length === 2 && wiped.members.get(nodeId)?.meta.voter === true,
    );
  }
  await Promise.all(nodes.map(stop));
});

test('two nodes and a witness: the survivor has a quorum, and the witness no data', async () => {
  const a = await start({ nodeId: 'data-1', expect: 3 });
  const seed = { expect: 3, join: [a.peers.advertiseAddress] };
  const b = await start({ nodeId: 'data-2', ...seed });
  const witness = await start({ nodeId: 'witness', role: 'witness', ...seed });
  const nodes = [a, b, witness];
  await Promise.all(nodes.map((node) => when(node, () => owners(node).join() === 'data-1,data-2')));
  await stop(b);
  await when(a, () => owners(a).join() === 'data-1' && !a.raft.lacksQuorum);
  await when(witness, () => !witness.raft.lacksQuorum);
  await Promise.all([a, witness].map(stop));
});

test('a node notifies its reachable peers before it continues without a quorum', async () => {
  const a = await start({ nodeId: 'alone-a', expect: 3 });
  const seed = { expect: 3, join: [a.peers.advertiseAddress] };
  const [b, c] = [await start({ nodeId: 'alone-b', ...seed }), await start({ nodeId: 'alone-c', ...seed })];
  await Promise.all([a, b, c].map((node) => when(node, () => owners(node).length === 3)));
  const d = await start({ nodeId: 'alone-d', ...seed });
  await Promise.all([a, d].map((node) => when(node, () => owners(node).length === 4)));
  const told: boolean[] = [];
  const serve: Serve = async ({ kind }) => {
    told.push(kind === requestKinds.noteUnlisted && !a.shards.isProvisional);
    return [];
  };
  d.peers.handle({ channel: (pipe) => new ChannelServer(pipe, serve, systemClock) });
  await Promise.all([b, c].map(stop));
  await when(a, () => a.shards.isProvisional, 30_000);
  assert.deepEqual(told, [true]);
  await Promise.all([a, d].map(stop));
});

test('a node joins through any seed, by name, also one that starts later than itself', async () => {
  const [port] = await freePorts(1);
  const join = ['no-such-host.invalid:7946', '127.0.0.1:1', `localhost:${port}`];
  const early = await start({ nodeId: 'early', join });
  assert.equal(early.members.all().length, 1);
  const late = await start({ nodeId: 'late', listenAddress: `127.0.0.1:${port}` });
  await Promise.all([early, late].map((node) => when(node, () => owners(node).join() === 'early,late')));
  await Promise.all([early, late].map(stop));
});

test('a node that leaves is not treated as failed, and its shards move at once', async () => {
  const a = await start({ nodeId: 'stay' });
  await when(a, () => a.shards.readyForService);
  const b = await start({ nodeId: 'go', join: [a.peers.advertiseAddress] });
  await when(a, () => owners(a).length === 2);
  await when(b, () => owners(b).length === 2);
  assert.deepEqual(
    b.raft.group()?.voters,
    ['stay'],
    'of two nodes one decides, unless both were there at the birth',
  );
  running.delete(b);
  await b.leave();
  await when(a, () => owners(a).length === 1, 3_000);
  assert.equal(a.members.get('go')?.state, 'left');
  await stop(a);
});

test('when either of two voters leaves, the other leads and commits alone', async () => {
  for (const leaves of ['leader', 'follower']) {
    const a = await start({ nodeId: 'one', expect: 2 });
    const b = await start({ nodeId: 'two', expect: 2, join: [a.peers.advertiseAddress] });
    await Promise.all([a, b].map((node) => when(node, () => owners(node).length === 2)));
    const [goes, stays] = (a.raft.isLeader() ? leaves === 'leader' : leaves !== 'leader') ? [a, b] : [b, a];
    running.delete(goes);
    await goes.leave();
    await when(stays, () => stays.raft.isLeader() && owners(stays).join() === stays.nodeId, 3_000);
    assert.deepEqual(stays.raft.group()?.voters, [stays.nodeId]);
    assert.equal(stays.raft.lacksQuorum, false);
    await stop(stays);
  }
});

test('after catching up, a node sees every proposal that was acknowledged to another', async () => {
  const a = await start({ nodeId: 'read-a', expect: 2 });
  const b = await start({ nodeId: 'read-b', expect: 2, join: [a.peers.advertiseAddress] });
  await Promise.all([a, b].map((node) => when(node, () => owners(node).length === 2)));
  for (const [writer, reader] of [
    [a, b],
    [b, a],
  ] as const) {
    const key = writer.nodeId;
    const entry = { key, payload: Uint8Array.of(1), expiresAtMs: Number.MAX_SAFE_INTEGER };
    await writer.raft.propose({ kind: 'setSilence', entry });
    assert.equal(await reader.raft.catchUp(5_000), true);
    assert.ok(reader.raft.keyed('silence').get(key) !== undefined);
  }
  running.delete(b);
  await b.stop();
  await when(a, () => a.raft.leader() === undefined);
  assert.equal(await a.raft.catchUp(500), false, 'alone nobody knows what is committed');
  await stop(a);
});

test('a node is drained and forgotten from any node, and what would lose shards is refused', async () => {
  const a = await start({ nodeId: 'drain-a', expect: 2 });
  const b = await start({ nodeId: 'drain-b', expect: 2, join: [a.peers.advertiseAddress] });
  await Promise.all([a, b].map((node) => when(node, () => owners(node).length === 2)));
  const refused = { code: proposalErrorCodes.refused };
  await assert.rejects(a.admin.setMember(b.nodeId, 'forgotten'), {
    ...refused,
    message: /drain-b is still running/,
  });
  await b.admin.setMember(b.nodeId, 'draining');
  await assert.rejects(b.admin.setMember(a.nodeId, 'draining'), {
    ...refused,
    message: /no other node is active/,
  });
  await when(b, () => owners(b).join() === a.nodeId);
  const statusOf = (id: string): string | undefined =>
    a.members.committed().find((one) => one.id === id)?.status;
  assert.equal(statusOf(b.nodeId), 'draining', 'its data is not handed over yet');
  for (const [shard, { epoch, holders }] of b.shards.table()?.shards.entries() ?? []) {
    if (holders.includes(b.nodeId))
      await b.raft.propose({ kind: 'holderDone', shard, epoch, nodeId: b.nodeId });
  }
  await when(a, () => statusOf(b.nodeId) === 'drained');
  await a.admin.setMember(b.nodeId, 'forgotten');
  assert.equal(statusOf(b.nodeId), 'forgotten');
  await Promise.all([a, b].map(stop));
});
