import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import { GossipNode } from './gossip_node.ts';
import { defaultGossipOptions } from './options.ts';
import { suspicionTimeoutMs } from './suspicion.ts';
import type {
  GossipBody,
  GossipEffect,
  GossipPacket,
  MemberMeta,
  MemberState,
  MemberUpdate,
} from './types.ts';

const meta = (id: string, startedAtMs = 100): MemberMeta => ({
  id,
  raftId: id,
  advertiseAddress: `${id}:7946`,
  httpAddress: '',
  alertmanagerAddress: '',
  zone: '',
  version: '',
  configHash: '',
  groupId: '',
  voter: false,
  startedAtMs,
  expect: 0,
  role: 'node',
  protocolMin: 1,
  protocolMax: 1,
  hasUnlistedData: false,
  streamPorts: [],
});
const update = (id: string, state: MemberState, incarnation: number, by = 'c'): MemberUpdate => ({
  meta: meta(id),
  state,
  incarnation,
  by,
  ageMs: 0,
});
const packet = (
  from: string,
  updates: MemberUpdate[],
  body: GossipBody = { kind: 'updates' },
): GossipPacket => ({
  from,
  fromAddress: `${from}:7946`,
  body,
  updates,
});
const node = (): GossipNode => new GossipNode(meta('self'), defaultGossipOptions, 0, seededRandom(1));
const sends = (effects: readonly GossipEffect[]): { address: string; packet: GossipPacket }[] =>
  effects.flatMap((effect) => (effect.kind === 'send' ? [effect] : []));

/**
 * SWIM, section 4.2, one row per known state and claimed state: the rule, and the state afterwards when the claim's incarnation
 * is older, equal, newer. Leaving, which a member says of itself, and forgetting, which an operator does, continue its order.
 */
const table: [MemberState | 'unknown', MemberState, string, [MemberState, MemberState, MemberState]][] = [
  ['unknown', 'alive', 'the first claim is taken', ['alive', 'alive', 'alive']],
  ['unknown', 'suspect', 'the first claim is taken', ['suspect', 'suspect', 'suspect']],
  ['unknown', 'dead', 'the first claim is taken', ['dead', 'dead', 'dead']],
  ['unknown', 'left', 'the first claim is taken', ['left', 'left', 'left']],
  ['unknown', 'forgotten', 'the first claim is taken', ['forgotten', 'forgotten', 'forgotten']],
  ['alive', 'alive', 'alive overrides alive of an older incarnation', ['alive', 'alive', 'alive']],
  ['alive', 'suspect', 'suspect overrides alive of no newer incarnation', ['alive', 'suspect', 'suspect']],
  ['alive', 'dead', 'dead overrides alive of no newer incarnation', ['alive', 'dead', 'dead']],
  ['alive', 'left', 'left overrides alive of no newer incarnation', ['alive', 'left', 'left']],
  [
    'alive',
    'forgotten',
    'forgotten overrides alive of no newer incarnation',
    ['alive', 'forgotten', 'forgotten'],
  ],
  ['suspect', 'alive', 'alive overrides suspect of an older incarnation', ['suspect', 'suspect', 'alive']],
  [
    'suspect',
    'suspect',
    'suspect overrides suspect of an older incarnation',
    ['suspect', 'suspect', 'suspect'],
  ],
  ['suspect', 'dead', 'dead overrides suspect of no newer incarnation', ['suspect', 'dead', 'dead']],
  ['suspect', 'left', 'left overrides suspect of no newer incarnation', ['suspect', 'left', 'left']],
  [
    'suspect',
    'forgotten',
    'forgotten overrides suspect of no newer incarnation',
    ['suspect', 'forgotten', 'forgotten'],
  ],
  ['dead', 'alive', 'only a newer incarnation brings the dead back', ['dead', 'dead', 'alive']],
  ['dead', 'suspect', 'only a newer incarnation brings the dead back', ['dead', 'dead', 'suspect']],
  ['dead', 'dead', 'dead stays dead', ['dead', 'dead', 'dead']],
  ['dead', 'left', 'left overrides dead of no newer incarnation', ['dead', 'left', 'left']],
  [
    'dead',
    'forgotten',
    'forgotten overrides dead of no newer incarnation',
    ['dead', 'forgotten', 'forgotten'],
  ],
  ['left', 'alive', 'only a newer incarnation comes back after leaving', ['left', 'left', 'alive']],
  ['left', 'suspect', 'only a newer incarnation comes back after leaving', ['left', 'left', 'suspect']],
  ['left', 'dead', 'who left is not dead but in a newer incarnation', ['left', 'left', 'dead']],
  ['left', 'left', 'left stays left', ['left', 'left', 'left']],
  [
    'left',
    'forgotten',
    'forgotten overrides left of no newer incarnation',
    ['left', 'forgotten', 'forgotten'],
  ],
  ['forgotten', 'alive', 'only a newer incarnation is remembered again', ['forgotten', 'forgotten', 'alive']],
  [
    'forgotten',
    'suspect',
    'only a newer incarnation is remembered again',
    ['forgotten', 'forgotten', 'suspect'],
  ],
  ['forgotten', 'dead', 'only a newer incarnation is remembered again', ['forgotten', 'forgotten', 'dead']],
  ['forgotten', 'left', 'only a newer incarnation is remembered again', ['forgotten', 'forgotten', 'left']],
  ['forgotten', 'forgotten', 'forgotten stays forgotten', ['forgotten', 'forgotten', 'forgotten']],
];
const ages = ['an older', 'the same', 'a newer'] as const;

