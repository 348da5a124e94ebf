/** What tells two versions apart, and what a node makes of another node's files. */
import assert from 'node:assert/strict';
import { dirname, matchesGlob, resolve } from 'node:path';
import { test } from 'node:test';
import { ConfigSource } from '../config_source.ts';
import { withVersions } from '../load_config.ts';

function sourceAt(main: string, texts: Record<string, string>, environment = {}): ConfigSource {
  const files = new Map(Object.entries(texts).map(([name, text]) => [resolve(dirname(main), name), text]));
  return new ConfigSource(
    { prometheus: main, alertmanager: '' },
    {
      readText: async (path) => files.get(resolve(path)) ?? assert.fail(path),
      glob: async (pattern) => [...files.keys()].filter((path) => matchesGlob(path, resolve(pattern))),
    },
    [],
    environment,
  );
}

async function fingerprintOf(text: string): Promise<string> {
  return (await sourceAt('/etc/p.yml', { 'p.yml': text }).load()).versions.prometheus.fingerprint;
}

const job = (settings: string): string => `scrape_configs: [{job_name: j, ${settings}}]\n`;

test('secrets and labels are part of a version, unlike paths, comments, the retention and the log level', async () => {
  const base = job(
    'tls_config: {ca_file: /a}, basic_auth: {username: u, password: a}, static_configs: [{labels: {x_file: a}}]',
  );
  const same = [
    base.replace('/a', '/b'),
    `# A comment.\n${base}`,
    `${base}storage: {tsdb: {retention: {size: 1GB}}}\nruntime: {log_level: debug}`,
  ];
  const other = [
    base.replace('password: a', 'password: b'),
    base.replace('x_file: a', 'x_file: b'),
    base.replace('ca_file: /a', ''),
    `${base}storage: {tsdb: {out_of_order_time_window: 1h}}`,
  ];
  const expected = await fingerprintOf(base);
  for (const text of same) assert.equal(await fingerprintOf(text), expected, text);
  for (const text of other) assert.notEqual(await fingerprintOf(text), expected, text);
});

test("a copy is loaded with this node's directory, variables and retention", async () => {
  const rules = (name: string): string =>
    `groups: [{name: ${name}, rules: [{alert: A, expr: up, annotations: {see: /etc/a/notes}}]}]`;
  const origin = await sourceAt('/etc/a/p.yml', {
    'p.yml': [
      'global: {external_labels: {zone: $ZONE}}',
      'storage: {tsdb: {retention: {time: 1d}}}',
      'rule_files: [rules/*.yml, ../up.yml, /opt/far.yml, gone.yml]',
      'scrape_config_files: [/etc/a/jobs/*]',
    ].join('\n'),
    'jobs/j.yml': job('tls_config: {ca_file: ca.pem}, authorization: {credentials_file: /etc/a/token}'),
    'rules/near.yml': rules('near'),
    '../up.yml': rules('up'),
    '/opt/far.yml': rules('far'),
  }).load();
  const source = sourceAt(
    '/srv/x/b/p.yml',
    { 'p.yml': 'storage: {tsdb: {retention: {time: 2d}}}' },
    { ZONE: 'b' },
  );
  const copy = await source.loadPrometheusCopy(JSON.parse(JSON.stringify(origin.versions.prometheus.files)));
  assert.equal(copy.fingerprint, origin.versions.prometheus.fingerprint);
  const { prometheus, ruleGroups } = withVersions(await source.load(), {
    prometheus: copy,
    alertmanager: undefined,
  });
  assert.deepEqual(
    ruleGroups.map(({ file }) => file),
    ['/srv/x/b/rules/near.yml', '/srv/x/up.yml', '/opt/far.yml'],
  );
  assert.match(JSON.stringify(ruleGroups), /"\/etc\/a\/notes"/);
  assert.deepEqual(
    JSON.stringify(prometheus.scrapeConfigs)
      .match(/[^"]*(?:ca\.pem|\/token)/g)
      ?.sort(),
    ['/srv/x/b/jobs/ca.pem', '/srv/x/b/token'],
  );
  assert.deepEqual(
    [prometheus.global.externalLabels['zone'], prometheus.storage.retention.timeMs],
    ['b', 2 * 86_400_000],
  );
});
