/**
 * The Alertmanagers of a configuration, as a real Prometheus and a node of ours list them: discovered, relabeled, dropped. A
 * real Alertmanager gets the same alerts from both.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts, skipWithoutPeers } from '../../../src/lib/base/testing/peer.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { api } from './compare.ts';
import { startReal } from './programs.ts';

const config = (directory: string): string => `alerting:
  alertmanagers:
    - static_configs: [{targets: ["127.0.0.1:1", "127.0.0.1:2", "drop:1", "127.0.0.1:2"], labels: {x: y}}]
      path_prefix: /am/
      relabel_configs:
        - {source_labels: [__address__], regex: "drop.*", action: drop}
        - {source_labels: [x], target_label: __scheme__, regex: y, replacement: https}
    - file_sd_configs: [{files: ["${directory}/*.json"]}]
      scheme: https
    - static_configs: [{targets: ["127.0.0.1:1"]}]
    - static_configs: [{targets: ["ab:1", "c"]}, {targets: ["d"]}]
      relabel_configs: [{source_labels: [__address__], regex: "ab.*", target_label: __address__, replacement: "a/b"}]
    - static_configs: [{targets: ["[::1]:9"]}, {targets: ["127.0.0.1:1"]}]
`;

interface Listed {
  readonly activeAlertmanagers: readonly { readonly url: string }[];
  readonly droppedAlertmanagers: readonly { readonly url: string }[];
}

async function listed(url: string): Promise<{ active: string[]; dropped: string[] }> {
  const { data } = await api(url, 'alertmanagers', {});
  const { activeAlertmanagers, droppedAlertmanagers } = data as Listed;
  const urls = (list: readonly { readonly url: string }[]): string[] => list.map((one) => one.url).sort();
  return { active: urls(activeAlertmanagers), dropped: urls(droppedAlertmanagers) };
}

test('external Alertmanagers are listed as Prometheus lists them, without the unconfigured own one', {
  skip: skipWithoutPeers,
}, async (context) => {
  const directory = testDirectory(context);
  const file = join(directory, 'prometheus.yml');
  writeFileSync(file, config(directory));
  writeFileSync(join(directory, 'some.json'), '[{"targets": ["127.0.0.1:3"]}]');
  const [port = 0] = await freePorts(1);
  const flags = [`--config.file=${file}`, `--storage.tsdb.path=${join(directory, 'real')}`];
  const real = await startReal(context, 'prometheus', port, flags);
  const [ours] = await startCluster(context, 1, file, []);
  assert.ok(ours);
  const expected = await until('all are discovered', async () => {
    const found = await listed(real.url);
    return found.active.length === 7 ? found : undefined;
  });
  await until('the node has found as many', async () => {
    const found = await listed(ours.url);
    if (found.active.length < expected.active.length) return undefined;
    assert.deepEqual(found, expected);
    return true;
  });
});

const alerting = (port: number): string => `global: {evaluation_interval: 1s, external_labels: {region: r}}
rule_files: [rules.yml]
alerting:
  alert_relabel_configs: [{regex: secret, action: labeldrop}]
  alertmanagers:
    - static_configs: [{targets: ["127.0.0.1:${port}"]}]
      path_prefix: /am
      alert_relabel_configs:
        - {source_labels: [alertname], regex: Quiet, action: drop}
        - {target_label: via, replacement: section}
`;
const rules = `groups:
- name: g
  rules:
  - {alert: Loud, expr: vector(1), labels: {secret: x, severity: page}, annotations: {text: 'Value {{ $value }}'}}
  - {alert: Quiet, expr: vector(1)}
`;

interface ReceivedAlert {
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

/** The alerts that an external Alertmanager has received from a server. */
async function received(port: number): Promise<string | undefined> {
  const response = await fetch(`http://127.0.0.1:${port}/am/api/v2/alerts`);
  const alerts = (await response.json()) as ReceivedAlert[];
  return alerts.length === 0
    ? undefined
    : JSON.stringify(alerts.map(({ labels, annotations }) => [labels, annotations]));
}

test('an external Alertmanager gets what it gets from Prometheus', {
  skip: skipWithoutPeers,
}, async (context) => {
  const [port = 0, ...ports] = await freePorts(3);
  const files: string[] = [];
  for (const alertmanager of ports) {
    const directory = testDirectory(context);
    writeFileSync(join(directory, 'am.yml'), 'route: {receiver: r}\nreceivers: [{name: r}]\n');
    writeFileSync(join(directory, 'rules.yml'), rules);
    writeFileSync(join(directory, 'prometheus.yml'), alerting(alertmanager));
    files.push(join(directory, 'prometheus.yml'));
    const flags = [
      `--config.file=${join(directory, 'am.yml')}`,
      `--storage.path=${join(directory, 'am')}`,
      '--cluster.listen-address=',
      '--web.route-prefix=/am',
    ];
    await startReal(context, 'alertmanager', alertmanager, flags, '/am/-/ready');
  }
  const [realFile = '', ourFile = ''] = files;
  const flags = [`--config.file=${realFile}`, `--storage.tsdb.path=${testDirectory(context)}`];
  // The first alerts come before any Alertmanager is discovered.
  const resend = '--rules.alert.resend-delay=2s';
  await startReal(context, 'prometheus', port, [...flags, resend]);
  await startCluster(context, 1, ourFile, [resend]);
  const [fromReal, fromOurs] = await Promise.all(
    ports.map((one) => until('alerts have come', () => received(one))),
  );
  assert.match(fromReal ?? '', /Loud/);
  assert.equal(fromOurs, fromReal);
});