for (const [known, claimed, rule, expected] of table) {
  for (const [index, age] of ages.entries()) {
    test(`${rule}: ${known}, then ${claimed} of ${age} incarnation, is ${expected[index]}`, () => {
      const self = node();
      if (known !== 'unknown')
        self.step({ kind: 'packet', packet: packet('b', [update('m', known, 10)]) }, 0);
      const effects = self.step(
        { kind: 'packet', packet: packet('b', [update('m', claimed, 9 + index)]) },
        1,
      );
      const state = expected[index];
      const member = self.member('m');
      assert.equal(member?.state, state === 'forgotten' ? undefined : state);
      const changed = effects.some(({ kind }) => kind === 'changed');
      const taken =
        known === 'unknown' || index === 2 || (index === 1 && claimed === state && known !== claimed);
      assert.equal(changed, taken, 'a change is told exactly when the claim was taken');
      if (member !== undefined) assert.equal(member.incarnation, taken ? 9 + index : 10);
    });
  }
}

for (const state of ['suspect', 'dead', 'left', 'forgotten'] as const) {
  for (const [incarnation, refuted] of [
    [99, false],
    [100, true],
    [101, true],
  ] as const) {
    test(`this node ${refuted ? 'refutes' : 'ignores'} that it is ${state} in incarnation ${incarnation} of 100`, () => {
      const self = node();
      self.step({ kind: 'packet', packet: packet('b', [update('self', state, incarnation)]) }, 0);
      assert.equal(self.member('self')?.state, 'alive');
      assert.equal(self.member('self')?.incarnation, refuted ? incarnation + 1 : 100);
    });
  }
}

test('another node under the same id is reported; a past life of this one, from before its clock was set back, is not', () => {
  for (const [advertiseAddress, reported] of [
    ['elsewhere:7946', true],
    ['self:7946', false],
  ] as const) {
    const self = node();
    const other = { ...update('self', 'alive', 500), meta: { ...meta('self', 500), advertiseAddress } };
    const effects = self.step({ kind: 'packet', packet: packet('b', [other]) }, 0);
    assert.equal(
      effects.some(({ kind }) => kind === 'idConflict'),
      reported,
    );
    assert.ok(
      (self.member('self')?.incarnation ?? 0) > 600,
      'this life outranks what the other claimed later, too',
    );
  }
});

test('an unanswered probe asks relays after its timeout, suspects at its end and kills after the suspicion', () => {
  const self = node();
  self.step({ kind: 'packet', packet: packet('b', [update('b', 'alive', 10), update('c', 'alive', 10)]) }, 0);
  const trace: string[] = [];
  let target = '';
  for (let nowMs = 0; nowMs <= 8_000 && target !== 'done'; nowMs += 100) {
    for (const effect of self.step({ kind: 'tick' }, nowMs)) {
      if (effect.kind === 'changed') trace.push(`${effect.member.state}`);
      if (effect.kind !== 'send') continue;
      const { body } = effect.packet;
      if (body.kind === 'ping' && target === '') target = body.target;
      if (body.kind === 'ping' && body.target === target) trace.push('ping');
      if (body.kind === 'pingRequest' && body.target === target) trace.push('pingRequest');
      // Everyone but the target answers.
      if (body.kind === 'ping' && body.target !== target) {
        self.step(
          { kind: 'packet', packet: packet(body.target, [], { kind: 'ack', sequence: body.sequence }) },
          nowMs,
        );
      }
    }
    if (trace.at(-1) === 'dead') {
      assert.ok(nowMs <= 6_000, `dead after ${nowMs} ms`);
      break;
    }
  }
  assert.deepEqual(trace.slice(0, 3), ['ping', 'pingRequest', 'suspect']);
  assert.equal(trace.at(-1), 'dead');
});

