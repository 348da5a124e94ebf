import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import * as fc from 'fast-check';
import { GossipPacketSchema } from '../../../proto/gen/torchring/v1/gossip_pb.ts';
import { BootstrapMessageSchema, RaftBatchSchema } from '../../../proto/gen/torchring/v1/raft_pb.ts';
import { ClusterFormatError } from '../../lib/rpc/index.ts';
import type { GossipBody, GossipPacket } from '../gossip/types.ts';
import { memberStates, nodeRoles } from '../gossip/types.ts';
import type { BootstrapMessage } from '../raft/bootstrap_types.ts';
import type { RaftMessage } from '../raft/types.ts';
import { packetFromWire, packetToWire } from './gossip_codec.ts';
import { bootstrapFromWire, bootstrapToWire, raftFromWire, raftToWire } from './raft_codec.ts';

const strict = { noNullPrototype: true } as const;
const id = fc.constantFrom('a', 'node-1', 'host.example:7946');
const text = fc.string({ maxLength: 30 });
const whole = fc.nat({ max: 2 ** 31 });
const index = fc.integer({ min: 0, max: 2 ** 52 });
const of = <T extends Record<string, fc.Arbitrary<unknown>>>(
  fields: T,
): fc.Arbitrary<{ [K in keyof T]: T[K] extends fc.Arbitrary<infer V> ? V : never }> =>
  fc.record(fields, strict) as fc.Arbitrary<{
    [K in keyof T]: T[K] extends fc.Arbitrary<infer V> ? V : never;
  }>;
const kind = <K extends string>(value: K): fc.Arbitrary<K> => fc.constant(value);

const meta = of({
  id,
  advertiseAddress: text,
  httpAddress: text,
  alertmanagerAddress: text,
  zone: text,
  version: text,
  configHash: text,
  groupId: text,
  voter: fc.boolean(),
  startedAtMs: index,
  expect: whole,
  role: fc.constantFrom(...nodeRoles),
  protocolMin: whole,
  protocolMax: whole,
  hasUnlistedData: fc.boolean(),
  frozenTableVersion: fc.integer({ min: 1, max: 2 ** 40 }),
  streamPorts: fc.array(fc.nat(65_535), { maxLength: 8 }),
}).map((fields) => ({ ...fields, raftId: `${fields.id}#a1` }));
const update = of({
  meta,
  state: fc.constantFrom(...memberStates),
  incarnation: index,
  by: id,
  ageMs: whole,
});
const gossipBody: fc.Arbitrary<GossipBody> = fc.oneof(
  of({ kind: kind('ping'), sequence: whole, target: id }),
  of({ kind: kind('ack'), sequence: whole }),
  of({ kind: kind('pingRequest'), sequence: whole, target: id, targetAddress: text }),
  of({ kind: kind('nack'), sequence: whole }),
  of({ kind: kind('digest'), buckets: fc.array(whole, { maxLength: 64 }) }),
  of({ kind: kind('state'), buckets: fc.array(fc.nat({ max: 63 }), { maxLength: 64 }), more: fc.boolean() }),
  of({ kind: kind('updates') }),
);
const packet: fc.Arbitrary<GossipPacket> = of({
  from: id,
  fromAddress: text,
  body: gossipBody,
  updates: fc.array(update, { maxLength: 4 }),
});
const command = fc.uint8Array({ maxLength: 20 });
const ids = fc.array(id, { maxLength: 5 });
const append = fc
  .tuple(fc.nat({ max: 2 ** 40 }), index, index, fc.array(fc.tuple(index, command, ids), { maxLength: 4 }))
  .map(([previousIndex, previousTerm, commitIndex, entries]) => ({
    kind: 'append' as const,
    previousIndex,
    previousTerm,
    commitIndex,
    entries: entries.map(([term, bytes, voters], i) => ({
      index: previousIndex + 1 + i,
      term,
      command: bytes,
      ...(voters.length === 0 ? {} : { voters }),
    })),
  }));
