import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from './load_config.ts';
import { withoutReplicaLabel } from './replica_label.ts';

/** The layout is the operator's. The password makes the digests of secrets read the file's text. */
const generated = (labels: string): string => `global:
  scrape_interval: 30s
  external_labels:
${labels}
  evaluation_interval: 30s
scrape_configs:
- job_name: main-1
  basic_auth: {username: u, password: p}
`;

function load(pod: string, labels: string) {
  const files = { glob: async () => [], readText: async () => generated(labels) };
  return loadConfig({ prometheus: 'p.yml', alertmanager: '' }, withoutReplicaLabel(files, 'p.yml', pod));
}

test("pods whose files differ in labels with the pod's name have the same configuration", async () => {
  const [first, second] = await Promise.all(
    ['main-1', 'main-2'].map((pod) =>
      load(
        pod,
        `    __replica__: eu-${pod}\n    prometheus: monitoring/main\n    prometheus_replica: ${pod}`,
      ),
    ),
  );
  assert.deepEqual({ ...first?.prometheus.global.externalLabels }, { prometheus: 'monitoring/main' });
  assert.equal(first?.prometheus.scrapeConfigs[0]?.jobName, 'main-1');
  assert.equal(first?.hash, second?.hash);
  assert.deepEqual(first?.versions.prometheus.fingerprint, second?.versions.prometheus.fingerprint);
});

test('the only label can be dropped, and none is dropped outside a pod', async () => {
  const labelsOf = async (pod: string) => ({
    ...(await load(pod, '    prometheus_replica: main-1')).prometheus.global.externalLabels,
  });
  assert.deepEqual(await labelsOf('main-1'), {});
  assert.deepEqual(await labelsOf(''), { prometheus_replica: 'main-1' });
});
