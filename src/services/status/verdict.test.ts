import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ProblemCode, problemKinds } from '../../lib/base/index.ts';
import type { ClusterLayout, ClusterMemberView } from '../../server/api/index.ts';
import type { ClusterFacts } from './cluster_problems.ts';
import { verdictOf } from './verdict.ts';

const nowMs = Date.parse('2026-01-01T01:00:00Z');
const ago = (minutes: number): string => new Date(nowMs - minutes * 60_000).toISOString();
const member = (id: string, changes: Partial<ClusterMemberView> = {}): ClusterMemberView =>
  ({ id, state: 'alive', status: 'active', role: 'node', since: ago(1), ...changes }) as ClusterMemberView;
const shard = { shard: 0, owner: 'a', epoch: 1, holders: ['a'], replicas: ['a', 'b'], inSync: ['a', 'b'] };
const healthy: ClusterLayout = {
  name: 'test',
  self: 'a',
  leader: 'a',
  frozen: false,
  notifier: 'a',
  version: 1,
  members: ['a', 'b', 'c'].map((id) => member(id)),
  controlGroup: { id: 'g', term: 1, voters: ['a', 'b', 'c'] },
  shards: [shard],
  movements: [],
  placement: [],
};

const verdict = (changes: Partial<ClusterLayout>, facts: Partial<ClusterFacts> = {}) =>
  verdictOf({ view: { ...healthy, ...changes }, nowMs, ...facts });
const found = (...given: Parameters<typeof verdict>): string[] =>
  verdict(...given).problems.map(({ severity, code, nodes }) => [severity, code, ...nodes].join(' '));
const withC = (changes: Partial<ClusterMemberView>): Partial<ClusterLayout> => ({
  members: [member('a'), member('b'), member('c', changes)],
});

test('the verdict is ok only without any problem, including warnings', () => {
  assert.deepEqual(verdict({}), { state: 'ok', summary: 'all is well', problems: [] });
  const reported = { code: 'remote_write_refused', severity: 'warning', message: 'Refused' } as const;
  assert.deepEqual(verdict({ problems: ['a', 'b'].map((node) => ({ node, ...reported })) }), {
    state: 'warning',
    summary: '1 warning',
    problems: [
      {
        code: 'remote_write_refused',
        severity: 'warning',
        scope: 'node',
        nodes: ['a', 'b'],
        reason: 'Refused',
        ...problemKinds.remote_write_refused,
      },
    ],
  });
});

test('a note is listed, and all is well', () => {
  const problems = [
    { node: 'a', code: 'setting_without_effect', severity: 'note', message: 'Idle' },
  ] as const;
  const { notes, ...rest } = verdict({ problems });
  assert.deepEqual(rest, { state: 'ok', summary: 'all is well', problems: [] });
  assert.deepEqual(
    notes?.map(({ reason }) => reason),
    ['Idle'],
  );
});

test('errors come first, and a code of a later release is shown too', () => {
  const problems = [{ node: 'b', code: 'later' as ProblemCode, severity: 'error', message: 'New' }] as const;
  const { state, summary, problems: listed } = verdict({ ...withC({ state: 'suspect' }), problems });
  assert.deepEqual(
    [state, summary, listed.map(({ title }) => title)],
    ['error', '1 error, 1 warning', ['later', 'Node not responding']],
  );
});

for (const [changes, expected] of [
  [{ state: 'dead' }, ['error node_down c']],
  [{ state: 'left' }, ['warning node_stopped c']],
  [{ state: 'left', since: ago(3) }, ['error node_down c']],
  [{ state: 'left', since: ago(9), isStarting: true }, ['warning node_starting c']],
  [{ state: 'dead', maintenanceUntil: ago(-9) }, ['warning node_maintenance c']],
  [{ maintenanceUntil: ago(-9) }, []],
  [{ state: 'suspect' }, ['warning node_unresponsive c']],
  [{ status: 'draining' }, []],
  [{ status: 'drained' }, ['warning node_drained c']],
  [{ status: 'drained', state: 'left', since: ago(9) }, ['warning node_drained c']],
  [{ status: 'forgotten' }, ['warning node_drained c']],
  [{ status: 'forgotten', state: 'dead' }, []],
] as const) {
  test(`a member with ${JSON.stringify(changes)} gives [${expected}]`, () => {
    assert.deepEqual(found(withC(changes)), expected);
  });
}

