import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import { Scaling, type ScalingCluster } from './scaling.ts';

function setUp(nodeId: string, statuses: Record<string, string>, stopped: string[] = []) {
  const state = { statuses, voters: Object.keys(statuses), restarts: 0, isSizeStale: false };
  const cluster = {
    nodeId,
    raft: {
      catchUp: async () => true,
      group: () => (state.voters.length === 0 ? undefined : { voters: state.voters }),
      isLeader: () => nodeId === 't-0',
    },
    members: {
      statusOf: (id: string) => statuses[id],
      committed: () => Object.entries(statuses).map(([id, status]) => ({ id, status })),
      get: (id: string) => ({ state: stopped.includes(id) ? 'left' : 'alive' }),
    },
    admin: {
      setMember: async (id: string, status: string) => void Object.assign(statuses, { [id]: status }),
    },
  } as unknown as ScalingCluster;
  const scaling = new Scaling({
    name: 't',
    cluster,
    log: silentLogger,
    restart: () => void state.restarts++,
    isSizeStale: () => state.isSizeStale,
  });
  return { state, scaling };
}

test('a node that is scaled away drains, and stays until it has neither shards nor a vote', async () => {
  const { state, scaling } = setUp('t-1', { 't-0': 'active', 't-1': 'active' });
  await scaling.step({ replicas: 1 });
  assert.equal(state.statuses['t-1'], 'draining');
  state.statuses['t-1'] = 'drained';
  assert.equal(scaling.mustStay({ replicas: 1 }), true);
  state.voters = ['t-0'];
  assert.equal(scaling.mustStay({ replicas: 1 }), false);
});

test('a restart, an uninstall and scaling to zero drain nothing', async () => {
  for (const spec of [{ replicas: 2 }, { replicas: 0 }, { replicas: 1, ordinals: { start: 1 } }, undefined]) {
    const { state, scaling } = setUp('t-1', { 't-0': 'active', 't-1': 'active' });
    await scaling.step(spec);
    assert.deepEqual([state.statuses['t-1'], scaling.mustStay(spec)], ['active', false]);
  }
});

test("a node is readmitted at its start and after a cancelled scale-down, but an operator's drain stays", async () => {
  const { state, scaling } = setUp('t-1', { 't-0': 'active', 't-1': 'forgotten' });
  await scaling.step({ replicas: 2 });
  assert.equal(state.statuses['t-1'], 'active');
  state.statuses['t-1'] = 'draining';
  await scaling.step({ replicas: 2 });
  assert.equal(state.statuses['t-1'], 'draining');
  await scaling.step({ replicas: 1 });
  await scaling.step({ replicas: 2 });
  assert.equal(state.statuses['t-1'], 'active');
});

test('the leader drains and forgets only stopped nodes beyond the replicas', async () => {
  const before = {
    't-0': 'active',
    't-1': 'drained',
    't-2': 'drained',
    't-3': 'active',
    't-4': 'draining',
    't-5': 'active',
    't-x-9': 'active',
  };
  const { state, scaling } = setUp('t-0', { ...before }, ['t-1', 't-2', 't-3', 't-4', 't-x-9']);
  await scaling.step({ replicas: 2 });
  assert.deepEqual(state.statuses, { ...before, 't-2': 'forgotten', 't-3': 'draining' });
});

test('a node that has not bootstrapped restarts when the replicas change, and never waits for a drain', async () => {
  const { state, scaling } = setUp('t-3', {});
  await scaling.step({ replicas: 5 });
  assert.equal(state.restarts, 0);
  await scaling.step({ replicas: 3 });
  assert.deepEqual([state.restarts, scaling.mustStay({ replicas: 3 })], [1, false]);
});

test('a change of the pods that run nodes restarts a node only before the bootstrap', async () => {
  for (const [statuses, restarts] of [
    [{}, 1],
    [{ 't-1': 'active' }, 0],
  ] as const) {
    const { state, scaling } = setUp('t-1', { ...statuses });
    state.isSizeStale = true;
    await scaling.step({ replicas: 3 });
    assert.equal(state.restarts, restarts);
  }
});
