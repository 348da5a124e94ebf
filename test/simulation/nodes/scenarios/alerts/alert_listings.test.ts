/** While the cluster changes, a list of alerts is complete, warns that it is not, or fails. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GettableAlert } from '../../../../../src/alerts/alertmanager/index.ts';
import { CodedError } from '../../../../../src/lib/base/index.ts';
import { MatchType, type SeriesScope } from '../../../../../src/lib/model/index.ts';
import { NodeAlertmanagerBackend } from '../../../../../src/node/backends/alertmanager_backend.ts';
import { RuleListings } from '../../../../../src/node/backends/rule_listings.ts';
import type { NodeServices } from '../../../../../src/node/wiring/services.ts';
import { statusOfError } from '../../../../../src/server/api/errors.ts';
import type { VirtualCluster } from '../../simulator/cluster.ts';
import type { VirtualNode } from '../../simulator/node.ts';
import { RulesScene } from './rules_scene.ts';

const states = { active: true, silenced: true, inhibited: true, muted: true, unprocessed: true };
const signal = new AbortController().signal;

function rolesIn({ nodes }: VirtualCluster): [leader: VirtualNode, follower: VirtualNode] {
  const leads = (node: VirtualNode): boolean => node.cluster?.raft.isLeader() === true;
  return [nodes.find(leads) as VirtualNode, nodes.find((node) => !leads(node)) as VirtualNode];
}

function post(node: VirtualNode): Promise<unknown> {
  return node.use(({ alerts }) => alerts.post([{ labels: { alertname: 'A' } }]));
}

/** The names of the alerts that the Alertmanager API lists, or the status of its error. */
function listed(node: VirtualNode): Promise<string | number> {
  return node
    .use(({ alerts }) => alerts.view('alerts', { ...states, filter: [], receiver: '' }))
    .then(
      (alerts) => (alerts as GettableAlert[]).map(({ labels }) => labels['alertname']).join(),
      (error: unknown) => (error instanceof CodedError ? statusOfError(error) : Promise.reject(error)),
    );
}

async function untilListed(cluster: VirtualCluster, node: VirtualNode): Promise<void> {
  await cluster.until('the alerts are listed', async () => {
    const result = await listed(node);
    assert.ok(result === 'A' || result === 503, `${node.id} responds with "${result}"`);
    return result === 'A';
  });
}

for (const [nodes, successor] of [
  [3, 'the next leader'],
  [2, 'the stand-in'],
] as const) {
  test(`an alert that the leader acknowledged just before its crash stays listed, and ${successor} notifies`, () =>
    RulesScene.run({ nodes }, async ({ cluster, sent }) => {
      const [leader, follower] = rolesIn(cluster);
      await post(leader);
      // The followers do not learn that the alert is committed.
      cluster.network.cut(leader.id);
      await cluster.pause(10);
      leader.kill();
      cluster.network.mend(leader.id);
      assert.deepEqual([...(follower.cluster?.raft.keyed('alert').entries() ?? [])], []);
      await untilListed(cluster, follower);
      await cluster.until('the page', () => sent.length > 0);
    }));
}

test('a node that is cut off does not list its outdated alerts', () =>
  RulesScene.run({ nodes: 3 }, async ({ cluster }) => {
    const [leader, follower] = rolesIn(cluster);
    cluster.network.cut(follower.id);
    await post(leader);
    await cluster.pause(20_000);
    assert.equal(await listed(follower), 503);
    cluster.network.mend(follower.id);
    await untilListed(cluster, follower);
  }));

/** For the silences and the notification history: 200 if the node would list its copy, or the status of its error. */
function copyStatuses(cluster: VirtualCluster, node: VirtualNode): Promise<number[]> {
  return node.use((services) => {
    const backend = new NodeAlertmanagerBackend({
      clusterName: 'c',
      clock: cluster.world.clock,
      startedAtMs: 0,
      reload: async () => '',
      services: () => services,
      config: () => undefined,
    });
    const copies = ['silences', 'notifications'] as const;
    return Promise.all(copies.map((copy) => backend.catchUp(copy).then(() => 200, statusOfError)));
  });
}

for (const [nodes, whileCut] of [
  [3, [503, 503]],
  [2, [200, 503]],
] as const) {
  test(`one of ${nodes} nodes that is cut off lists silences and notifications only if they cannot have changed`, () =>
    RulesScene.run({ nodes }, async ({ cluster }) => {
      const [, follower] = rolesIn(cluster);
      assert.deepEqual(await copyStatuses(cluster, follower), [200, 200]);
      cluster.network.cut(follower.id);
      assert.deepEqual(await copyStatuses(cluster, follower), [503, 503]);
      await cluster.pause(20_000);
      assert.deepEqual(await copyStatuses(cluster, follower), whileCut);
      cluster.network.mend(follower.id);
      await cluster.whole();
      assert.deepEqual(await copyStatuses(cluster, follower), [200, 200]);
    }));
}

test('a leader that was replaced during a pause does not list its own alerts', () =>
  RulesScene.run({ nodes: 3 }, async ({ cluster }) => {
    const [leader, follower] = rolesIn(cluster);
    leader.pause();
    cluster.network.cut(leader.id);
    await cluster.pause(10_000);
    await post(follower);
    const listing = listed(leader);
    leader.resume();
    await cluster.pause(100);
    cluster.network.mend(leader.id);
    assert.equal(await listing, 'A');
  }));

const rules = [{ alert: 'A', expr: 'vector(1)', labels: { team: 'a' } }];
const groups = Array.from({ length: 8 }, (_, i) => ({ name: `g${i}`, interval: '10s', rules }));
const team: SeriesScope = [[{ type: MatchType.Equal, name: 'team', value: 'a' }]];

for (const [name, nodes, change] of [
  ['crashes', 2, async (node: VirtualNode) => node.kill()],
  ['restarts', 3, (node: VirtualNode) => node.stop().then(() => node.start())],
] as const) {
  test(`every caller gets all alerts of rules, or a warning, while one of ${nodes} nodes ${name}`, () =>
    RulesScene.run({ nodes, shards: 8, rules: JSON.stringify({ groups }) }, async ({ cluster }) => {
      const [leader, follower] = rolesIn(cluster);
      const { clock } = cluster.world;
      const listings = new RuleListings(() => follower.services as NodeServices, clock);
      const check = async (scope?: SeriesScope): Promise<void> => {
        const { data, warnings } = await follower.use(() => listings.alerts(signal, { scope }));
        const { length } = JSON.parse(new TextDecoder().decode(data)).alerts;
        assert.ok(length === groups.length || warnings.length > 0, `${length} alerts without a warning`);
        if (scope !== undefined) assert.doesNotMatch(warnings.join(), /;g\d/);
      };
      await cluster.pause(20_000);
      const changing = change(leader);
      for (const endMs = clock.monotonicMs() + 12_000; clock.monotonicMs() < endMs;)
        await Promise.all([check(), check(team), cluster.pause(50)]);
      await changing;
    }));
}
