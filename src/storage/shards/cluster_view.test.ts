import assert from 'node:assert/strict';
import test from 'node:test';
import { type ShardEntry, type ShardTable, singleEntry } from '../../cluster/index.ts';
import { type Assignment, StaleTableError } from '../../lib/model/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { ClusterView } from './cluster_view.ts';

const entry = singleEntry;
const tableOf = (version: number, ...shards: ShardEntry[]): ShardTable => ({ version, shards });

function world(): {
  clock: VirtualClock;
  view: ClusterView;
  set: (table: ShardTable, live?: string[]) => void;
} {
  const clock = new VirtualClock();
  const view = new ClusterView('a', 2, clock);
  view.setSettleTime(30_000);
  return { clock, view, set: (table, live = ['a', 'b']) => view.update({ self: 'a', table, live }) };
}

test('what a dead node held is settled once its living successor has owned it long enough', () => {
  const { clock, view, set } = world();
  set(tableOf(1, entry('dead', 1), entry('b', 1)), ['a', 'b', 'dead']);
  clock.advance(100_000);
  set(tableOf(2, entry('b', 2, ['b', 'dead']), entry('b', 1)));
  assert.deepEqual(view.assignment.missing, [{ nodeId: 'dead', shards: [0], isSettled: false }]);
  clock.advance(29_999);
  assert.equal(view.assignment.missing[0]?.isSettled, false);
  clock.advance(1);
  assert.equal(view.assignment.missing[0]?.isSettled, true);
});

test('a move between living nodes does not unsettle a dead one, but the death of the giver counts', () => {
  for (const ownedMs of [29_999, 30_000]) {
    const { clock, view, set } = world();
    const unsettled = () => view.assignment.missing.flatMap((one) => (one.isSettled ? [] : one.nodeId));
    set(tableOf(2, entry('b', 2, ['b', 'dead']), entry('a', 1)));
    clock.advance(ownedMs);
    const moved = tableOf(3, entry('a', 3, ['a', 'b', 'dead']), entry('a', 1));
    set(moved);
    assert.deepEqual(unsettled(), ownedMs < 30_000 ? ['dead'] : []);
    set(moved, ['a']);
    assert.ok(unsettled().includes('b'));
  }
});

test('a successor that is down settles nothing, and unrelated changes do not restart the timer', () => {
  const { clock, view, set } = world();
  const moved = entry('b', 2, ['b', 'dead']);
  set(tableOf(2, moved, entry('b', 1)), ['a']);
  clock.advance(60_000);
  assert.ok(view.assignment.missing.every(({ isSettled }) => !isSettled));
  set(tableOf(3, moved, entry('a', 2)));
  assert.equal(view.assignment.missing[0]?.isSettled, true);
});

test('a request is stale when one of its shards has changed owner since, or its table is no longer remembered', () => {
  const { view, set } = world();
  set(tableOf(5, entry('a', 1), entry('b', 1)));
  set(tableOf(6, entry('a', 1), entry('a', 2)));
  view.checkFresh(5, [0]);
  assert.throws(() => view.checkFresh(5, [0, 1]), StaleTableError);
  assert.throws(() => view.checkFresh(4, [0]), StaleTableError);
  view.checkFresh(6, [0, 1]);
  view.checkFresh(99, [0, 1]);
});

test('a former in-sync replica refuses older requests, unless it has a pending handoff', () => {
  const { view, set } = world();
  const copied = { ...entry('b', 1), replicas: ['b', 'a'], inSync: ['b', 'a'] };
  set(tableOf(5, copied, entry('b', 1)));
  set(tableOf(6, entry('b', 1), entry('b', 1)));
  assert.throws(() => view.checkFresh(5, [0]), StaleTableError);
  view.checkFresh(5, [1]);
  view.checkFresh(6, [0]);
  set(tableOf(7, entry('b', 1, ['a']), entry('b', 1)));
  view.checkFresh(5, [0]);
});

test('a request by older placement rules is stale, whatever shards it is about', () => {
  const { view, set } = world();
  set(tableOf(5, entry('a', 1), entry('b', 1)));
  const placement = { since: 6, jobs: [] };
  set({ ...tableOf(6, entry('a', 1), entry('b', 1)), placement });
  set({ ...tableOf(7, entry('a', 1), entry('b', 1)), placement });
  assert.throws(() => view.checkFresh(5, [0]), StaleTableError);
  view.checkFresh(6, [0]);
});

test('a version that was skipped here is judged by the one before it', () => {
  const { view, set } = world();
  set(tableOf(5, entry('a', 1), entry('b', 1)));
  set(tableOf(9, entry('a', 1), entry('a', 2)));
  view.checkFresh(7, [0]);
  assert.throws(() => view.checkFresh(7, [1]), StaleTableError);
});

test('only so many past tables are remembered', () => {
  const { view, set } = world();
  for (let version = 1; version <= 200; version++) set(tableOf(version, entry('a', 1), entry('b', 1)));
  view.checkFresh(150, [0]);
  assert.throws(() => view.checkFresh(100, [0]), StaleTableError);
});

