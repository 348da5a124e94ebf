/** The Helm chart under a real kubelet; cluster.ts runs this on the Kubernetes node. The steps build on each other. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual, promisify } from 'node:util';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { ClusterOverview } from '../../../src/server/api/index.ts';
import type { Received } from '../../harness/api.ts';

const waitMs = 240_000;
const [repository, tag] = (process.argv[2] ?? '').split(':');

async function run(program: string, words: readonly string[], input?: object): Promise<string> {
  const running = promisify(execFile)(program, words, { timeout: 2 * waitMs });
  running.child.stdin?.end(input && JSON.stringify(input));
  return (await running).stdout;
}
const kubectl = (...words: string[]) => run('kubectl', ['-n', 'monitoring', ...words]);
const apply = (...items: object[]) =>
  run('kubectl', ['apply', '-f-'], { apiVersion: 'v1', kind: 'List', items });
const field = (resource: string, path: string) => kubectl('get', resource, `-o=jsonpath={${path}}`);

const pages: Record<string, string>[] = [];
const pager = createServer(async (request, response) => {
  const { alerts } = (await json(request)) as Received['payload'];
  pages.push(...alerts.filter(({ status }) => status === 'firing').map(({ labels }) => labels));
  response.end();
});
const nodeAddress = await field('nodes', '.items[0].status.addresses[0].address');
await once(pager.listen(0, nodeAddress).unref(), 'listening');

const token = 'admin-token-of-the-test';
const values = {
  image: { repository, tag },
  resources: { requests: { cpu: '100m', memory: '256Mi' } },
  config: { global: { scrape_interval: '5s', evaluation_interval: '5s' } },
  // The API server has most of the series of a small cluster.
  scrape: { apiServer: false },
  defaultRules: { workloadFor: '90s' },
  access: {
    users: [{ name: 'test', role: 'admin', token_sha256: createHash('sha256').update(token).digest('hex') }],
  },
  policy: { tenants: { label: 'tenant' } },
  alertmanager: {
    config: {
      route: { receiver: 'pager', group_by: ['...'], group_wait: '0s' },
      receivers: [
        {
          name: 'pager',
          webhook_configs: [{ url: `http://${nodeAddress}:${(pager.address() as AddressInfo).port}` }],
        },
      ],
    },
  },
  operatorResources: { enabled: true, installCRDs: true },
  extraArgs: ['--workers=1', '--cluster.shards=8'],
};
const helm = (changes: object = {}) =>
  run('helm', ['upgrade', '--install', 'torchring', 'deploy/helm/torchring', '-n', 'monitoring', '-f-'], {
    ...values,
    ...changes,
  });

const url = 'http://torchring.monitoring.svc.cluster.local:9090';
async function api<T>(path: string): Promise<T> {
  const headers = { authorization: `Bearer ${token}`, connection: 'close' };
  const response = await fetch(`${url}/api/v1/${path}`, { headers, signal: AbortSignal.timeout(10_000) });
  return ((await response.json()) as { data: T }).data;
}

async function expectEqual(what: string, read: () => Promise<unknown>, expected: unknown): Promise<void> {
  await until(
    what,
    async () => {
      const actual = await read().catch(String);
      if (isDeepStrictEqual(actual, expected)) return true;
      throw new Error(JSON.stringify(actual));
    },
    { withinMs: waitMs, intervalMs: 2_000 },
  );
}

const valuesOf = async (query: string, time = ''): Promise<string[]> =>
  (
    await api<{ result: { value: [number, string] }[] }>(`query?${new URLSearchParams({ query, time })}`)
  ).result.map(({ value }) => value[1]);
const expectValue = (query: string, value: number) =>
  expectEqual(query, () => valuesOf(query), [String(value)]);
const members = async () => (await api<ClusterOverview>('cluster')).members;
const expectMembers = (count: number) =>
  expectEqual(
    `${count} active members`,
    async () =>
      (await members())
        .filter(({ status }) => status !== 'forgotten')
        .map(({ status, state }) => `${status} ${state}`),
    Array(count).fill('active alive'),
  );

const object = (apiVersion: string, kind: string, name: string, spec: object) => ({
  apiVersion,
  kind,
  metadata: { name, namespace: 'shop', labels: { app: name } },
  spec,
});
const podSpec = (script: string, container: object = {}) => ({
  terminationGracePeriodSeconds: 1,
  containers: [{ name: 'app', image: 'busybox:local', command: ['sh', '-c', script], ...container }],
});
const pod = (name: string, spec: object) => object('v1', 'Pod', name, spec);

/** The quota admits three of four volumes, so the cluster bootstraps only after the number is corrected. */
async function install(): Promise<void> {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await apply(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'monitoring', labels } },
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } },
  );
  await kubectl('create', 'quota', 'volumes', '--hard=persistentvolumeclaims=3');
  await assert.rejects(helm({ replicaCount: 3 }), /replicaCount/);
  await helm({ replicas: 4 });
  for (const name of ['torchring-0', 'torchring-1', 'torchring-2'])
    await expectEqual(`${name} runs`, async () => /Node started/.test(await kubectl('logs', name)), true);
  await helm();
  await expectMembers(3);
  await expectValue('sum(up{job="torchring"})', 3);
  assert.equal((await fetch(`${url}/api/v1/cluster`)).status, 401);
  for (const { httpAddress } of await members())
    assert.ok((await fetch(`http://${httpAddress}/-/healthy`)).ok);
  for (const account of ['torchring', 'torchring-kube-state'])
    await assert.rejects(
      kubectl('get', 'secrets', `--as=system:serviceaccount:monitoring:${account}`),
      /Forbidden/,
    );
}