test('a refused connection asks the relays at once', () => {
  const self = node();
  self.step({ kind: 'packet', packet: packet('b', [update('b', 'alive', 10), update('c', 'alive', 10)]) }, 0);
  let address = '';
  for (let nowMs = 0; address === ''; nowMs += 100) {
    for (const sent of sends(self.step({ kind: 'tick' }, nowMs)))
      if (sent.packet.body.kind === 'ping') address = sent.address;
  }
  const effects = self.step({ kind: 'unreachable', address }, 1);
  assert.deepEqual(
    sends(effects).map(({ packet: { body } }) => body.kind),
    ['pingRequest'],
  );
});

test("a relayed probe is acknowledged to its requester, with the requester's sequence number", () => {
  const self = node();
  const body: GossipBody = { kind: 'pingRequest', sequence: 77, target: 'm', targetAddress: 'm:7946' };
  const [ping] = sends(self.step({ kind: 'packet', packet: packet('b', [], body) }, 0));
  assert.equal(ping?.address, 'm:7946');
  assert.ok(ping.packet.body.kind === 'ping');
  const ack: GossipBody = { kind: 'ack', sequence: ping.packet.body.sequence };
  const [response] = sends(self.step({ kind: 'packet', packet: packet('m', [], ack) }, 1));
  assert.equal(response?.address, 'b:7946');
  assert.deepEqual(response.packet.body, { kind: 'ack', sequence: 77 });
});

test('a ping for another id at this address is not answered', () => {
  const body: GossipBody = { kind: 'ping', sequence: 1, target: 'former' };
  assert.deepEqual(sends(node().step({ kind: 'packet', packet: packet('b', [], body) }, 0)), []);
});

test('a node that is alone tries all seed addresses for ever, backing off', () => {
  const self = node();
  const times: number[] = [];
  for (let nowMs = 0; nowMs < 60_000; nowMs += 100) {
    if (self.step({ kind: 'tick' }, nowMs).some(({ kind }) => kind === 'resolveSeeds')) times.push(nowMs);
  }
  assert.ok(times.length > 10 && times.length < 25, `${times.length} attempts in a minute`);
  const joined = sends(self.step({ kind: 'seeds', addresses: ['x:1', 'x:2'] }, 60_000));
  assert.deepEqual(
    joined.map(({ address, packet: { body } }) => [address, body.kind]),
    [
      ['x:1', 'digest'],
      ['x:2', 'digest'],
    ],
  );
});

test('a leaving node announces it at once and does not refute its own leave', () => {
  const self = node();
  self.step({ kind: 'packet', packet: packet('b', [update('b', 'alive', 10)]) }, 0);
  const told = sends(self.step({ kind: 'leave' }, 1));
  assert.ok(told.some(({ packet: { updates } }) => updates.some(({ state }) => state === 'left')));
  self.step({ kind: 'packet', packet: packet('b', [update('self', 'dead', 500)]) }, 2);
  assert.equal(self.member('self')?.state, 'left');
});

test('confirmations shorten a suspicion from six times the minimum to the minimum, and never below', () => {
  const at = (members: number, confirmations: number): number =>
    Math.round(suspicionTimeoutMs(defaultGossipOptions, members, confirmations));
  assert.equal(at(3, 0), 3_000);
  assert.equal(at(5, 0), 18_000);
  assert.ok(at(5, 1) < 9_000 && at(5, 1) > 3_000);
  assert.equal(at(5, 2), 3_000);
  assert.equal(at(5, 9), 3_000);
  assert.equal(at(100, 2), 6_000);
});

test('updates on one packet are bounded and each ends its life after its transmissions', () => {
  const self = node();
  const many = Array.from({ length: 100 }, (_, i) => update(`m${i}`, 'alive', 10));
  self.step({ kind: 'packet', packet: packet('b', many) }, 0);
  let total = 0;
  for (let nowMs = 0; nowMs < 60_000; nowMs += 200) {
    for (const { packet: sent } of sends(self.step({ kind: 'tick' }, nowMs))) {
      if (sent.body.kind === 'digest') continue;
      assert.ok(sent.updates.length <= 17);
      total += sent.updates.filter(({ state, by }) => state === 'alive' && by === 'c').length;
    }
  }
  assert.ok(total > 0 && total <= 100 * 4 * 3, `${total} transmissions`);
});