const raftMessage: fc.Arbitrary<RaftMessage> = of({
  from: id,
  to: id,
  term: index,
  sentMs: index,
  body: fc.oneof(
    of({
      kind: kind('voteRequest'),
      preVote: fc.boolean(),
      lastIndex: index,
      lastTerm: index,
      transfer: fc.boolean(),
    }),
    of({ kind: kind('voteResponse'), preVote: fc.boolean(), granted: fc.boolean() }),
    append,
    of({ kind: kind('appendResponse'), rejected: fc.boolean(), matchIndex: index }),
    of({
      kind: kind('snapshot'),
      snapshot: of({ lastIndex: index, lastTerm: index, voters: ids, state: command }),
    }),
    of({ kind: kind('timeoutNow') }),
  ),
});
const bootstrapMessage: fc.Arbitrary<BootstrapMessage> = of({
  from: id,
  to: id,
  body: fc.oneof(
    of({
      kind: kind('proposal'),
      proposal: of({ bootstrapId: text, coordinator: id, participants: ids, voters: ids }),
    }),
    of({ kind: kind('promise'), bootstrapId: text, promised: fc.boolean(), groupId: text }),
    of({ kind: kind('query'), bootstrapId: text }),
    of({ kind: kind('outcome'), bootstrapId: text, committed: fc.boolean() }),
  ),
});

test('gossip packets arrive as they were sent', async () => {
  await fc.assert(
    fc.property(packet, (sent) => {
      const bytes = toBinary(GossipPacketSchema, packetToWire(sent));
      assert.deepEqual(packetFromWire(fromBinary(GossipPacketSchema, bytes)), sent);
    }),
  );
});

test('raft messages arrive as they were sent', async () => {
  await fc.assert(
    fc.property(fc.array(raftMessage, { maxLength: 3 }), (sent) => {
      const bytes = toBinary(RaftBatchSchema, raftToWire('group', sent, 0));
      const arrived = fromBinary(RaftBatchSchema, bytes);
      assert.equal(arrived.groupId, 'group');
      assert.deepEqual(raftFromWire(arrived), sent);
    }),
  );
});

test('birth messages arrive as they were sent', async () => {
  await fc.assert(
    fc.property(bootstrapMessage, (sent) => {
      const bytes = toBinary(BootstrapMessageSchema, bootstrapToWire(sent));
      assert.deepEqual(bootstrapFromWire(fromBinary(BootstrapMessageSchema, bytes)), sent);
    }),
  );
});

const sequence = 2n ** 60n;
const hostileProbes = [
  { case: 'ping' as const, value: { sequence, target: 'b' } },
  { case: 'ping' as const, value: { sequence: 1n, target: 'b'.repeat(100_000) } },
  { case: 'ping' as const, value: { sequence: 1n, target: '../etc' } },
  { case: 'ack' as const, value: { sequence } },
  { case: 'pingRequest' as const, value: { sequence, target: 'b', targetAddress: 'b:1' } },
];

test('a ping may leave open whom it expects', () => {
  const body = { case: 'ping' as const, value: { sequence: 1n, target: '' } };
  const arrived = packetFromWire(create(GossipPacketSchema, { from: 'a', body }));
  assert.deepEqual(arrived.body, { kind: 'ping', sequence: 1, target: '' });
});

test('malformed messages are refused with a coded error', () => {
  const hostile = [
    () => packetFromWire(create(GossipPacketSchema, { from: '../etc' })),
    () => packetFromWire(create(GossipPacketSchema, { from: 'a', fromAddress: 'x'.repeat(10_000) })),
    () => packetFromWire(create(GossipPacketSchema, { from: 'a', updates: [{ state: 0 }] })),
    () =>
      packetFromWire(create(GossipPacketSchema, { from: 'a', updates: [{ meta: { id: 'b' }, state: 9 }] })),
    () =>
      packetFromWire(
        create(GossipPacketSchema, { from: 'a', updates: [{ meta: { id: 'b' }, incarnation: 2n ** 63n }] }),
      ),
    ...[{ startedAtMs: 2n ** 60n }].map(
      (fields) => () =>
        packetFromWire(
          create(GossipPacketSchema, { from: 'a', updates: [{ meta: { id: 'b', ...fields }, by: 'a' }] }),
        ),
    ),
    ...hostileProbes.map((body) => () => packetFromWire(create(GossipPacketSchema, { from: 'a', body }))),
    () => raftFromWire(create(RaftBatchSchema, { messages: [{ from: 'a' }] })),
    () =>
      raftFromWire(
        create(RaftBatchSchema, {
          messages: [
            { from: 'a', body: { case: 'append', value: { previousIndex: 3n, entries: [{ index: 9n }] } } },
          ],
        }),
      ),
    () => bootstrapFromWire(create(BootstrapMessageSchema, { from: 'a' })),
  ];
  for (const attempt of hostile) assert.throws(attempt, ClusterFormatError);
});