test('an older table is ignored, but the membership that comes with it is not', () => {
  const { view, set } = world();
  set(tableOf(6, entry('a', 2), entry('b', 1)));
  set(tableOf(5, entry('b', 1), entry('b', 1)), ['a']);
  assert.equal(view.table.version, 6);
  assert.equal(view.owns(0), true);
  assert.equal(view.isLive('b'), false);
});

test("a former in-sync replica's shard is released, unless the table was made without a quorum", () => {
  const { view } = world();
  const both = { ...entry('b', 1), replicas: ['b', 'a'], inSync: ['b', 'a'] };
  const live = ['a', 'b', 'c'];
  const moved = tableOf(2, { ...both, replicas: ['b', 'c'], inSync: ['b', 'c'] });
  view.update({ self: 'a', live, table: tableOf(1, both) });
  view.update({ self: 'a', live, table: moved });
  assert.equal(view.isReleased(0), true);
  view.update({ self: 'a', live, table: tableOf(2, entry('a', 1)), isProvisional: true });
  view.update({ self: 'a', live, table: moved });
  assert.equal(view.isReleased(0), false);
});

test('a waiter is woken by the next update, the delay or the signal, and leaves no timer', async () => {
  const { clock, view, set } = world();
  const byUpdate = view.changed(1_000);
  set(tableOf(1, entry('a', 1), entry('b', 1)));
  await byUpdate;
  const byTime = view.changed(1_000);
  clock.advance(1_000);
  await byTime;
  const abort = new AbortController();
  const bySignal = view.changed(1_000, abort.signal);
  abort.abort(new Error('enough'));
  await assert.rejects(bySignal, /enough/);
  await assert.rejects(view.changed(1_000, abort.signal), /enough/);
  assert.equal(clock.pending, 0);
});

test('a node that does not answer is left out for a while where others have everything', () => {
  const clock = new VirtualClock();
  const view = new ClusterView('a', 2, clock);
  const both = { owner: 'b', epoch: 1, replicas: ['b', 'c'], inSync: ['b', 'c'], holders: [] };
  const alone = { ...both, inSync: ['b'] };
  view.update({ self: 'a', live: ['a', 'b', 'c'], table: { version: 1, shards: [both, alone] } });
  const readers = (): string[] => view.assignment.whole.map(({ nodeId, shards }) => `${nodeId} ${shards}`);
  assert.deepEqual(readers(), ['b 0,1']);
  const nobody = new Set<string>();
  assert.equal(view.avoid('b', [1], nobody), false, 'nobody else has shard 1');
  assert.deepEqual(readers(), ['b 0,1']);
  assert.equal(view.avoid('b', [0, 1], new Set(['c'])), false, 'who could answer is silent, too');
  assert.equal(view.avoid('b', [0, 1], nobody), true, 'of shard 0 there is another copy');
  assert.deepEqual(readers(), ['c 0', 'b 1']);
  assert.equal(view.avoid('c', [0], nobody), true, 'who failed another query may answer this one');
  assert.deepEqual(
    view.assignmentWithout(new Set(['c'])).whole.map(({ nodeId, shards }) => `${nodeId} ${shards}`),
    ['b 0,1'],
  );
  clock.advance(60_000);
  assert.deepEqual(readers(), ['b 0,1']);
});

test('a slow node is read only without another replica, and a small query is read locally where possible', () => {
  const clock = new VirtualClock();
  const view = new ClusterView('a', 4, clock);
  const shard = (...inSync: string[]): ShardEntry => ({
    ...entry(inSync[0] ?? '', 1),
    replicas: inSync,
    inSync,
  });
  const shards = [shard('b', 'c'), shard('b'), shard('c', 'a'), shard('b', 'c')];
  view.update({ self: 'a', live: ['a', 'b', 'c'], table: { version: 1, shards } });
  const shown = ({ whole }: Assignment): string[] => whole.map((at) => `${at.nodeId} ${at.shards}`);
  assert.deepEqual(shown(view.assignment), ['b 0,1,3', 'c 2']);
  assert.deepEqual(shown(view.nearAssignment), ['b 0,1,3', 'a 2']);
  view.avoid('b', [0], new Set());
  assert.deepEqual(shown(view.assignment), ['c 0,2,3', 'b 1']);
  assert.deepEqual(shown(view.nearAssignment), ['c 0,3', 'b 1', 'a 2']);
  clock.advance(10_000);
  assert.deepEqual(shown(view.assignment), ['b 0,1,3', 'c 2']);
});

test('queries learn when the node loses its quorum, and when it regains it', () => {
  const { view, set } = world();
  set(tableOf(1, entry('a', 1), entry('b', 1)));
  for (const lacksQuorum of [false, true, false]) {
    view.update({ ...view.state, lacksQuorum });
    assert.equal(view.assignment.lacksQuorum, lacksQuorum);
  }
});