test('a node that was paused suspects nobody for the responses that it missed', () => {
  const self = node();
  self.step(
    { kind: 'packet', packet: packet('b', [update('b', 'alive', 10), update('m', 'suspect', 10)]) },
    0,
  );
  let pinged = false;
  let nowMs = 0;
  for (; !pinged; nowMs += 100) {
    const pings = sends(self.step({ kind: 'tick' }, nowMs)).filter(
      ({ packet: { body } }) => body.kind === 'ping',
    );
    pinged = pings.some(({ address }) => address === 'b:7946');
  }
  self.step({ kind: 'tick' }, nowMs + 60_000);
  assert.equal(self.member('b')?.state, 'alive');
  assert.equal(self.member('m')?.state, 'suspect');
});

/** Lets nodes, by their addresses, talk until nothing is under way; returns the packets. */
function converse(
  nodes: Readonly<Record<string, GossipNode>>,
  first: readonly GossipEffect[],
): GossipPacket[] {
  const underWay = sends(first);
  for (let at = 0; at < underWay.length; at++) {
    const { address, packet: sent } = underWay[at] as (typeof underWay)[number];
    const effects = nodes[address]?.step({ kind: 'packet', packet: sent }, 1) ?? [];
    underWay.push(...sends(effects));
  }
  return underWay.map(({ packet: sent }) => sent);
}

test('a joiner learns of any number of members in packets of bounded size, and then both sides agree', () => {
  const joiner = new GossipNode(meta('joiner'), defaultGossipOptions, 0, seededRandom(2));
  const seed = node();
  for (let from = 0; from < 1_000; from += 100) {
    const updates = Array.from({ length: 100 }, (_, i) => update(`m${from + i}`, 'alive', 10));
    seed.step({ kind: 'packet', packet: packet('b', updates) }, 0);
  }
  const nodes = { 'joiner:7946': joiner, 'self:7946': seed };
  const packets = converse(nodes, joiner.step({ kind: 'seeds', addresses: ['self:7946'] }, 1));
  assert.equal(joiner.members().length, 1_002);
  assert.equal(seed.members().length, 1_002);
  assert.ok(packets.every(({ updates }) => updates.length <= 128));
  const again = converse(nodes, joiner.step({ kind: 'seeds', addresses: ['self:7946', 'other:1'] }, 1));
  assert.equal(again.length, 1, 'a stranger is asked');
  const digest = again[0] as GossipPacket;
  assert.deepEqual(
    sends(seed.step({ kind: 'packet', packet: digest }, 1)),
    [],
    'who agrees has nothing to say',
  );
});

test('a digest exchange updates both nodes, whichever started it', () => {
  const one = new GossipNode(meta('one'), defaultGossipOptions, 0, seededRandom(2));
  const two = new GossipNode(meta('two'), defaultGossipOptions, 0, seededRandom(3));
  one.step({ kind: 'packet', packet: packet('b', [update('x', 'alive', 5), update('y', 'dead', 5)]) }, 0);
  two.step({ kind: 'packet', packet: packet('b', [update('x', 'left', 6), update('z', 'alive', 1)]) }, 0);
  const nodes = { 'one:7946': one, 'two:7946': two };
  converse(nodes, one.step({ kind: 'seeds', addresses: ['two:7946'] }, 1));
  for (const self of [one, two]) {
    const states = self.members().map(({ meta: { id }, state }) => `${id} ${state}`);
    assert.deepEqual(states.sort(), ['one alive', 'two alive', 'x left', 'y dead', 'z alive']);
  }
});

test('a dead member is dropped a day after it died, also on nodes that learned of it late', () => {
  const dayMs = defaultGossipOptions.reapAfterMs;
  const self = node();
  const gone = { ...update('m', 'dead', 10), ageMs: dayMs - 60_000 };
  self.step({ kind: 'packet', packet: packet('b', [gone]) }, 0);
  assert.equal(self.member('m')?.state, 'dead');
  for (let nowMs = 0; nowMs <= 120_000; nowMs += 1_000) self.step({ kind: 'tick' }, nowMs);
  assert.equal(self.member('m'), undefined);
  self.step({ kind: 'packet', packet: packet('b', [{ ...gone, ageMs: dayMs + 1 }]) }, 120_000);
  assert.equal(self.member('m'), undefined, 'nobody brings it back');
});

