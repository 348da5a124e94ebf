import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import { defaultRaftOptions, tickMs } from '../raft/options.ts';
import { type Entry, emptyRaft } from '../raft/types.ts';
import { AnnouncedVersions } from './cluster_version.ts';
import { ControlState } from './control_state.ts';
import { GroupNode } from './group_node.ts';
import type { ControlMember } from './members.ts';

const member = (id: string, status: ControlMember['status'] = 'active'): ControlMember => ({
  id,
  zone: '',
  role: 'node',
  status,
});

test('the common version counts live nodes, voters, and members that are down unless they are forgotten', () => {
  const versions = new AnnouncedVersions();
  const members = [member('a'), member('b')];
  const common = (alive: Record<string, number>, known = members, voters = ['a']): number => {
    const peers = Object.entries(alive).map(([id, protocolMax]) => ({ id, protocolMax }));
    versions.observe(peers, known);
    return versions.common(known, voters);
  };
  assert.equal(common({ a: 10 }), 9, 'b has not been seen');
  assert.equal(common({ a: 10 }, [member('a'), member('b', 'forgotten')]), 10);
  assert.equal(common({ a: 10, b: 9 }), 9);
  assert.equal(common({ a: 10, b: 10, joining: 9 }), 9);
  assert.equal(common({ a: 10 }), 10, 'b went down after its upgrade');
  assert.equal(common({ a: 10 }, members, ['a', 'unseen']), 9);
  assert.equal(common({ a: 11, b: 11 }), 10, 'never beyond this release');
});

test('the version never goes back, and a snapshot keeps it', () => {
  const state = new ControlState();
  assert.deepEqual(state.apply({ kind: 'raiseVersion', version: 2 }), ['members']);
  assert.deepEqual(state.apply({ kind: 'raiseVersion', version: 1 }), []);
  const restored = new ControlState();
  restored.restore(state.snapshot());
  assert.equal(restored.version, 2);
});

test('snapshots of versions 2 to 6 are read', () => {
  // No table, no members, no notifications and one silence; then the parts that each version appends.
  const start = [0, 0, 0, 1, 1, 0x73, 0, 5];
  const endings = { 2: [], 3: [0, 0], 4: [0, 0], 5: [0, 0, 0], 6: [0, 0, 0, 0] };
  for (const [version, ending] of Object.entries(endings)) {
    const state = new ControlState();
    state.restore(Uint8Array.from([Number(version), ...start, ...ending]));
    assert.deepEqual([state.version, state.get('silence', 's')?.expiresAtMs], [1, 5]);
  }
});

test('a new cluster commits its version before its first table, and a restart knows it without a leader', () => {
  const settings = { nodeId: 'a', expect: 1, hasSeeds: false, shards: 4, raft: defaultRaftOptions };
  const node = new GroupNode(settings, { bootstrap: undefined, raft: emptyRaft }, seededRandom(1));
  const self = { id: 'a', raftId: node.selfId, groupId: '', expect: 1, zone: '', role: 'node' } as const;
  node.step({ kind: 'peers', peers: [{ ...self, advertiseAddress: 'a', startedAtMs: 1, protocolMax: 2 }] });
  const entries: Entry[] = [];
  for (let tick = 1; tick < 100 && node.state.table === undefined; tick++) {
    node.step({ kind: 'tick', nowMs: tick * tickMs });
    for (const effect of node.takeEffects()) {
      if (effect.kind === 'persist') entries.push(...effect.persist.entries);
      if (effect.kind === 'apply') node.apply(effect);
    }
  }
  assert.deepEqual([node.state.table?.version, node.version], [1, 2]);
  const stored = { bootstrap: undefined, raft: { ...emptyRaft, entries } };
  assert.equal(new GroupNode(settings, stored, seededRandom(2)).version, 2);
});

test('one member holds the version, also while it is down, until it returns without the flag', () => {
  const versions = new AnnouncedVersions();
  const members = [member('a'), member('b')];
  const common = (...holds: boolean[]): number => {
    const alive = holds.map((holdsVersion, i) => ({ id: 'ab'.charAt(i), protocolMax: 10, holdsVersion }));
    versions.observe(alive, members);
    return versions.common(members, ['a']);
  };
  assert.deepEqual([common(false, true), common(false), common(false, false)], [9, 9, 10]);
});
