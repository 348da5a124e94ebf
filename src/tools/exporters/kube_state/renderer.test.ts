import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAllowlist } from './label_allowlist.ts';
import { parseQuantity } from './quantity.ts';
import { Renderer } from './renderer.ts';
import { resources } from './resources.ts';

function lines(plural: string, object: object, metadata: object = {}, allowed: string[] = []): string[] {
  const renderer = new Renderer(resources[plural] ?? assert.fail(plural), allowed);
  const rendered = renderer.render({ ...object, metadata: { name: 'a', uid: 'u', ...metadata } });
  return [...renderer.exposition([rendered])].join('').match(/^kube_.*/gm) ?? [];
}

function assertIncludes(actual: string[], ...expected: string[]): void {
  for (const line of expected) assert.ok(actual.includes(line), `${line} is not in\n${actual.join('\n')}`);
}

test('quantities have decimal, binary and exponent forms', () => {
  const cases = {
    '250m': 0.25,
    '1100m': 1.1,
    '1.5Gi': 1.5 * 2 ** 30,
    '2k': 2000,
    '1E': 1e18,
    '12e3': 12_000,
    '1E3': 1000,
    '7': 7,
  };
  for (const [text, value] of Object.entries(cases)) assert.equal(parseQuantity(text), value, text);
});

test('an object without spec and status yields only valid samples', () => {
  for (const plural of Object.keys(resources)) {
    for (const line of lines(plural, {})) assert.match(line, /^\w+\{(\w+="[^"]*",?)+\} \d+$/);
  }
});

test('a crash-looping pod', () => {
  const requests = { cpu: '250m', 'ephemeral-storage': '1Ki', 'example.com/gpu': '2', unknown: '1' };
  const container = {
    name: 'c',
    restartCount: 4,
    state: { waiting: { reason: 'CrashLoopBackOff' } },
    lastState: { terminated: { reason: 'OOMKilled', exitCode: 137, finishedAt: '1970-01-01T00:01:00Z' } },
  };
  const actual = lines(
    'pods',
    {
      spec: { nodeName: 'n', containers: [{ name: 'c', resources: { requests } }] },
      status: {
        phase: 'Running',
        conditions: [{ type: 'Ready', status: 'False' }],
        containerStatuses: [container],
      },
    },
    { namespace: 's', ownerReferences: [{ kind: 'Job', name: 'j"\n', controller: true }] },
  ).map((line) => line.replace(/^kube_pod_(\w+)\{namespace="s",pod="a",uid="u",/, '$1{'));
  assertIncludes(
    actual,
    'owner{owner_kind="Job",owner_name="j\\"\\n",owner_is_controller="true"} 1',
    'status_phase{phase="Running"} 1',
    'status_phase{phase="Pending"} 0',
    'status_ready{condition="true"} 0',
    'status_ready{condition="false"} 1',
    'container_status_restarts_total{container="c"} 4',
    'container_status_waiting{container="c"} 1',
    'container_status_terminated{container="c"} 0',
    'container_status_waiting_reason{container="c",reason="CrashLoopBackOff"} 1',
    'container_status_last_terminated_exitcode{container="c"} 137',
    'container_status_last_terminated_timestamp{container="c"} 60',
  );
  assert.deepEqual(
    actual.filter((line) => line.startsWith('container_resource')),
    [
      'container_resource_requests{container="c",node="n",resource="cpu",unit="core"} 0.25',
      'container_resource_requests{container="c",node="n",resource="ephemeral_storage",unit="byte"} 1024',
      'container_resource_requests{container="c",node="n",resource="example_com_gpu",unit="integer"} 2',
    ],
  );
});

test('workloads, nodes and quotas', () => {
  const conditions = [
    { type: 'Progressing', status: 'False', reason: 'Novel' },
    { type: 'Failed', status: 'True' },
  ];
  assertIncludes(
    [
      ...lines('deployments', { spec: { replicas: 2 }, status: { conditions } }),
      ...lines('jobs', { status: { conditions } }),
      ...lines(
        'nodes',
        { status: { capacity: { pods: '110' } } },
        { labels: { 'node-role.kubernetes.io/db': '' } },
      ),
      ...lines('resourcequotas', { status: { hard: { 'limits.cpu': '2' } } }),
    ],
    'kube_deployment_spec_replicas{deployment="a"} 2',
    'kube_deployment_status_replicas_available{deployment="a"} 0',
    'kube_deployment_status_condition{deployment="a",reason="unknown",condition="Progressing",status="false"} 1',
    'kube_job_failed{job_name="a",condition="true"} 1',
    'kube_job_owner{job_name="a",owner_kind="",owner_name="",owner_is_controller=""} 1',
    'kube_node_role{node="a",role="db"} 1',
    'kube_node_status_capacity{node="a",resource="pods",unit="integer"} 110',
    'kube_resourcequota{resourcequota="a",resource="limits.cpu",type="hard"} 2',
  );
});

test('only allowed labels are exposed, and colliding names are numbered', () => {
  const labels = { 'a.b': '1', 'a/b': '2', myTeam: '3', other: '4' };
  assert.deepEqual(lines('namespaces', {}, { labels }), []);
  const allowed = parseAllowlist('pods=[*],namespaces=[a*,myTeam]', Object.keys(resources)).get('namespaces');
  assert.deepEqual(lines('namespaces', {}, { labels }, allowed), [
    'kube_namespace_labels{namespace="a",label_a_b_conflict1="1",label_a_b_conflict2="2",label_my_team="3"} 1',
  ]);
  assert.throws(() => parseAllowlist('pod=[a]', ['pods']), /unknown resource "pod"/);
  assert.throws(() => parseAllowlist('pods=a', ['pods']), /expected RESOURCE=/);
});