test('an operator can have a member forgotten that is gone, and none that lives', () => {
  const self = node();
  self.step({ kind: 'packet', packet: packet('b', [update('m', 'dead', 10), update('n', 'alive', 10)]) }, 0);
  self.step({ kind: 'forget', id: 'n' }, 1);
  assert.equal(self.member('n')?.state, 'alive');
  self.step({ kind: 'forget', id: 'm' }, 1);
  assert.equal(self.member('m'), undefined);
  self.step({ kind: 'packet', packet: packet('b', [update('m', 'dead', 10)]) }, 2);
  assert.equal(self.member('m'), undefined, 'who has not heard of it yet does not bring it back');
  self.step({ kind: 'packet', packet: packet('b', [update('m', 'alive', 11)]) }, 3);
  assert.equal(self.member('m')?.state, 'alive', 'but it can come back itself');
});

test('a relay that hears nothing says so, at once when nobody listens at the target', () => {
  const body: GossipBody = { kind: 'pingRequest', sequence: 77, target: 'm', targetAddress: 'm:7946' };
  const nack = [{ address: 'b:7946', body: { kind: 'nack', sequence: 77 } }];
  const said = (effects: readonly GossipEffect[]): object[] =>
    sends(effects)
      .filter(({ packet: sent }) => sent.body.kind === 'nack')
      .map(({ address, packet: sent }) => ({ address, body: sent.body }));
  const patient = node();
  patient.step({ kind: 'packet', packet: packet('b', [], body) }, 0);
  assert.deepEqual(said(patient.step({ kind: 'tick' }, 399)), []);
  assert.deepEqual(said(patient.step({ kind: 'tick' }, 400)), nack);
  const refused = node();
  refused.step({ kind: 'packet', packet: packet('b', [], body) }, 0);
  assert.deepEqual(said(refused.step({ kind: 'unreachable', address: 'm:7946' }, 1)), nack);
});

/** Probes that a node begins within a minute in which nobody answers but, if so, the relays with nacks. */
function probesInSilence(relaysResponse: boolean): number {
  const self = node();
  const members = Array.from({ length: 30 }, (_, i) => update(`m${i}`, 'alive', 10));
  self.step({ kind: 'packet', packet: packet('b', members) }, 0);
  let probes = 0;
  for (let nowMs = 0; nowMs < 20_000; nowMs = Math.max(nowMs + 1, self.dueMs)) {
    for (const { packet: sent } of sends(self.step({ kind: 'tick' }, nowMs))) {
      if (sent.body.kind === 'ping') probes++;
      if (sent.body.kind !== 'pingRequest' || !relaysResponse) continue;
      const response = packet('r', [], { kind: 'nack', sequence: sent.body.sequence });
      self.step({ kind: 'packet', packet: response }, nowMs);
    }
  }
  return probes;
}

test('a node that hears nobody considers itself slow and probes less; dead targets alone do not count', () => {
  assert.equal(probesInSilence(true), 20);
  assert.ok(probesInSilence(false) <= 5);
});

test('a node that is alone is woken for nothing but its seeds, and without seeds never', () => {
  const lonely = new GossipNode(
    meta('self'),
    { ...defaultGossipOptions, hasSeeds: false },
    0,
    seededRandom(1),
  );
  lonely.step({ kind: 'tick' }, 0);
  assert.equal(lonely.dueMs, Number.POSITIVE_INFINITY);
  lonely.step({ kind: 'packet', packet: packet('b', [update('b', 'left', 10)]) }, 5);
  assert.equal(lonely.dueMs, 5 + defaultGossipOptions.reapAfterMs, 'nobody looks for who left');
  lonely.step({ kind: 'tick' }, lonely.dueMs);
  assert.equal(lonely.members().length, 1);
  assert.equal(lonely.dueMs, Number.POSITIVE_INFINITY);
  const seeking = node();
  for (let nowMs = 0; nowMs < 60_000; nowMs = seeking.dueMs) {
    const effects = seeking.step({ kind: 'tick' }, nowMs);
    assert.deepEqual(effects, [{ kind: 'resolveSeeds' }]);
  }
});

test('after a tick nothing is due that it could have done', () => {
  const self = node();
  self.step({ kind: 'packet', packet: packet('b', [update('b', 'alive', 10), update('c', 'alive', 10)]) }, 0);
  for (let tick = 0; tick < 200; tick++) {
    const nowMs = self.dueMs;
    self.step({ kind: 'tick' }, nowMs);
    assert.ok(self.dueMs > nowMs, `due again at ${nowMs}`);
  }
});
