import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import { CrashChecks } from './crash_checks.ts';
import { MemberList } from './member_list.ts';
import { defaultGossipOptions } from './options.ts';
import type { Member, MemberMeta } from './types.ts';

interface Scene {
  /** How the member's address treats a ping. */
  readonly direct: 'refuses' | 'silent' | 'acks';
  /** What the relays report; absent in a cluster of two. */
  readonly relays?: 'nack' | 'ack' | 'silent';
  /** When this node notices that it has stood still, or hears of a newer incarnation. */
  readonly stalledAtMs?: number;
  readonly restartedAtMs?: number;
}

/** When the member is declared dead after its connection has closed at time 0; undefined if it is not. */
function deadAtMs({ direct, relays, stalledAtMs, restartedAtMs }: Scene): number | undefined {
  const members = new MemberList('self', seededRandom(1));
  const announce = (id: string, incarnation: number): unknown => {
    const meta = { id, advertiseAddress: id } as unknown as MemberMeta;
    return members.apply({ meta, state: 'alive', incarnation, by: id, ageMs: 0 }, 0);
  };
  for (const id of ['self', 'peer', ...(relays === undefined ? [] : ['relay'])]) announce(id, 1);
  const peer = (): Member => members.get('peer') as Member;
  const responses: (() => void)[] = [];
  let [nowMs, sequences] = [0, 0];
  let verdictMs: number | undefined;
  const checks: CrashChecks = new CrashChecks(defaultGossipOptions, members, {
    nextSequence: () => ++sequences,
    crashed: (_, atMs) => {
      verdictMs ??= atMs;
    },
    send: (address, body) => {
      const response = address === 'peer' ? direct : relays;
      if (!('sequence' in body) || response === 'silent') return;
      if (response === 'refuses') responses.push(() => checks.disconnected(peer(), true, nowMs));
      else responses.push(() => checks[response === 'nack' ? 'nack' : 'ack'](body.sequence));
    },
  });
  checks.disconnected(peer(), false, 0);
  for (; nowMs < 10_000 && verdictMs === undefined; nowMs += 100) {
    if (nowMs === restartedAtMs) announce('peer', 2);
    checks.tick(nowMs, nowMs === stalledAtMs);
    for (const respond of responses.splice(0)) respond();
  }
  return verdictMs;
}

const cases: readonly [string, Scene, number | undefined][] = [
  ['refused connections mean a crash after a second', { direct: 'refuses', relays: 'nack' }, 1_000],
  ['so they do without any relay', { direct: 'refuses' }, 1_000],
  ['silence after a closed connection means a crash after two', { direct: 'silent', relays: 'nack' }, 2_000],
  ['a member that responds again is alive', { direct: 'acks', relays: 'nack' }, undefined],
  ['so is one that a relay reaches', { direct: 'refuses', relays: 'ack' }, undefined],
  ['a node that reaches no relay declares nobody dead', { direct: 'refuses', relays: 'silent' }, undefined],
  [
    'a node that has stood still starts over',
    { direct: 'silent', relays: 'nack', stalledAtMs: 2_000 },
    4_000,
  ],
  [
    'a restarted member gets the whole time',
    { direct: 'refuses', relays: 'nack', restartedAtMs: 900 },
    1_900,
  ],
];

for (const [name, scene, expectedMs] of cases) test(name, () => assert.equal(deadAtMs(scene), expectedMs));
