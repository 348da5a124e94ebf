import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import { Bootstrap } from './bootstrap.ts';
import type { BootstrapBody, BootstrapEffect, BootstrapPeer, BootstrapRecord } from './bootstrap_types.ts';

const bootstrap = (selfId: string, expect: number, hasSeeds = true, record?: BootstrapRecord): Bootstrap =>
  new Bootstrap({ selfId, expect, hasSeeds }, record, seededRandom(selfId.charCodeAt(0)));
const peers = (ids: string[], groupId = ''): BootstrapPeer[] => ids.map((id) => ({ id, groupId, expect: 3 }));
const tick = (node: Bootstrap, seen: BootstrapPeer[]): BootstrapEffect[] =>
  node.step({ kind: 'tick', peers: seen });
const receive = (node: Bootstrap, from: string, body: BootstrapBody): BootstrapEffect[] =>
  node.step({ kind: 'message', message: { from, to: '', body } });
const bodies = (effects: readonly BootstrapEffect[]): BootstrapBody[] =>
  effects.flatMap((effect) => (effect.kind === 'send' ? [effect.message.body] : []));
const kinds = (effects: readonly BootstrapEffect[]): string[] => effects.map(({ kind }) => kind);
const proposal = (bootstrapId: string, coordinator = 'a', participants = ['a', 'b', 'c']): BootstrapBody => ({
  kind: 'proposal',
  proposal: { bootstrapId, coordinator, participants, voters: participants },
});
const promise = (bootstrapId: string, promised = true): BootstrapBody => ({
  kind: 'promise',
  bootstrapId,
  promised,
  groupId: '',
});

function proposedBy(node: Bootstrap): string {
  const [first] = bodies(tick(node, peers(['a', 'b', 'c'])));
  assert.ok(first?.kind === 'proposal');
  return first.proposal.bootstrapId;
}

test('a node without seeds that expects nobody is a group at once', () => {
  const node = bootstrap('a', 1, false);
  assert.deepEqual(kinds(tick(node, [])), ['persist', 'born']);
  assert.deepEqual(node.group?.voters, ['a']);
});

test('a node with seeds that expects nobody waits for a group, then learns from it', () => {
  const node = bootstrap('a', 1);
  assert.deepEqual(tick(node, peers(['a', 'b'])), []);
  assert.deepEqual(kinds(tick(node, peers(['b'], 'g'))), ['persist', 'born']);
  assert.deepEqual(node.group, { groupId: 'g', voters: [] });
});

test('only the smallest of enough nodes proposes, and it commits when all have promised', () => {
  assert.deepEqual(tick(bootstrap('a', 3), peers(['a', 'b'])), [], 'too few');
  assert.deepEqual(tick(bootstrap('b', 3), peers(['a', 'b', 'c'])), [], 'not the smallest');
  const node = bootstrap('a', 3);
  const bootstrapId = proposedBy(node);
  assert.deepEqual(receive(node, 'b', promise(bootstrapId)), []);
  assert.deepEqual(receive(node, 'b', promise(bootstrapId)), [], 'one promise counts once');
  assert.deepEqual(receive(node, 'x', promise(bootstrapId)), [], 'only participants count');
  assert.deepEqual(kinds(receive(node, 'c', promise(bootstrapId))), ['persist', 'born', 'send', 'send']);
  assert.deepEqual(node.group, { groupId: bootstrapId, voters: ['a', 'b', 'c'] });
});

test('a promise is durable before it is sent, and is given to one bootstrap only', () => {
  const node = bootstrap('b', 3);
  const first = receive(node, 'a', proposal('x'));
  assert.deepEqual(kinds(first), ['persist', 'send']);
  assert.deepEqual(bodies(receive(node, 'a', proposal('x'))), [promise('x')], 'a repetition is confirmed');
  assert.deepEqual(bodies(receive(node, 'a', proposal('y'))), [promise('y', false)]);
  const [persisted] = first;
  assert.ok(persisted?.kind === 'persist');
  const again = bootstrap('b', 3, true, persisted.record);
  assert.deepEqual(bodies(receive(again, 'a', proposal('y'))), [promise('y', false)], 'also after a restart');
});

test('a promised node asks its coordinator, joins when it committed, is free when it never will', () => {
  const node = bootstrap('b', 3);
  receive(node, 'a', proposal('x'));
  const asked = Array.from({ length: 10 }, () => bodies(tick(node, peers(['c'], 'other')))).flat();
  assert.deepEqual(asked.slice(0, 1), [{ kind: 'query', bootstrapId: 'x' }]);
  assert.equal(node.group, undefined, 'another group does not tempt it');
  const outcome = (committed: boolean): BootstrapBody => ({ kind: 'outcome', bootstrapId: 'x', committed });
  assert.deepEqual(receive(node, 'c', outcome(false)), [], 'only the coordinator knows');
  assert.deepEqual(kinds(receive(node, 'a', outcome(false))), ['persist']);
  receive(node, 'a', proposal('z'));
  receive(node, 'a', { kind: 'outcome', bootstrapId: 'z', committed: true });
  assert.deepEqual(node.group, { groupId: 'z', voters: ['a', 'b', 'c'] });
});

test('a coordinator that restarted disowns what it had not committed', () => {
  const first = bootstrap('a', 3);
  const bootstrapId = proposedBy(first);
  assert.deepEqual(receive(first, 'b', { kind: 'query', bootstrapId }), [], 'no answer while it is open');
  const again = bootstrap('a', 3);
  assert.deepEqual(bodies(receive(again, 'b', { kind: 'query', bootstrapId })), [
    { kind: 'outcome', bootstrapId, committed: false },
  ]);
});

test('a refusal ends the attempt, and of two coordinators the smaller goes on', () => {
  const refused = bootstrap('a', 3);
  const bootstrapId = proposedBy(refused);
  const told = bodies(receive(refused, 'b', promise(bootstrapId, false)));
  assert.deepEqual(
    told,
    Array.from({ length: 2 }, () => ({ kind: 'outcome', bootstrapId, committed: false })),
  );
  const larger = bootstrap('b', 3);
  tick(larger, peers(['b', 'c', 'd']));
  const response = bodies(receive(larger, 'a', proposal('x'))).at(-1);
  assert.deepEqual(response, promise('x'));
  const smaller = bootstrap('b', 3);
  tick(smaller, peers(['b', 'c', 'd']));
  assert.deepEqual(bodies(receive(smaller, 'c', proposal('y', 'c', ['b', 'c', 'd']))), [promise('y', false)]);
});

test('two groups in sight are reported and neither is joined', () => {
  const node = bootstrap('a', 3);
  const effects = tick(node, [...peers(['b'], 'g1'), ...peers(['c'], 'g2')]);
  assert.deepEqual(effects, [{ kind: 'conflict', groupIds: ['g1', 'g2'] }]);
});

test('of many nodes the first five vote', () => {
  const ids = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
  const [first] = bodies(tick(bootstrap('a', 7), peers(ids)));
  assert.ok(first?.kind === 'proposal');
  assert.deepEqual([first.proposal.participants, first.proposal.voters], [ids, ids.slice(0, 5)]);
});
