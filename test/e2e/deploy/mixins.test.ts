/** The alerts of Prometheus' and Alertmanager's mixins, evaluated on the metrics of a real cluster. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { until } from '../../../src/lib/base/testing/until.ts';
import { TestReceiver } from '../../../src/remote/testing/receiver.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { TestNodes } from '../../harness/nodes.ts';

const manifests = process.env['TORCHRING_KUBE_PROMETHEUS_DIR'];

const alertmanagerFile = (receiver: string): string =>
  `{route: {receiver: ${receiver}}, receivers: [{name: ${receiver}}]}`;

/** The nodes scrape themselves with the labels that kube-prometheus' rules select, and send one series. */
function prometheusFile(nodes: readonly TestNode[], receiverUrl: string): string {
  const targets = nodes.map(({ address }) => address);
  const job = (job_name: string, container: string): object => ({
    job_name,
    static_configs: [{ targets, labels: { namespace: 'monitoring', service: job_name, container } }],
  });
  const keep = { source_labels: ['__name__', 'job', 'instance'], regex: `up;prometheus-k8s;${targets[0]}` };
  return JSON.stringify({
    global: { scrape_interval: '3s' },
    scrape_configs: [job('prometheus-k8s', 'prometheus'), job('alertmanager-main', 'alertmanager')],
    remote_write: [{ url: receiverUrl, write_relabel_configs: [{ ...keep, action: 'keep' }] }],
  });
}

function mixinAlerts(): { alert: string; expr: string }[] {
  return ['prometheus', 'alertmanager'].flatMap((name) => {
    const { spec } = parse(readFileSync(join(manifests ?? '', `${name}-prometheusRule.yaml`), 'utf8'));
    return spec.groups.flatMap(({ rules }: { rules: object[] }) => rules);
  });
}

test('the metrics of the mixins tell the truth about a cluster', async (t) => {
  const receiver = await TestReceiver.start(t);
  const all = new TestNodes(t);
  const nodes = await all.addCluster(3, (index) => ({
    flags: [
      `--alertmanager.config.file=${all.file(`alertmanager-${index}.yml`, alertmanagerFile('ops'))}`,
      '--web.enable-lifecycle',
      '--cluster.shards=16',
    ],
  }));
  const [first, , last] = nodes as [TestNode, TestNode, TestNode];
  all.file('prometheus.yml', prometheusFile(nodes, receiver.url));
  await Promise.all(nodes.map((node) => node.restart()));
  const values = async (expr: string): Promise<string> =>
    (await query(first.url, expr)).data.result.map(({ value }) => value[1]).join();
  const becomes = (expr: string, expected: string): Promise<unknown> =>
    until(`${expr} is ${expected}`, async () => (await values(expr)) === expected);
  const of = (metric: string): string => `${metric}{job="alertmanager-main"}`;
  const hashes = `count(count_values("hash", ${of('alertmanager_config_hash')} > 0))`;
  await becomes(of('alertmanager_cluster_members'), '3,3,3');
  await becomes(
    'count(max_over_time(prometheus_remote_storage_queue_highest_sent_timestamp_seconds[5m]) > 0) > bool 0',
    '1',
  );

  const skip =
    !manifests && "third-party cases: set TORCHRING_KUBE_PROMETHEUS_DIR to kube-prometheus' manifests";
  await t.test('no condition of their alerts holds while it is healthy', { skip }, async () => {
    const alerts = mixinAlerts();
    assert.ok(alerts.length > 30);
    await first.replicated(3);
    for (const { expr } of alerts) await becomes(expr, '');
  });

  await t.test('all nodes change their hash together', async () => {
    await becomes(hashes, '1');
    const before = await values(`max(${of('alertmanager_config_hash')})`);
    for (const index of [1, 2]) all.file(`alertmanager-${index}.yml`, alertmanagerFile('other'));
    assert.equal((await last.post('/-/reload')).status, 200);
    await becomes(`count(${of('alertmanager_config_hash')} != ${before})`, '3');
    await becomes(hashes, '1');
  });

  await t.test('a killed node is a failed peer', async () => {
    await becomes(of('alertmanager_cluster_failed_peers'), '0,0,0');
    await last.kill();
    await becomes(of('alertmanager_cluster_failed_peers'), '1,1');
    await becomes(of('alertmanager_cluster_members'), '2,2');
  });
});
