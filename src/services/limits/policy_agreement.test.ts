import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterHooks, ControlCommand, KeyedEntry } from '../../cluster/index.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { parsePolicy } from '../../storage/policy/index.ts';
import { PolicyAgreement, policyInForce } from './policy_agreement.ts';

const withLabel = (label: string) => parsePolicy(`tenants: {label: ${label}}`, 'policy.yml');

function threeNodes() {
  const clock = new VirtualClock();
  const entries = new Map<string, KeyedEntry>();
  const hooks: ClusterHooks[] = [];
  const ids = ['a', 'b', 'c'];
  const state = { hasQuorum: true };
  const cluster = fakeCluster({
    raft: {
      keyed: () => ({ get: (key: string) => entries.get(key), entries: () => entries.values() }),
      async propose(command: ControlCommand) {
        assert.ok(command.kind === 'updateEntries');
        if (!state.hasQuorum) throw new Error('no quorum');
        for (const update of command.updates) if ('put' in update) entries.set(update.put.key, update.put);
        for (const one of hooks) one.onEntries?.('policy');
      },
    },
    shards: { isProvisional: false },
    members: { committed: () => ids.map((id) => ({ id, role: 'node', status: 'active' })) as never },
    events: {
      subscribe: (one: ClusterHooks) => {
        hooks.push(one);
        return () => undefined;
      },
    },
  });
  const nodes = ids.map(
    (nodeId) => new PolicyAgreement({ cluster: { ...cluster, nodeId }, clock, log: silentLogger }),
  );
  const pass = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      await new Promise(setImmediate);
      clock.advance(1_000);
    }
  };
  for (const node of nodes) node.configure({});
  return { nodes, state, entries, pass, label: () => policyInForce(cluster.raft)?.policy.tenants?.label };
}

test('a policy is in force once most nodes have it, and a node with another file reports that', async () => {
  const { nodes, entries, pass, label } = threeNodes();
  await pass(5);
  assert.equal(entries.size, 0);
  nodes[0]?.configure(withLabel('team'));
  await pass(61);
  assert.equal(label(), undefined);
  assert.deepEqual(
    nodes.map((node) => node.problems().length),
    [1, 0, 0],
  );
  nodes[1]?.configure(withLabel('team'));
  await pass(5);
  assert.equal(label(), 'team');
  assert.deepEqual(
    nodes.map((node) => node.problems().length),
    [0, 0, 1],
  );
  nodes[0]?.configure(withLabel('site'));
  await pass(5);
  assert.equal(label(), 'team', 'no policy has a majority, so the last one stays');
  nodes[0]?.configure({});
  await pass(5);
  assert.equal(label(), undefined);
});

test('a policy waits for a quorum', async () => {
  const { nodes, state, pass, label } = threeNodes();
  state.hasQuorum = false;
  for (const node of nodes) node.configure(withLabel('team'));
  await pass(5);
  assert.equal(label(), undefined);
  state.hasQuorum = true;
  await pass(5);
  assert.equal(label(), 'team');
});

test('an invalid policy file names the line', () => {
  assert.throws(() => parsePolicy('\ntenants: {label: job}', 'p.yml'), /p\.yml:2:.*job cannot be used/);
  assert.throws(() => parsePolicy('tenants: {}', 'p.yml'), /p\.yml:1:.*label is required/);
  assert.throws(() => parsePolicy('\n\ntenant: {label: a}', 'p.yml'), /p\.yml:3:.*tenant/);
  assert.deepEqual(parsePolicy('# nothing yet\n', 'p.yml'), {});
});
