import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type JobPlacement, type PlacementRule, unsettledMs } from '../../lib/model/index.ts';
import { emptyTable } from '../ring/shard_table.ts';
import { computeTable } from '../ring/table.ts';
import { ControlState } from './control_state.ts';
import { factsOfId, type SettableStatus } from './members.ts';

const marginMs = 12 * 60_000;
const keptMs = 1_000_000;
/** Until the last block with such samples is dropped. */
const goneMs = keptMs + 26 * 3_600_000;
const byPath: readonly PlacementRule[] = [{ job: 'big', labels: ['path'] }];

class Group {
  readonly state = new ControlState();
  /** Commands so far: the time. */
  #nowMs = 0;

  constructor(...ids: string[]) {
    const members = ids.map(factsOfId);
    const ring = ids.map((id) => ({ id, zone: '', availability: 'present' as const }));
    this.state.apply({ kind: 'setTable', table: computeTable(emptyTable(4), ring, 1), members });
  }

  get since(): number {
    return this.state.table?.placement?.since ?? 0;
  }

  get jobs(): readonly JobPlacement[] | undefined {
    return this.state.table?.placement?.jobs;
  }

  /** Reports that the node has configured these rules, and uses those in force. */
  report(nodeId: string, rules: readonly PlacementRule[], since = this.since): readonly string[] {
    const report = { nodeId, rules, since, atMs: ++this.#nowMs, keptMs };
    return this.state.apply({ kind: 'reportPlacement', report });
  }

  set(nodeId: string, status: SettableStatus): void {
    this.state.apply({ kind: 'setMember', nodeId, status });
  }
}

test('rules are in force when more than half of the members have them, and one with an old configuration changes nothing', () => {
  const group = new Group('a', 'b', 'c');
  const version = group.state.table?.version ?? 0;
  assert.deepEqual(group.report('a', byPath), []);
  assert.equal(group.jobs, undefined);
  assert.deepEqual(group.report('stranger', byPath), []);
  assert.deepEqual(group.report('b', byPath), ['table']);
  assert.deepEqual(group.jobs, [{ job: 'big', labels: ['path'], mixedUntilMs: unsettledMs }]);
  assert.equal(group.since, version + 1);
  assert.deepEqual(group.report('c', []), []);
  assert.deepEqual(
    group.report('a', [{ job: 'big', labels: ['code'] }]),
    [],
    'three opinions: nothing changes',
  );
  assert.deepEqual(group.jobs, [{ job: 'big', labels: ['path'], mixedUntilMs: unsettledMs }]);
});

test('samples count as mixed until every member that may store any uses the new rules', () => {
  const group = new Group('a', 'b', 'c');
  for (const id of ['a', 'b']) group.report(id, byPath);
  for (const id of ['a', 'b']) assert.deepEqual(group.report(id, byPath), []);
  assert.equal(group.jobs?.[0]?.mixedUntilMs, unsettledMs);
  const { since } = group;
  assert.deepEqual(group.report('c', []), ['table']);
  assert.deepEqual(group.jobs, [{ job: 'big', labels: ['path'], mixedUntilMs: 5 + marginMs }]);
  assert.equal(group.since, since, 'the same rules');
});

test('nobody waits for a member that is forgotten', () => {
  const group = new Group('a', 'b', 'c');
  const table = computeTable(
    group.state.table ?? emptyTable(4),
    ['a', 'b', 'c'].map((id) => ({ id, zone: '', availability: id === 'c' ? 'lost' : 'present' })),
    1,
  );
  group.state.apply({ kind: 'setTable', table, members: [] });
  for (const id of ['a', 'b', 'a', 'b']) group.report(id, byPath);
  assert.equal(group.jobs?.[0]?.mixedUntilMs, unsettledMs);
  group.set('c', 'forgotten');
  assert.equal(group.jobs?.[0]?.mixedUntilMs, 4 + marginMs);
});

test('rules that are gone are remembered as long as samples are kept', () => {
  const group = new Group('a');
  group.report('a', byPath);
  group.report('a', byPath);
  group.report('a', []);
  assert.deepEqual(group.jobs, [{ job: 'big', labels: [], mixedUntilMs: unsettledMs }]);
  group.report('a', []);
  const mixedUntilMs = 4 + marginMs;
  assert.deepEqual(group.jobs, [{ job: 'big', labels: [], mixedUntilMs }]);
  assert.deepEqual(group.state.apply({ kind: 'expire', nowMs: mixedUntilMs + goneMs }), []);
  assert.deepEqual(group.state.apply({ kind: 'expire', nowMs: mixedUntilMs + goneMs + 1 }), ['table']);
  assert.deepEqual(group.jobs, []);
});

test('the history of rules in force is forgotten, the rules are not; another change has a history of its own', () => {
  const group = new Group('a');
  const both: PlacementRule[] = [...byPath, { job: 'huge', labels: ['code'] }];
  group.report('a', byPath);
  group.report('a', byPath);
  group.state.apply({ kind: 'expire', nowMs: marginMs + 2 * goneMs });
  assert.deepEqual(group.jobs, [{ job: 'big', labels: ['path'], mixedUntilMs: 0 }]);
  group.report('a', both);
  assert.deepEqual(group.jobs, [
    { job: 'big', labels: ['path'], mixedUntilMs: 0 },
    { job: 'huge', labels: ['code'], mixedUntilMs: unsettledMs },
  ]);
});

test('a snapshot keeps the rules and the reports', () => {
  const group = new Group('a');
  group.report('a', byPath);
  const snapshot = group.state.snapshot();
  const restored = new ControlState();
  restored.restore(snapshot);
  assert.deepEqual(restored.table, group.state.table);
  assert.deepEqual(restored.placement.reportOf('a')?.rules, byPath);
});
