/** Encodes and decodes gossip packets, and checks their bounds. */
import { create } from '@bufbuild/protobuf';
import {
  GossipPacketSchema,
  type GossipResponse,
  GossipResponseSchema,
  type MemberMeta as WireMeta,
  type GossipPacket as WirePacket,
  type MemberUpdate as WireUpdate,
} from '../../../proto/gen/torchring/v1/gossip_pb.ts';
import { ClusterFormatError } from '../../lib/rpc/index.ts';
import { digestBuckets, updatesReceivedMax } from '../gossip/options.ts';
import {
  type GossipBody,
  type GossipPacket,
  type MemberMeta,
  type MemberUpdate,
  memberStates,
  nodeRoles,
} from '../gossip/types.ts';
import { isNodeId } from '../members/node_id.ts';
import { isRaftId, nodeOf } from '../raft/raft_id.ts';
import { shardsMax } from '../ring/split.ts';

const textLengthMax = 512;
const holdVersion = 'hold-version';
const starting = 'starting';
const memoryLow = 'memory-low';
const splitStalled = 'split-stalled';
const portMax = 65_535;
/** Bounds every 64-bit field: exact in a double, with room for refutations above a claimed incarnation. */
const wholeMax: bigint = 2n ** 52n;

type Init<T> = Omit<T, '$typeName' | '$unknown'>;
type WireBody = WirePacket['body'];

function bodyToWire(body: GossipBody): WireBody {
  const wire = (partial: unknown): WireBody => partial as WireBody;
  switch (body.kind) {
    case 'ping':
      return wire({ case: 'ping', value: { sequence: BigInt(body.sequence), target: body.target } });
    case 'ack':
      return wire({ case: 'ack', value: { sequence: BigInt(body.sequence) } });
    case 'pingRequest': {
      const { target, targetAddress } = body;
      return wire({ case: 'pingRequest', value: { sequence: BigInt(body.sequence), target, targetAddress } });
    }
    case 'nack':
      return wire({ case: 'nack', value: { sequence: BigInt(body.sequence) } });
    case 'digest':
      return wire({ case: 'digest', value: { buckets: [...body.buckets] } });
    case 'state':
      return wire({ case: 'state', value: { buckets: [...body.buckets], more: body.more } });
    case 'updates':
      return { case: undefined };
  }
}

function metaToWire(meta: MemberMeta): Init<WireMeta> {
  const role = nodeRoles.indexOf(meta.role);
  return {
    ...meta,
    role,
    startedAtMs: BigInt(meta.startedAtMs),
    streamPorts: [...meta.streamPorts],
    isDiskFull: meta.isDiskFull === true,
    isStopping: meta.isStopping === true,
    lacksState: meta.lacksState === true,
    storedShards: meta.storedShards ?? 0,
    frozenTableVersion: BigInt(meta.frozenTableVersion ?? 0),
    capabilities: [
      ...(meta.holdsVersion === true ? [holdVersion] : []),
      ...(meta.isStarting === true ? [starting] : []),
      ...(meta.isMemoryLow === true ? [memoryLow] : []),
      ...(meta.isSplitStalled === true ? [splitStalled] : []),
    ],
  };
}

/** A packet as it travels. */
export function packetToWire({ from, fromAddress, body, updates }: GossipPacket): WirePacket {
  return create(GossipPacketSchema, {
    from,
    fromAddress,
    body: bodyToWire(body),
    updates: updates.map(({ meta, state, incarnation, by, ageMs }) => ({
      meta: metaToWire(meta),
      state: memberStates.indexOf(state),
      incarnation: BigInt(incarnation),
      by,
      ageMs: BigInt(Math.round(ageMs)),
    })),
  });
}

/** The immediate reply to a packet. */
export function responseToWire(packet: GossipPacket | undefined): GossipResponse {
  return create(GossipResponseSchema, packet === undefined ? {} : { packet: packetToWire(packet) });
}

/** Throws ClusterFormatError for a malformed packet. */
export function packetFromWire(wire: WirePacket): GossipPacket {
  const { from, fromAddress } = wire;
  checkId(from);
  checkText(fromAddress);
  if (wire.updates.length > updatesReceivedMax)
    throw new ClusterFormatError(`${wire.updates.length} updates in a packet`);
  return { from, fromAddress, body: bodyFromWire(wire.body), updates: wire.updates.map(updateFromWire) };
}

