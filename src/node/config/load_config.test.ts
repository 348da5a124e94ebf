import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from './load_config.ts';

async function said(text: string): Promise<readonly string[]> {
  const files = { readText: () => Promise.resolve(text), glob: () => Promise.resolve([]) };
  return (await loadConfig({ prometheus: 'p.yml', alertmanager: '' }, files)).notYetEffective;
}

test('sections without effect are named, unless they are empty', async () => {
  const quiet = 'alerting: {alertmanagers: [{static_configs: [{targets: []}]}]}\nruntime: {}\notlp: {}\n';
  assert.deepEqual(await said(quiet), []);
  assert.match((await said('runtime: {gogc: 50}')).join(), /runtime.gogc has no effect/);
  assert.deepEqual(
    await said(
      'remote_write: [{url: "http://a", round_robin_dns: true}]\nstorage: {tsdb: {chunk_encoding: {floats: xor2}}}\n',
    ),
    ['storage.tsdb.chunk_encoding'].map((name) => `section ${name} has no effect yet`),
  );
});

test('the settings of Prometheus 3.15 and 3.16 load, and those without effect are named', async () => {
  const lines = await said(`runtime: {log_level: WARN}
global: {query_max_series: 1, query_max_samples_read: 1, query_max_duration: 1m, scrape_protocols: [OpenMetricsText2.0.0]}
scrape_configs: [{job_name: a}]
remote_write: [{url: 'http://a', convert_nhcb_to_classic: true, sigv4: {role_arn: r, session_name: ops, tags: {a: b}}}]`);
  assert.deepEqual(
    lines.map((line) => /\S+\.\S+/.exec(line)?.[0]),
    [
      'global.query_max_series',
      'global.query_max_samples_read',
      'global.query_max_duration',
      'OpenMetricsText2.0.0',
    ],
  );
  await assert.rejects(said('runtime: {log_level: loud}'), /p\.yml.*unrecognized log level loud/s);
});

test('the settings of Prometheus 3.17 load, and are named because they have no effect', async () => {
  const write = (mode: string, message = 'io.prometheus.write.v2.Request'): string =>
    `remote_write: [{url: 'http://a', mode: ${mode}, protobuf_message: ${message}, queue_config: {shard_by_labels: [job]}}]`;
  const scrape =
    'scrape_configs: [{job_name: a, scrape_protocols: [OpenMetricsText2.0.0-rc, PrometheusProto]}]';
  const named = async (text: string) => (await said(text)).map((line) => line.split(' ')[0]);
  assert.deepEqual(await named(`${scrape}\n${write('stateless')}`), [
    'OpenMetricsText2.0.0',
    'remote_write.mode',
    'queue_config.shard_by_labels',
  ]);
  assert.deepEqual(await named(write('none', 'prometheus.WriteRequest')), ['queue_config.shard_by_labels']);
  await assert.rejects(said(write('quick')), /p\.yml.*unknown remote write mode quick/s);
  await assert.rejects(said(write('stateless-st', 'prometheus.WriteRequest')), /needs protobuf_message/);
});
