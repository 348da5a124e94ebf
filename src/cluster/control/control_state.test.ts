import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ClusterFormatError } from '../../lib/rpc/index.ts';
import { emptyTable, singleEntry } from '../ring/shard_table.ts';
import { computeTable, type RingMember } from '../ring/table.ts';
import { type ControlCommand, decodeCommand, encodeCommand } from './commands.ts';
import { ControlState } from './control_state.ts';
import { factsOfId, type MemberFacts, refusalOf, type SettableStatus, settableStatuses } from './members.ts';

const nodes = fc.constantFrom('a', 'b', 'c', 'd');
const nodeSets = fc.uniqueArray(nodes, { maxLength: 3 });
const keyed = fc.record({
  key: fc.constantFrom('k1', 'k2', 'k3'),
  payload: fc.uint8Array({ maxLength: 20 }),
  expiresAtMs: fc.nat(),
});
const tables = fc
  .tuple(
    fc.nat({ max: 9 }),
    fc.array(
      fc.record({ owner: nodes, epoch: fc.nat(), replicas: nodeSets, inSync: nodeSets, holders: nodeSets }),
      { maxLength: 6 },
    ),
  )
  .map(([version, shards]) => ({ version, shards }));
const facts = fc.record({
  id: nodes,
  zone: fc.constantFrom('', 'z1', 'z2'),
  role: fc.constantFrom('node' as const, 'witness' as const),
});
const commands: fc.Arbitrary<ControlCommand> = fc.oneof(
  fc.record({
    kind: fc.constant('setTable' as const),
    table: tables,
    members: fc.array(facts, { maxLength: 4 }),
  }),
  fc.record({
    kind: fc.constant('holderDone' as const),
    shard: fc.nat({ max: 7 }),
    epoch: fc.nat({ max: 3 }),
    nodeId: nodes,
  }),
  fc.record({
    kind: fc.constant('holderFound' as const),
    shards: fc.array(fc.nat({ max: 7 }), { maxLength: 4 }),
    nodeId: nodes,
  }),
  fc.record({ kind: fc.constant('diskLost' as const), nodeId: nodes, version: fc.nat({ max: 9 }) }),
  fc
    .record({
      kind: fc.constant('changeInSync' as const),
      nodeId: nodes,
      isInSync: fc.boolean(),
      version: fc.nat({ max: 9 }),
      changes: fc.array(fc.tuple(fc.nat({ max: 7 }), fc.nat({ max: 3 })), { maxLength: 4 }),
    })
    .map(({ changes, ...rest }) => ({
      ...rest,
      shards: changes.map(([shard]) => shard),
      epochs: changes.map(([, epoch]) => epoch),
    })),
  fc.record({
    kind: fc.constant('setMember' as const),
    nodeId: nodes,
    status: fc.constantFrom(...settableStatuses),
  }),
  fc.record({ kind: fc.constant('recordNotification' as const), entry: keyed }),
  fc.record({ kind: fc.constant('setSilence' as const), entry: keyed }),
  fc.record({ kind: fc.constant('recordDeletion' as const), entry: keyed }),
  fc.record({ kind: fc.constant('transfer' as const), nodeId: nodes }),
  fc.record({
    kind: fc.constant('reportPlacement' as const),
    report: fc.record({
      nodeId: nodes,
      rules: fc.uniqueArray(
        fc.record({
          job: fc.constantFrom('big', 'huge'),
          labels: fc.constantFrom(['path'], ['code', 'path']),
        }),
        { maxLength: 2, selector: ({ job }) => job },
      ),
      since: fc.nat({ max: 9 }),
      atMs: fc.nat(),
      keptMs: fc.nat(),
    }),
  }),
  fc.record({ kind: fc.constant('expire' as const), nowMs: fc.nat() }),
);

const ids = (...members: string[]): MemberFacts[] => members.map(factsOfId);
const present = (...members: string[]): RingMember[] =>
  members.map((id) => ({ id, zone: '', availability: 'present' }));

test('a command reads back as it was written', async () => {
  await fc.assert(
    fc.property(commands, (command) =>
      assert.deepEqual(decodeCommand(encodeCommand(command)), structuredClone(command)),
    ),
  );
});