function bodyFromWire(body: WireBody): GossipBody {
  switch (body.case) {
    case 'ping':
      if (body.value.target !== '') checkId(body.value.target);
      return { kind: 'ping', sequence: whole(body.value.sequence), target: body.value.target };
    case 'ack':
      return { kind: 'ack', sequence: whole(body.value.sequence) };
    case 'pingRequest': {
      const { sequence, target, targetAddress } = body.value;
      checkId(target);
      checkText(targetAddress);
      return { kind: 'pingRequest', sequence: whole(sequence), target, targetAddress };
    }
    case 'nack':
      return { kind: 'nack', sequence: whole(body.value.sequence) };
    case 'digest':
      checkBuckets(body.value.buckets, 2 ** 32 - 1);
      return { kind: 'digest', buckets: body.value.buckets };
    case 'state':
      checkBuckets(body.value.buckets, digestBuckets - 1);
      return { kind: 'state', buckets: body.value.buckets, more: body.value.more };
    case undefined:
      return { kind: 'updates' };
  }
}

function checkBuckets(buckets: readonly number[], max: number): void {
  if (buckets.length > digestBuckets || buckets.some((bucket) => bucket > max)) {
    throw new ClusterFormatError(`a digest of ${buckets.length} buckets`);
  }
}

function updateFromWire({ meta, state, incarnation, by, ageMs }: WireUpdate): MemberUpdate {
  const name = memberStates[state];
  if (meta === undefined || name === undefined) throw new ClusterFormatError(`an update in state ${state}`);
  checkText(by);
  return { meta: metaFromWire(meta), state: name, incarnation: whole(incarnation), by, ageMs: whole(ageMs) };
}

function metaFromWire(wire: WireMeta): MemberMeta {
  const { id, advertiseAddress, httpAddress, alertmanagerAddress, zone, version, configHash, groupId } = wire;
  checkId(id);
  const { raftId } = wire;
  if (!isRaftId(raftId) || nodeOf(raftId) !== id) throw new ClusterFormatError(`${id} votes as another node`);
  const texts = [advertiseAddress, httpAddress, alertmanagerAddress, zone, version, configHash, groupId];
  for (const text of texts) checkText(text);
  const role = nodeRoles[wire.role];
  if (role === undefined) throw new ClusterFormatError(`a node of role ${wire.role}`);
  const { voter, expect, protocolMin, protocolMax, hasUnlistedData, streamPorts } = wire;
  if (streamPorts.length > shardsMax || streamPorts.some((port) => port > portMax))
    throw new ClusterFormatError(`an invalid list of ${streamPorts.length} worker stream ports`);
  if (wire.storedShards > shardsMax) throw new ClusterFormatError(`a node with ${wire.storedShards} shards`);
  const addresses = { advertiseAddress, httpAddress, alertmanagerAddress };
  const numbers = { startedAtMs: whole(wire.startedAtMs), expect };
  const protocol = { protocolMin, protocolMax };
  return {
    id,
    raftId,
    ...addresses,
    zone,
    version,
    configHash,
    groupId,
    voter,
    ...numbers,
    role,
    ...protocol,
    hasUnlistedData,
    ...(wire.isDiskFull ? { isDiskFull: true } : {}),
    ...(wire.isStopping ? { isStopping: true } : {}),
    ...(wire.capabilities.includes(holdVersion) ? { holdsVersion: true } : {}),
    ...(wire.capabilities.includes(starting) ? { isStarting: true } : {}),
    ...(wire.capabilities.includes(memoryLow) ? { isMemoryLow: true } : {}),
    ...(wire.capabilities.includes(splitStalled) ? { isSplitStalled: true } : {}),
    ...(wire.lacksState ? { lacksState: true } : {}),
    ...(wire.storedShards > 0 ? { storedShards: wire.storedShards } : {}),
    ...(wire.frozenTableVersion > 0n ? { frozenTableVersion: whole(wire.frozenTableVersion) } : {}),
    streamPorts,
  };
}

function whole(value: bigint): number {
  if (value > wholeMax) throw new ClusterFormatError(`a number of ${value}`);
  return Number(value);
}

function checkId(id: string): void {
  if (!isNodeId(id)) throw new ClusterFormatError(`not a node id: ${JSON.stringify(id.slice(0, 80))}`);
}

function checkText(text: string): void {
  if (text.length > textLengthMax) throw new ClusterFormatError(`a text of ${text.length} characters`);
}
