/** The chart's alerts about faults that the one node of `npm test -- chart` cannot show. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { parse } from 'yaml';
import { testDirectory } from '../../harness/nodes.ts';

const root = new URL('../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, root), 'utf8');
const { rules }: { rules: { alert: string }[] } = parse(
  read('deploy/helm/torchring/files/alerts.yaml')
    .replaceAll(/\w+_FOR/g, '2m')
    .replaceAll('USAGE_PERCENT', '90'),
);

test('every alert has a runbook entry', () => {
  assert.deepEqual(
    read('docs/use/kubernetes-alerts.md').match(/(?<=^## ).*/gm),
    rules.map(({ alert }) => alert),
  );
});

test('each fault raises exactly one alert', async (t) => {
  const node = { 'kube_node_info{node="n"}': 1 };
  const lostNode = {
    ...node,
    'kube_node_status_condition{node="n", condition="Ready", status="true"}': 0,
    'kube_pod_info{namespace="s", pod="p", node="n"}': 1,
    'kube_pod_status_ready{namespace="s", pod="p", condition="true"}': 0,
  };
  const cases: [alert: string, series: Record<string, number>][] = [
    ['KubeStateMetricsDown', { 'up{job="kube-state-metrics"}': 0 }],
    ['KubeStateMetricsDown', { ...node, torchring_kube_state_stale: 1 }],
    ['KubernetesNodeNotReady', { ...lostNode, 'up{job="kubelet", node="n"}': 1 }],
    ['KubernetesNodeDown', { ...lostNode, 'up{job="kubelet", node="n"}': 0 }],
    ['RolloutStuck', { ...node, kube_statefulset_replicas: 3, kube_statefulset_status_replicas_updated: 1 }],
    [
      'RolloutStuck',
      {
        ...node,
        kube_daemonset_status_desired_number_scheduled: 3,
        kube_daemonset_status_updated_number_scheduled: 1,
      },
    ],
  ];
  const tests = cases.map(([alert, input]) => ({
    input_series: Object.entries(input).map(([series, value]) => ({ series, values: `${value}x5` })),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS)',
        eval_time: '5m',
        exp_samples: [{ labels: `{alertname="${alert}"}`, value: 1 }],
      },
    ],
  }));
  const directory = testDirectory(t);
  writeFileSync(join(directory, 'rules.yml'), JSON.stringify({ groups: [{ name: 'chart', rules }] }));
  writeFileSync(join(directory, 'test.yml'), JSON.stringify({ rule_files: ['rules.yml'], tests }));
  const words = ['bin/torchring', 'test', 'rules', join(directory, 'test.yml')];
  assert.match((await promisify(execFile)(process.execPath, words, { cwd: root })).stdout, /SUCCESS/);
});
