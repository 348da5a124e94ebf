import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import type { Outcome } from '../alertmanager/index.ts';
import { LeaderHandoff } from './leader_handoff.ts';

function outcome(groupKey: string, key: string, isDelivered = true): Outcome {
  const entry = { receiver: 'r', integration: 'webhook', index: 0, groupKey, firing: [], resolved: [] };
  const delivered = isDelivered ? { ...entry, timestampMs: 1, expiresAtMs: 2 } : undefined;
  return { kind: 'outcome', key, atMs: 1, entry: delivered };
}

function handoffTo(
  sendOutcome: (outcome: Outcome) => Promise<void>,
  clock = new VirtualClock(),
): LeaderHandoff {
  const unused = (): never => assert.fail('only outcomes are handed off');
  const others = { hasLeader: () => true, sendLate: unused, sendAlerts: unused };
  return new LeaderHandoff({ ...others, sendOutcome, clock, log: silentLogger });
}

test('the last outcome of each group is reported once, and again if the report failed', async () => {
  const clock = new VirtualClock();
  const told: string[] = [];
  let isThere = false;
  const handoff = handoffTo(async ({ key }) => {
    if (!isThere) throw new Error('nobody leads');
    told.push(key);
  }, clock);
  handoff.add([outcome('g', '1'), outcome('h', '2'), outcome('g', '3'), outcome('i', '4', false)], []);
  await new Promise(setImmediate);
  isThere = true;
  handoff.send();
  do await new Promise(setImmediate);
  while (clock.runNext(Number.POSITIVE_INFINITY));
  assert.deepEqual([told, handoff.isSending], [['3', '2'], false]);
});

test('a hundred outcomes are reported in one round trip', async () => {
  let reported = 0;
  const outcomes = Array.from({ length: 100 }, (_, i) => outcome(`g${i}`, `${i}`));
  handoffTo(() => new Promise(() => reported++)).add(outcomes, []);
  await new Promise(setImmediate);
  assert.equal(reported, 100);
});
