import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Outcome } from '../alertmanager/index.ts';
import { UncommittedOutcomes } from './uncommitted_outcomes.ts';

function outcome(groupKey: string, key: string, isDelivered = true): Outcome {
  const entry = { receiver: 'r', integration: 'webhook', index: 0, groupKey, firing: [], resolved: [] };
  const delivered = isDelivered ? { ...entry, timestampMs: 1, expiresAtMs: 2 } : undefined;
  return { kind: 'outcome', key, atMs: 1, entry: delivered };
}

test('the last outcome of each group is reported once, and again if the report failed', async () => {
  const outcomes = new UncommittedOutcomes();
  for (const each of [outcome('g', '1'), outcome('h', '2'), outcome('g', '3'), outcome('i', '4', false)]) {
    outcomes.add(each);
  }
  const told: string[] = [];
  let isThere = false;
  const tell = async ({ key }: Outcome): Promise<void> => {
    if (!isThere) throw new Error('nobody leads');
    told.push(key);
  };
  await assert.rejects(outcomes.bring(tell));
  isThere = true;
  await outcomes.bring(tell);
  await outcomes.bring(tell);
  assert.deepEqual(told, ['2', '3']);
});

test('a hundred outcomes are reported in one round trip', () => {
  const outcomes = new UncommittedOutcomes();
  for (let i = 0; i < 100; i++) outcomes.add(outcome(`g${i}`, `${i}`));
  let reported = 0;
  void outcomes.bring(() => new Promise(() => reported++));
  assert.equal(reported, 100);
});
