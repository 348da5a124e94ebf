/** `npm test -- upgrade`: runs this checkout together with the last release, built from the git history. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { query } from '../../harness/api.ts';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import { write } from '../../stress/replication/client.ts';
import { metricsOfTenant, runCommand } from './fixture.ts';
import { checkCalls } from './mixed_calls.ts';
import { installRelease, release } from './release.ts';
import { type Name, names, UpgradingCluster, untilProblem } from './upgrading_cluster.ts';

const program = installRelease();

/** Only `voters` load the new policy and placement rules, so each of their votes has to count on all nodes. */
async function agree(
  cluster: UpgradingCluster,
  voters: readonly Name[],
  label: string,
  tenant: string,
): Promise<void> {
  cluster.nodes.file('policy.yml', `tenants: {label: ${label}}`);
  cluster.writeConfig([{ job_name: tenant, placement_labels: ['path'] }]);
  for (const name of voters) assert.ok((await cluster.node(name).post('/-/reload')).ok);
  for (const node of names.map((name) => cluster.node(name))) {
    await node.waitFor(
      'the policy',
      async () => (await metricsOfTenant(node, tenant)) === 'ALERTS,ALERTS_FOR_STATE',
    );
    await node.waitFor('the placement rules', async () =>
      (await node.view()).placement.some(({ job, settled }) => job === tenant && settled),
    );
  }
}

async function checkCommands(command: string, node: TestNode): Promise<void> {
  await node.waitFor('cluster reload succeeds', async () => {
    assert.match(
      await runCommand(command, node, 'cluster', 'reload'),
      /^([abc] +reloaded +configuration [0-9a-f]+.*\n){3}$/,
    );
    return true;
  });
  await node.waitFor('cluster status exits with 0', async () =>
    /3 nodes/.test(await runCommand(command, node, 'cluster', 'status')),
  );
}

/** Writes two series to each shard, and deletes one of them at `node`. */
async function deleteHalf(node: TestNode): Promise<void> {
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < 64; i++)
    for (const fate of ['kept', 'deleted'])
      builder.add(Labels.fromRecord({ __name__: 'half', instance: `${node.name}${i}`, fate }), Date.now(), 1);
  assert.equal(await write(node.url, builder.finish()), 204);
  const selector = encodeURIComponent(`half{fate="deleted",instance=~"${node.name}.+"}`);
  assert.equal((await node.post(`/api/v1/admin/tsdb/delete_series?match[]=${selector}`)).status, 204);
}

const replicasAt = async (node: TestNode): Promise<string[]> =>
  (await node.view()).shards.map(({ replicas }) => replicas.toSorted().join());

/** Even a member that has restarted without its quorum knows the cluster's version and ID. */
async function checkRefusals(cluster: UpgradingCluster): Promise<void> {
  await Promise.all(names.map((name) => cluster.node(name).kill()));
  const alone = cluster.launch('a', currentProgram);
  await cluster.nodes.start({
    name: 'old',
    program,
    flags: [`--cluster.join=${alone.clusterAddress}`, '--cluster.expect=3'],
  });
  await untilProblem(alone, /old runs an older release/);

  // A separate cluster of one node, with the ID and the address of a dead member.
  await alone.kill();
  const flags = ['--node.id=c', `--cluster.listen-address=${cluster.node('c').clusterAddress}`];
  await (await cluster.nodes.start({ name: 'foreign', program, flags })).ready();
  alone.start();
  await untilProblem(alone, /cluster ID mismatch/);
  assert.deepEqual(
    (await alone.view()).members.filter(({ state }) => state === 'alive').map(({ id }) => id),
    ['a'],
  );
}

test(`three nodes upgrade from ${release.version} one at a time under writes and queries`, async (context) => {
  const cluster = new UpgradingCluster(context);
  await cluster.start(program, [
    `--policy.file=${cluster.nodes.file('policy.yml', '{}')}`,
    '--web.enable-admin-api',
  ]);
  const replicasBefore = await replicasAt(cluster.node('a'));

  await cluster.replace('a', currentProgram);
  const a = cluster.node('a');
  await untilProblem(a, /features stay off.*: b, c$/);
  await cluster.lead('b');
  await agree(cluster, ['a', 'b'], 'team', 'shop');
  await checkCommands(program, a);
  await checkCommands(currentProgram, cluster.node('b'));
  for (const node of [a, cluster.node('b')]) await deleteHalf(node);
  for (const node of [a, cluster.node('b')]) await checkCalls(node);
  await cluster.lead('a');
  await agree(cluster, ['a', 'c'], 'site', 'eu');

  // Until the last node is upgraded, a node can go back, even one that has led.
  await cluster.replace('b', currentProgram);
  await cluster.replace('a', program);
  await cluster.replace('c', currentProgram);
  await cluster.lead('a');
  await cluster.replace('a', currentProgram);
  await cluster.lead('c');
  await cluster
    .node('a')
    .waitFor('the upgrade is complete', async () => !(await cluster.node('a').hasProblem('upgrade_pending')));
  for (const node of names.map((name) => cluster.node(name)))
    await node.waitFor(
      'worker streams to both',
      async () => (await node.metric('torchring_worker_lines')) === 2,
    );

  await cluster.assertNothingLost();
  for (const name of names) {
    const { data } = await query(cluster.node(name).url, 'count by (fate) (last_over_time(half[1h]))');
    assert.deepEqual(
      data.result.map(({ metric, value }) => [metric['fate'], value[1]]),
      [['kept', '128']],
    );
  }
  await cluster
    .node('c')
    .waitFor(
      'the sizes of all nodes',
      async () => (await cluster.node('c').metric('torchring_cluster_nodes_needed')) > 0,
    );
  assert.deepEqual(await replicasAt(cluster.node('c')), replicasBefore, 'the upgrade has moved data');
  cluster.assertUninterrupted();
  assert.deepEqual(cluster.logLines(/level\W+error|refused a call|envelope refused/i), []);
  await checkRefusals(cluster);
});
