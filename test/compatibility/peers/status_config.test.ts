/** `status/config` has the values that the real Prometheus prints for the same file. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { freePorts, newerPrometheus } from '../../../src/lib/base/testing/peer.ts';
import type { Server } from '../../harness/child.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { skipWithoutPeers, startReal } from './programs.ts';

/** Every address is a closed port on loopback. */
const full = `
global:
  scrape_interval: 90s
  sample_limit: 500
  body_size_limit: 1536KB
  label_limit: 0
  external_labels: {id: 007, on: yes}
rule_files: [rules/*.yml]
scrape_config_files: [jobs/*.yml]
alerting:
  alert_relabel_configs: [{regex: replica, action: LabelDrop}]
  alertmanagers: [{static_configs: [{targets: ['127.0.0.1:1']}]}]
scrape_configs:
- job_name: plain
- &base
  job_name: short
  scrape_interval: 5000ms
  honor_timestamps: no
  bearer_token: hunter2
  params: {n: [1.10]}
  tls_config: {server_name: a}
  static_configs: [{targets: ['127.0.0.1:1'], labels: {a: 1}}]
  metric_relabel_configs:
  - {source_labels: [a], target_label: b}
  - {source_labels: [a], regex: (.*), modulus: 4, target_label: b, action: hashmod}
- <<: *base
  job_name: merged
  scrape_interval:
  sample_limit: 7
- job_name: discovered
  basic_auth: {username: 1.10, password_file: password}
  http_headers: {X-Key: {secrets: [hunter2]}}
  file_sd_configs: [{files: [targets/*.json]}]
  http_sd_configs: [{url: 'http://127.0.0.1:1/sd', authorization: {credentials: hunter2}}]
  kubernetes_sd_configs: [{role: pod, api_server: 'http://127.0.0.1:1', namespaces: {names: [a]}}]
remote_write:
- url: http://me:hunter2@127.0.0.1:1/a
- {url: 'http://127.0.0.1:1/b', queue_config: {max_shards: 3}, metadata_config: {send: false}}
remote_read: [{url: 'http://127.0.0.1:1/read'}]
storage: {tsdb: {out_of_order_time_window: 120m}}
`;

/** What Prometheus 3.5 does not print. */
const newerFields = new Set([
  ...['scrape_native_histograms', 'extra_scrape_metrics', 'retention'],
  ...['label_name_underscore_sanitization', 'label_name_preserve_multiple_underscores'],
]);

/** One line for each value, except empty texts, which Prometheus prints for some fields. */
function lines(value: unknown, path = ''): string[] {
  if (typeof value !== 'object') return value === '' ? [] : [`${path}: ${JSON.stringify(value)}`];
  return Object.entries(value ?? {})
    .filter(([name]) => newerPrometheus || !newerFields.has(name))
    .flatMap(([name, one]) => lines(one, `${path}.${name}`));
}

async function printed(server: Server): Promise<string[]> {
  const { data } = (await (await server.get('/api/v1/status/config')).json()) as { data: { yaml: string } };
  assert.doesNotMatch(data.yaml, /hunter2/);
  return lines(parse(data.yaml, { version: '1.1' }));
}

test('status/config has the defaults and inherited values that Prometheus prints', {
  skip: skipWithoutPeers,
}, async (context) => {
  const directory = testDirectory(context);
  const file = join(directory, 'prometheus.yml');
  writeFileSync(file, '');
  const [port] = (await freePorts(1)) as [number];
  const flags = [`--config.file=${file}`, `--storage.tsdb.path=${directory}/tsdb`, '--web.enable-lifecycle'];
  const real = await startReal(context, 'prometheus', port, flags);
  const [node] = await startCluster(context, 1, file);
  assert.ok(node);
  for (const text of ['', full]) {
    writeFileSync(file, text);
    for (const server of [real, node]) assert.equal(await (await server.post('/-/reload')).text(), '');
    const theirs: string[] = await printed(real);
    const ours: string[] = await printed(node);
    const missing: string[] = theirs.filter((line) => !ours.includes(line));
    // Versions differ in which of these they print, and all print the inherited values of each job.
    const varying = /^\.global\.(metric_name_|scrape_protocols)|^\.storage\.tsdb\.outofordertimewindow: 0/;
    const extra: string[] = ours.filter((line) => !theirs.includes(line) && !varying.test(line));
    assert.deepEqual({ missing, extra }, { missing: [], extra: [] });
  }
});
