/** Data survives the upgrade from anonymous volumes, `down` and `up`, and a scale-down that removes the quorum. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { type ClusterResponse, cluster } from '../harness/api.ts';
import { ComposeProject, image, nodeCpuShares, root } from './compose_project.ts';
import { eventually } from './wait.ts';
import { Writer } from './writer.ts';

/** The storage layout and the cluster flags of release 0.1.0's compose file. */
const anonymousNode = {
  image,
  pull_policy: 'never',
  deploy: { replicas: 3 },
  cpu_shares: nodeCpuShares,
  command: [
    'node',
    '--config.file=/etc/torchring/prometheus.yml',
    '--storage.tsdb.path=/data',
    '--cluster.name=compose',
    '--cluster.join=node:7946',
    '--cluster.expect=3',
    '--cluster.insecure',
    '--cluster.shards=128',
    '--web.enable-remote-write-receiver',
  ],
  ports: ['127.0.0.1::9090'],
  volumes: ['/data'],
};

const memberIds = ({ members }: ClusterResponse): string[] => members.map(({ id }) => id).sort();

test('the compose cluster keeps its data', async (context) => {
  const project = await ComposeProject.create(context);
  if (project === undefined) return;
  const writer = new Writer();
  const step = (name: string, action: () => Promise<void>) =>
    context.test(name, () => project.withLogs(action));

  const oldFile = project.writeFile({ services: { node: anonymousNode } });
  const startOldCluster = async () => {
    await project.run('docker', 'compose', '-f', oldFile, 'up', '-d');
    const url = await project.urlOf('node-1');
    const view = await eventually('the old cluster', async () => {
      const seen = await cluster(url);
      return seen.shards.length > 0 && seen.members.length === 3 ? seen : undefined;
    });
    await writer.writeEveryShard(url);
    return view;
  };

  await project.build();
  await startOldCluster();
  const orphans = await project.anonymousVolumes();
  await project.compose('down');
  const oldCluster = await startOldCluster();

  await step('up takes over the anonymous volumes of running nodes', async () => {
    await project.compose('up', '-d');
    assert.deepEqual(memberIds(await project.settled(3)), memberIds(oldCluster));
  });

  await step('import-volumes.sh recovers the volumes that down orphaned', async () => {
    const script = join(root, 'docker/import-volumes.sh');
    assert.match(String(await writer.faults(project.url)), /lacks 1 of 2 samples/);
    assert.equal((await project.run(script, ...orphans)).match(/: copied/g)?.length, 3);
    await eventually('the drainer', async () => {
      const log = await project.compose('logs', 'drainer');
      return log.match(/drained and removed/g)?.length === 3 || undefined;
    });
    await project.settled(3);
    await writer.assertComplete(project.url);
    assert.equal((await project.run(script, ...orphans)).match(/: already imported/g)?.length, 3);
  });

  await step('down and up', async () => {
    await writer.writeEveryShard(project.url);
    await project.compose('down');
    await project.compose('up', '-d');
    await project.settled(3);
    await writer.assertComplete(project.url);
  });

  await step('scaling from 3 to 1 removes the quorum and both replicas of many shards', async () => {
    const { shards, members } = await cluster(project.url);
    for (const { id } of members) assert.ok(shards.some(({ inSync }) => !inSync.includes(id)));
    await project.compose('up', '-d', '--scale', 'node=1');
    await project.settled(1);
    await writer.assertComplete(project.url);
  });
});