test('what version 1 wrote is read as tables of one replica', () => {
  const table = { version: 1, shards: [singleEntry('a', 1), singleEntry('b', 2, ['a'])] };
  const command = decodeCommand(Buffer.from('0100010201610162020001010001020201000201610162', 'hex'));
  assert.deepEqual(command, { kind: 'setTable', table, members: ids('a', 'b') });
  const state = new ControlState();
  state.restore(Buffer.from('01010102016101620200010100010202010002016101620000', 'hex'));
  assert.deepEqual(state.table, table);
  assert.deepEqual(
    state.members,
    ids('a', 'b').map((facts) => ({ ...facts, status: 'active' })),
  );
});

test('malformed commands are refused with a coded error', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      try {
        decodeCommand(bytes);
      } catch (error) {
        assert.ok(error instanceof ClusterFormatError);
      }
    }),
  );
});

test('a replica restored from a snapshot behaves like one that applied every command', async () => {
  await fc.assert(
    fc.property(
      fc.array(commands, { maxLength: 20 }),
      fc.array(commands, { maxLength: 20 }),
      (before, after) => {
        const whole = new ControlState();
        for (const command of before) whole.apply(command);
        const restored = new ControlState();
        restored.restore(whole.snapshot());
        for (const command of after) assert.deepEqual(restored.apply(command), whole.apply(command));
        assert.deepEqual(restored.snapshot(), whole.snapshot());
      },
    ),
  );
});

test('a table is taken only when it follows the current version and has as many shards', () => {
  const state = new ControlState();
  const first = computeTable(emptyTable(4), present('a', 'b'), 1);
  const set = (table: typeof first): readonly string[] =>
    state.apply({ kind: 'setTable', table, members: ids('a', 'b') });
  assert.deepEqual(set({ ...first, version: 2 }), []);
  assert.deepEqual(set(first), ['table', 'members']);
  assert.deepEqual(set(first), [], 'a repeated proposal changes nothing');
  assert.deepEqual(set({ ...emptyTable(5), version: 2 }), []);
});

test('a completed handoff removes the former owner from the entry, never the owner', () => {
  const state = new ControlState();
  const first = computeTable(emptyTable(1), present('a'), 1);
  state.apply({ kind: 'setTable', table: first, members: ids('a') });
  const second = computeTable(first, [{ id: 'a', zone: '', availability: 'lost' }, ...present('b')], 1);
  state.apply({ kind: 'setTable', table: second, members: ids('a', 'b') });
  assert.deepEqual(state.table?.shards[0], singleEntry('b', 2, ['a']));
  assert.deepEqual(state.apply({ kind: 'holderDone', shard: 0, epoch: 2, nodeId: 'b' }), []);
  const late = { kind: 'holderDone', shard: 0, epoch: 1, nodeId: 'a' } as const;
  assert.deepEqual(state.apply(late), [], 'said of another ownership');
  assert.deepEqual(state.apply({ kind: 'holderDone', shard: 0, epoch: 2, nodeId: 'a' }), ['table']);
  assert.deepEqual(state.table?.shards[0], singleEntry('b', 2));
  assert.equal(state.table?.version, 3);
});

test('a node with unlisted data gets a pending handoff, unless it has one already', () => {
  const state = new ControlState();
  const found = { kind: 'holderFound', shards: [0, 1], nodeId: 'b' } as const;
  assert.deepEqual(state.apply(found), []);
  const table = { version: 1, shards: [singleEntry('a', 1), singleEntry('b', 1), singleEntry('a', 1)] };
  state.apply({ kind: 'setTable', table, members: [] });
  assert.deepEqual(state.apply(found), ['table']);
  assert.deepEqual(state.table, { version: 2, shards: table.shards.with(0, singleEntry('a', 1, ['b'])) });
  assert.deepEqual(state.apply(found), []);
});

test('a replica with samples that the others lack gets a pending handoff, and is out of sync until it has caught up', () => {
  const state = new ControlState();
  const table = computeTable(emptyTable(1), present('a', 'b'), 2);
  state.apply({ kind: 'setTable', table, members: ids('a', 'b') });
  const [owner, other] = table.shards[0]?.replicas ?? [];
  assert.ok(owner !== undefined && other !== undefined);
  assert.deepEqual(state.apply({ kind: 'holderFound', shards: [0], nodeId: other }), ['table']);
  const entry = {
    owner,
    epoch: 1,
    replicas: [owner, other],
    inSync: [owner],
    holders: [other],
    lastLeave: 2,
  };
  assert.deepEqual(state.table, { version: 2, shards: [entry] });
  const join = { kind: 'changeInSync', nodeId: other, isInSync: true, shards: [0], epochs: [1] } as const;
  assert.deepEqual(state.apply({ ...join, version: 2 }), [], 'it has something to hand over');
  state.apply({ kind: 'holderDone', shard: 0, epoch: 1, nodeId: other });
  assert.deepEqual(state.apply({ ...join, version: 1 }), [], 'asked for before it left');
  assert.deepEqual(state.apply({ ...join, version: 3 }), ['table']);
  assert.deepEqual(state.table?.shards[0]?.inSync, [owner, other]);
});