async function startWorkloads(): Promise<void> {
  const server = 'echo "orders 7" > /tmp/metrics.txt; httpd -f -p 8080 -h /tmp';
  const labels = { app: 'stuck' };
  await apply(
    pod('web', podSpec(server, { ports: [{ name: 'http', containerPort: 8080 }] })),
    object('monitoring.coreos.com/v1', 'PodMonitor', 'web', {
      selector: { matchLabels: { app: 'web' } },
      podMetricsEndpoints: [{ port: 'http', path: '/metrics.txt' }],
    }),
    pod('crash', podSpec('exit 1')),
    pod('oom', podSpec('tail /dev/zero', { resources: { limits: { memory: '16Mi' } } })),
    pod('pending', { ...podSpec('true'), nodeSelector: { absent: 'yes' } }),
    pod('unready', podSpec('sleep inf', { readinessProbe: { tcpSocket: { port: 1 } } })),
    object('batch/v1', 'Job', 'failing', {
      backoffLimit: 0,
      template: { spec: { ...podSpec('exit 1'), restartPolicy: 'Never' } },
    }),
    object('apps/v1', 'Deployment', 'stuck', {
      progressDeadlineSeconds: 1,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { ...podSpec('true'), serviceAccountName: 'absent' } },
    }),
  );
  await expectValue('orders{job="shop/web"}', 7);
  await expectValue('count(container_memory_working_set_bytes{pod="web", container="app"})', 1);
}

async function rejectBadRule(): Promise<void> {
  const before = await field('configmap/torchring', '.data');
  const ruleGroups = [{ name: 'mine', rules: [{ alert: 'Unclosed', expr: 'sum(up' }] }];
  await assert.rejects(helm({ ruleGroups }), /Unclosed/);
  assert.equal(await field('configmap/torchring', '.data'), before);
}

async function pageOnceForEachFault(): Promise<void> {
  const read = async () =>
    pages
      .filter(({ namespace }) => namespace === 'shop')
      .map(({ alertname, pod, job_name, deployment }) => `${alertname} ${pod ?? job_name ?? deployment}`)
      .sort();
  await expectEqual('the pages', read, [
    'ContainerOOMKilled oom',
    'JobFailed failing',
    'PodCrashLooping crash',
    'PodNotReady unready',
    'PodUnschedulable pending',
    'RolloutStuck stuck',
  ]);
}

