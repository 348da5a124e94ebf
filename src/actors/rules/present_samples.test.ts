import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { ClusterView } from '../../storage/shards/index.ts';
import { PresentSamples } from './present_samples.ts';

test('a shard has all samples since its in-sync replicas were last replaced together', () => {
  const clock = new VirtualClock();
  const view = new ClusterView('a', 1, clock);
  const present = new PresentSamples(view, clock);
  let version = 0;
  /** Each letter is a node. Returns the age in seconds of the oldest samples that are all present. */
  const ageAfter = (inSync: string, holders: string, live: string): number => {
    const replicas = [...inSync];
    const entry = { owner: inSync[0] as string, epoch: 1, replicas, inSync: replicas, holders: [...holders] };
    view.update({ self: 'a', table: { version: ++version, shards: [entry] }, live: [...live] });
    clock.advance(1_000);
    return (clock.nowMs() - present.lookup()()) / 1000;
  };
  assert.equal(ageAfter('bc', '', 'abc'), Infinity);
  assert.equal(ageAfter('c', 'b', 'ac'), Infinity);
  assert.equal(ageAfter('a', 'bc', 'a'), 1);
  assert.equal(ageAfter('ad', 'bc', 'ad'), 2);
  assert.equal(ageAfter('d', 'abc', 'd'), 3);
  assert.equal(ageAfter('d', 'abc', 'bd'), 2, 'a former owner may answer alone');
  assert.equal(ageAfter('d', 'abc', 'b'), -Infinity);
  assert.equal(ageAfter('db', '', 'bd'), Infinity);
});

test('while other nodes may have a quorum, only the samples since this node lost it are present', () => {
  const clock = new VirtualClock();
  const view = new ClusterView('a', 1, clock);
  const present = new PresentSamples(view, clock);
  const shards = [{ owner: 'a', epoch: 1, replicas: ['a', 'b'], inSync: ['a', 'b'], holders: [] }];
  const update = (lacksQuorum: boolean): void => {
    view.update({ self: 'a', table: { version: 1, shards }, live: ['a', 'b'], lacksQuorum });
    clock.advance(1_000);
  };
  update(false);
  assert.equal(present.lookup()(), -Infinity);
  assert.equal(present.lookup({ isTableOld: true })(), Infinity, 'the node may not have noticed yet');
  const lostMs = clock.nowMs();
  update(true);
  update(true);
  assert.equal(present.lookup({ isTableOld: true })(), lostMs);
  assert.equal(present.lookup({ isTableOld: true, isLostEverywhere: true })(), -Infinity);
  update(false);
  assert.equal(present.lookup()(), -Infinity);
});