test('a member that gossip does not know is down, and one that does not report is unresponsive', () => {
  assert.deepEqual(found({}, { unseen: ['d'], silent: ['b'] }), [
    'error node_down d',
    'warning node_unresponsive b',
  ]);
});

test('data is unavailable whenever queries would be incomplete', () => {
  const unavailable = 'error data_unavailable c';
  const stopped = withC({ state: 'left' });
  const gone = { members: [member('a'), member('b')] };
  const handoff = { shards: [{ ...shard, holders: ['a', 'c'] }] };
  assert.deepEqual(found(handoff), []);
  assert.deepEqual(found({ ...handoff, ...gone }), [unavailable]);
  assert.equal(found({ ...handoff, ...stopped })[0], unavailable);
  assert.equal(found(stopped, { unlisted: ['c'] })[0], unavailable);
  const alone = { ...shard, owner: 'c', holders: ['c'], replicas: ['c'], inSync: ['c'] };
  assert.deepEqual(found({ ...gone, shards: [alone] }), [unavailable]);
  assert.deepEqual(found({ ...withC({ role: 'witness' }), shards: [alone] }), [unavailable]);
});

test('the problem of a node that is down names it in the remedy, and says whether results are complete', () => {
  const down = (changes: Partial<ClusterLayout>) =>
    verdict({ ...withC({ state: 'dead' }), ...changes }).problems.find(({ code }) => code === 'node_down');
  assert.match(down({})?.remedy ?? '', /"torchring cluster forget c"/);
  assert.match(down({})?.reason ?? '', /^c is down: .*\. Query results stay complete$/);
  for (const changes of [{ shards: [{ ...shard, holders: ['a', 'c'] }] }, { frozen: true }])
    assert.doesNotMatch(down(changes)?.reason ?? 'complete', /complete/);
});

test('a replica that is not in sync is a warning, unless the one that it replaces still is', () => {
  assert.deepEqual(found({ shards: [{ ...shard, inSync: ['a'] }] }), ['warning shards_under_replicated']);
  assert.deepEqual(found({ shards: [{ ...shard, replicas: ['a', 'c'] }] }), []);
});

test('the reason for a lost quorum names the voters that are down, and who notifies', () => {
  const reason = (notifier: string | null) =>
    verdict({ ...withC({ state: 'dead' }), frozen: true, leader: null, notifier }).problems[0]?.reason ?? '';
  assert.match(reason(null), /^No quorum, 2 of 3 voters are up \(down: c\).* Notifications are on hold$/);
  assert.match(reason('a'), /a sends notifications; duplicates are possible$/);
  assert.deepEqual(found({ leader: null }), ['error no_leader']);
  assert.deepEqual(found({ controlGroup: null }), ['error awaiting_bootstrap']);
});

test('a cluster has outgrown its shards when its workers outnumber them', () => {
  const problemsOf = (nodes: number, shardCount: number, owners = nodes) => {
    const members = Array.from({ length: nodes }, (_, index) => member(`n${index}`));
    const shards = Array.from({ length: shardCount }, (_, index) => {
      const owner = `n${Math.floor((index * owners) / shardCount)}`;
      return { shard: index, owner, epoch: 1, holders: [owner], replicas: [owner], inSync: [owner] };
    });
    return verdict({ members, shards }, { workers: { count: 8, ofShard: (index) => index % 8 } }).problems;
  };
  const [problem] = problemsOf(50, 128);
  assert.match(problem?.reason ?? '', /outgrown its 128 shards: 272 of its 400 workers own none/);
  assert.match(problem?.remedy ?? '', /torchring cluster split/);
  assert.equal(problemsOf(17, 128).length, 1);
  assert.deepEqual(problemsOf(16, 128), []);
  assert.deepEqual(problemsOf(50, 1024), []);
  assert.deepEqual(problemsOf(5, 128, 1), [], 'four nodes have just joined');
});

test('a shortage of CPU that delays nothing is shown only when it lasts', () => {
  const overloaded = { node: 'a', code: 'overloaded', severity: 'warning', message: 'Late' } as const;
  assert.deepEqual(found({}, { starvedNodes: 3 }), []);
  assert.deepEqual(found({}, { starvedNodes: 3, isShortageLasting: true }), ['warning cpu_short']);
  assert.deepEqual(found({ problems: [overloaded] }, { starvedNodes: 3 }), [
    'warning cpu_short',
    'warning overloaded a',
  ]);
});