test('expired entries are removed when the leader commits the time', () => {
  const state = new ControlState();
  const entry = { key: 'group', payload: new Uint8Array([1]), expiresAtMs: 10 };
  assert.deepEqual(state.apply({ kind: 'recordNotification', entry }), ['notification']);
  assert.deepEqual(state.apply({ kind: 'expire', nowMs: 9 }), []);
  assert.deepEqual(state.apply({ kind: 'expire', nowMs: 10 }), ['notification']);
  assert.equal(state.get('notification', 'group'), undefined);
});

/** A state with a table over these members, where one can set statuses and read them. */
class Members {
  readonly state = new ControlState();

  constructor(...members: string[]) {
    const table = computeTable(emptyTable(4), present(...members), 1);
    this.state.apply({ kind: 'setTable', table, members: ids(...members) });
  }

  set(nodeId: string, status: SettableStatus): readonly string[] {
    return this.state.apply({ kind: 'setMember', nodeId, status });
  }

  get statuses(): string {
    return this.state.members.map(({ id, status }) => `${id} ${status}`).join(', ');
  }
}

test('a draining member is drained when the table names it nowhere, and not before', () => {
  const group = new Members('a', 'b');
  assert.deepEqual(group.set('a', 'draining'), ['members']);
  assert.equal(group.statuses, 'a draining, b active');
  const [before, members] = [group.state.table, ids('a', 'b')];
  assert.ok(before !== undefined);
  const table = computeTable(before, [{ id: 'a', zone: '', availability: 'leaving' }, ...present('b')], 1);
  assert.deepEqual(group.state.apply({ kind: 'setTable', table, members }), ['table']);
  const held = [...table.shards.keys()].filter(
    (shard) => table.shards[shard]?.holders.includes('a') === true,
  );
  assert.ok(held.length > 0);
  for (const shard of held) {
    assert.equal(group.statuses, 'a draining, b active', 'its data is not handed over yet');
    const epoch = table.shards[shard]?.epoch ?? 0;
    group.state.apply({ kind: 'holderDone', shard, epoch, nodeId: 'a' });
  }
  assert.equal(group.statuses, 'a drained, b active');
  assert.deepEqual(group.set('a', 'active'), ['members']);
  assert.equal(group.statuses, 'a active, b active');
});

test('the last active node cannot be drained, and a node that owns shards cannot be forgotten', () => {
  const group = new Members('a', 'b');
  group.set('a', 'draining');
  assert.deepEqual(group.set('b', 'draining'), []);
  assert.deepEqual(group.set('b', 'forgotten'), []);
  assert.deepEqual(group.set('x', 'forgotten'), []);
  assert.equal(group.statuses, 'a draining, b active');
  assert.match(refusalOf(group.state, 'b', 'draining') ?? '', /cannot drain b/);
  assert.match(refusalOf(group.state, 'b', 'forgotten') ?? '', /b owns \d shards: drain it first/);
  assert.match(refusalOf(group.state, 'x', 'forgotten') ?? '', /no member x/);
});

test('a forgotten member stays forgotten when it returns, and nobody waits for its data', () => {
  const group = new Members('a');
  const { table } = group.state;
  assert.ok(table !== undefined);
  group.state.apply({ kind: 'setTable', table: { ...table, version: 2 }, members: ids('a', 'b') });
  assert.deepEqual(group.set('b', 'forgotten'), ['members']);
  group.state.apply({ kind: 'setTable', table: { ...table, version: 3 }, members: ids('a', 'b') });
  assert.deepEqual(group.state.apply({ kind: 'holderFound', shards: [0], nodeId: 'b' }), []);
  assert.equal(group.statuses, 'a active, b forgotten');
});

test('a node that reports an empty disk is no longer in sync', () => {
  const state = new ControlState();
  const shards = [{ owner: 'a', epoch: 1, replicas: ['a', 'b'], inSync: ['a', 'b'], holders: [] }];
  state.apply({ kind: 'setTable', table: { version: 1, shards }, members: [] });
  state.apply({ kind: 'diskLost', nodeId: 'a', version: 1 });
  assert.deepEqual([state.table?.shards[0]?.owner, state.table?.shards[0]?.inSync], ['b', ['b']]);
});
