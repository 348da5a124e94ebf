/** Real nodes with `--kubernetes.pod`, as the pods of StatefulSets on a loopback API server. Each pod has its own loopback address. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { statusText } from '../../../src/cli/commands/cluster/report.ts';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { ClusterOverview } from '../../../src/server/api/index.ts';
import type { TestNode } from '../../harness/node.ts';
import { type Cleanup, TestNodes } from '../../harness/nodes.ts';
import { serveFakeApi } from './fake_api.ts';

const nodeSpec = { containers: [{ env: [{ name: 'TORCHRING_KUBERNETES_POD' }] }] };
const prometheusSpec = { containers: [{ args: ['--web.enable-lifecycle'] }] };
const hostOf = (name: string): string =>
  `127.0.${name.startsWith('trial') ? 2 : 1}.${Number(name.at(-1)) + 1}`;
const pod = (name: string, spec: object = nodeSpec) => ({
  metadata: { name, namespace: 'monitoring' },
  spec,
  status: { podIP: hostOf(name) },
});
const statefulSet = (replicas: number, spec: object = nodeSpec) => ({
  metadata: { name: 'main', namespace: 'monitoring' },
  spec: { replicas, template: { spec } },
});

async function setUp(t: Cleanup, replicas: number, pods: object[]) {
  const objects = { statefulsets: [statefulSet(replicas)], pods };
  const api = await serveFakeApi(t, objects);
  const nodes = new TestNodes(t);
  nodes.file('namespace', 'monitoring');
  const ports = await freePorts(3);
  const start = (name: string): TestNode => {
    const config = nodes.file(
      `${name}.yml`,
      `global:\n  external_labels:\n    prometheus_replica: ${name}\n`,
    );
    const flags = [
      `--kubernetes.pod=${name}`,
      `--kubernetes.kubeconfig=${api.kubeconfig}`,
      `--config.file=${config}`,
      '--storage.tsdb.wal-compression',
      '--cluster.shards=4',
    ];
    const environment = {
      TORCHRING_SERVICE_ACCOUNT_DIR: nodes.directory,
      TORCHRING_CLUSTER_SECRET: 'sesame',
    };
    const node = nodes.add({ name, host: hostOf(name), flags, omit: ['node.id'], environment }, ports);
    node.start();
    return node;
  };
  const update = (set: ReturnType<typeof statefulSet>): void => {
    objects.statefulsets = [set];
    assert.ok(api.emit('statefulsets', 'MODIFIED', set));
  };
  return { nodes, start, update };
}

const statusOf = async (node: TestNode): Promise<ClusterOverview> =>
  ((await (await node.get('/api/v1/cluster')).json()) as { data: ClusterOverview }).data;

const untilMembers = (node: TestNode, expected: string): Promise<ClusterOverview> =>
  until(`the members are ${expected}, without a problem`, async () => {
    const status = await statusOf(node);
    const members = status.members.map((member) => `${member.id} ${member.status}`).join(', ');
    if (members === expected && status.verdict.problems.length === 0) return status;
    throw new Error(JSON.stringify([members, status.verdict.problems]));
  });

test('two pods beside a Prometheus bootstrap, its pod joins them, and going back drains nothing', async (t) => {
  const pods = [pod('main-0', prometheusSpec), pod('main-1'), pod('main-2'), pod('trial-0')];
  const { nodes, start, update } = await setUp(t, 3, pods);
  const [second, third] = [start('main-1'), start('main-2')];
  await untilMembers(second, 'main-1 active, main-2 active');

  for (const folder of ['wal', '01JGZ8Q4M7X5B2N9C3D6F0H1KT/chunks']) {
    mkdirSync(join(nodes.directory, 'main-0', folder), { recursive: true });
    nodes.file(join('main-0', folder, '000001'), 'x'.repeat(1500));
  }
  pods[0] = pod('main-0');
  const first = start('main-0');
  const status = await untilMembers(third, 'main-0 active, main-1 active, main-2 active');
  assert.equal(status.name, 'main');
  assert.match(
    statusText(status, Date.now()),
    /Prometheus' files are kept as the way back: 3.0 kB on main-0\./,
  );

  update(statefulSet(1, prometheusSpec));
  // In a pod, the preStop hook gives the watch this time.
  await until('the nodes have seen the change', () =>
    [first, second, third].every((node) =>
      node.logLines().some((line) => line.includes('runs Prometheus again')),
    ),
  );
  const stopped = Promise.all([second.stop(), third.stop()]);
  await until('the third pod waits', () =>
    third.logLines().some((line) => line.includes('Waiting for main-0 to stop')),
  );
  assert.deepEqual(
    (await statusOf(first)).members.map((member) => member.status),
    ['active', 'active', 'active'],
  );
  await first.stop();
  await stopped;
  assert.equal(readFileSync(join(nodes.directory, 'main-0/wal/000001')).length, 1500);
});

test('added pods that cannot reach the cluster form no second one, and restart when its pods are scaled away', async (t) => {
  // The cluster runs in pods 2 and 3, which never respond.
  const { start, update } = await setUp(
    t,
    4,
    ['main-0', 'main-1', 'main-2', 'main-3'].map((name) => pod(name)),
  );
  const added = [start('main-0'), start('main-1')] as const;
  await until('the pods see each other', async () => (await statusOf(added[0])).members.length === 2);
  for (const node of added)
    assert.match(node.logLines().find((line) => line.includes('Read the pods')) ?? '', /nodes\W+4/);
  const { verdict } = await statusOf(added[0]);
  assert.ok(verdict.problems.some(({ code }) => code === 'awaiting_bootstrap'));
  update(statefulSet(2));
  await until('the nodes end', () => added.every((node) => node.exit === 0));
  for (const node of added) node.start();
  await untilMembers(added[0], 'main-0 active, main-1 active');
});

test('one more pod beside a pair bootstraps alone', async (t) => {
  const { start } = await setUp(t, 3, [
    pod('main-0', prometheusSpec),
    pod('main-1', prometheusSpec),
    pod('main-2'),
  ]);
  await untilMembers(start('main-2'), 'main-2 active');
});