/** Two of three nodes leave at once, which would lose shards and the quorum without a drain. */
async function scale(): Promise<void> {
  const count = 'count({job="kube-state-metrics"}) + count({job="torchring"})';
  const time = String(Date.now() / 1000 - 20);
  const before = await valuesOf(count, time);
  await kubectl('scale', 'statefulset/torchring', '--replicas=1');
  await expectMembers(1);
  assert.deepEqual(await valuesOf(count, time), before);
  await kubectl('scale', 'statefulset/torchring', '--replicas=3');
  await expectMembers(3);
  const replicas = async () =>
    new Set((await api<ClusterOverview>('cluster')).shards.flatMap(({ inSync }) => inSync)).size;
  await expectEqual('every node has shards again', replicas, 3);
  // A scale-down that is reverted while the pod is still terminating.
  const uid = await field('pod/torchring-2', '.metadata.uid');
  await kubectl('scale', 'statefulset/torchring', '--replicas=2');
  await expectEqual('the node drains', async () => (await members())[2]?.status !== 'active', true);
  await kubectl('scale', 'statefulset/torchring', '--replicas=3');
  await expectEqual('a new pod', async () => (await field('pod/torchring-2', '.metadata.uid')) !== uid, true);
  await expectMembers(3);
  await expectEqual('the node has shards again', replicas, 3);
}

const logOf = (ordinal: number) => kubectl('logs', `torchring-${ordinal}`);
const expectReady = (count: number) =>
  expectEqual(
    `${count} ready pods`,
    () => field('statefulset/torchring', '.status.readyReplicas'),
    String(count),
  );

/** Starts a rollout while pod 0 cannot run, and returns once pod 2 has been told to stop. */
async function startBlockedRollout(name: string): Promise<void> {
  await expectReady(3);
  await kubectl('set', 'image', 'pod/torchring-0', 'torchring=busybox:local');
  await expectReady(2);
  await helm({ podAnnotations: { rollout: name } });
  const reaction = await until(
    'the stop signal',
    async () => /Waiting for .* before stopping|stopping/.exec(await logOf(2))?.[0],
    { withinMs: waitMs, intervalMs: 500 },
  );
  assert.equal(reaction, 'Waiting for torchring-0 to be up and in sync before stopping');
}

async function rollOutWhileDown(): Promise<void> {
  await startBlockedRollout('first');
  await setTimeout(10_000);
  assert.notEqual((await api<ClusterOverview>('cluster')).leader, null);
  // The disruption budget is used up, and protects only the pod that is ready.
  const evict = (name: string) =>
    run('kubectl', ['create', `--raw=/api/v1/namespaces/monitoring/pods/${name}/eviction`, '-f-'], {
      apiVersion: 'policy/v1',
      kind: 'Eviction',
      metadata: { name },
    });
  await assert.rejects(evict('torchring-1'), /disruption budget/);
  await evict('torchring-0');
  const rolloutOf = (ordinal: number) => field(`pod/torchring-${ordinal}`, '.metadata.annotations.rollout');
  await expectEqual('pod 0 is updated', () => rolloutOf(0), 'first');
  assert.equal(await rolloutOf(1), '');
  await kubectl('rollout', 'status', 'statefulset/torchring');
  await expectMembers(3);
}

/** The pods are gone before the minute that a node waits without a leader. */
async function uninstallDuringRollout(): Promise<void> {
  await startBlockedRollout('second');
  await run('helm', ['uninstall', 'torchring', '-n', 'monitoring']);
  await kubectl('wait', '--for=delete', 'pod', '-l=app.kubernetes.io/component=server', '--timeout=55s');
}

/** A pod that is added without Helm has the settings of a cluster of one, and must still join. */
async function growFromOne(): Promise<void> {
  await kubectl('delete', 'pvc', '--all');
  await helm({ replicas: 1 });
  await expectMembers(1);
  await kubectl('scale', 'statefulset/torchring', '--replicas=2');
  await expectMembers(2);
}

const steps = [
  install,
  startWorkloads,
  rejectBadRule,
  scale,
  pageOnceForEachFault,
  rollOutWhileDown,
  uninstallDuringRollout,
  growFromOne,
];
for (const step of process.argv.includes('--install-only') ? [install] : steps) {
  await step().catch(async (error: unknown) => {
    process.stderr.write(await kubectl('get', 'pods', '-A'));
    throw error;
  });
  process.stderr.write(`${step.name} passed after ${Math.round(process.uptime())} s\n`);
}
