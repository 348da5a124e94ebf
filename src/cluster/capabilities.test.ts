import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../base/index.ts';
import { capabilities, MemberCapabilities } from './capabilities.ts';
import type { ControlMember } from './control/members.ts';
import { GossipNode } from './gossip/gossip_node.ts';
import { defaultGossipOptions } from './gossip/options.ts';
import type { GossipEffect, Member, MemberMeta } from './gossip/types.ts';

function member(id: string, announced: readonly string[], state: Member['state'] = 'alive'): Member {
  const meta = { id, advertiseAddress: id, startedAtMs: 1, capabilities: announced } as MemberMeta;
  return { meta, state, incarnation: 1, sinceMs: 0 };
}

const committed = (b: ControlMember['status']): ControlMember[] => [
  { id: 'a', zone: '', role: 'node', status: 'active' },
  { id: 'b', zone: '', role: 'node', status: b },
];

test('a capability is common only while every member, up or down, is known to have it', () => {
  const known = new MemberCapabilities();
  const supports = (others: Member[], members: ControlMember[] | undefined): boolean => {
    known.update([member('a', capabilities), ...others], members);
    return known.common.has('problems');
  };
  assert.equal(supports([], undefined), false, 'the member list is not known yet');
  assert.equal(supports([], committed('active')), false, 'b has not been heard of');
  assert.equal(supports([member('b', [], 'dead')], committed('active')), false, 'b is old and down');
  assert.equal(supports([], committed('forgotten')), true, 'b is forgotten');
  assert.equal(supports([member('b', capabilities)], committed('active')), true, 'b is upgraded');
  assert.equal(supports([], committed('active')), true, 'gossip has dropped b');
  assert.equal(supports([member('c', [])], committed('active')), false, 'an old node is joining');
});

test('capabilities that an old relay dropped are restored by the next probe, and then kept', () => {
  const start = (id: string): GossipNode =>
    new GossipNode(member(id, capabilities).meta, defaultGossipOptions, 0, seededRandom(1));
  const [a, b] = [start('a'), start('b')];
  const relay = (incarnation: number, startedAtMs = 1): void => {
    const meta = { ...member('b', []).meta, startedAtMs };
    const updates = [{ meta, state: 'alive', incarnation, by: 'old', ageMs: 0 }] as const;
    a.step(
      { kind: 'packet', packet: { from: 'old', fromAddress: 'old', body: { kind: 'updates' }, updates } },
      0,
    );
  };
  const deliverProbes = (effects: GossipEffect[], nowMs: number): void => {
    for (const effect of effects) {
      if (effect.kind !== 'send' || !['ping', 'ack'].includes(effect.packet.body.kind)) continue;
      deliverProbes(
        (effect.address === 'a' ? a : b).step({ kind: 'packet', packet: effect.packet }, nowMs),
        nowMs,
      );
    }
  };
  relay(1);
  for (let nowMs = 0; nowMs < 3_000; nowMs += 100) deliverProbes(a.step({ kind: 'tick' }, nowMs), nowMs);
  assert.deepEqual(a.member('b')?.meta.capabilities, capabilities);
  relay(2);
  assert.deepEqual(a.member('b')?.meta.capabilities, capabilities);
  relay(9, 9);
  assert.deepEqual(a.member('b')?.meta.capabilities, [], 'b was restarted with an old version');
});
