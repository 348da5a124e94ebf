// `torchring check` on files of a directory of its own.
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { loadConfig } from '../../../node/index.ts';
import { runCli } from '../../cli.ts';

let directory = '';

before(async () => {
  directory = await mkdtemp(join(tmpdir(), 'torchring-check-'));
});

after(async () => {
  await rm(directory, { recursive: true, force: true });
});

/** What the command line says, and its exit code. */
async function check(...words: string[]): Promise<{ exitCode: number; out: string; error: string }> {
  let out = '';
  let error = '';
  const output = {
    out: (text: string) => {
      out += text;
    },
    error: (text: string) => {
      error += text;
    },
  };
  const exitCode = await runCli(['check', ...words], output);
  return { exitCode, out, error };
}

async function file(name: string, text: string): Promise<string> {
  const path = join(directory, name);
  await writeFile(path, text);
  return path;
}

test('unsupported service discovery fails the check at its line, although its syntax is valid', async () => {
  const path = await file(
    'marathon.yml',
    `scrape_configs:
- {job_name: a, static_configs: [{targets: [x]}]}
- {job_name: b, marathon_sd_configs: [{servers: [x]}, {servers: [y]}]}
alerting:
  alertmanagers:
  - aws_sd_configs: [{role: rds, region: r}]
`,
  );
  const { exitCode, error } = await check('config', path);
  assert.equal(exitCode, 1);
  assert.equal(
    error.match(/marathon\.yml:3:.* marathon is not supported.* job "b" are not scraped/g)?.length,
    1,
  );
  assert.match(error, /marathon\.yml:6:.* rds is not supported.* get no alerts/);
  const syntax = await check('config', '--syntax-only', path);
  assert.equal(syntax.exitCode, 0);
  assert.match(syntax.out, /WARNING: service discovery marathon is not supported/);
});

const experimentalRules = 'groups: [{name: g, rules: [{record: a, expr: "limitk(1, up)"}]}]';

test('rules may use an experimental function only if its feature is enabled', async () => {
  const path = await file('rules.yml', experimentalRules);
  const refused = await check('rules', path);
  assert.equal(refused.exitCode, 1);
  assert.match(refused.error, /limitk\(\) is experimental and must be enabled/);
  const feature = 'promql-experimental-functions';
  assert.equal((await check('rules', `--enable-feature=${feature}`, path)).exitCode, 0);
  assert.equal((await check('rules', '--enable-feature', `a,${feature}`, path)).exitCode, 0);
  assert.equal((await check('rules', `--enable-feature=${feature}`, '--enable-feature=b', path)).exitCode, 0);
});

test('a node judges the rule files by the features it was started with', async () => {
  const files = {
    readText: (path: string) => Promise.resolve(path === 'p.yml' ? 'rule_files: [r.yml]' : experimentalRules),
    glob: (pattern: string) => Promise.resolve([pattern]),
  };
  const paths = { prometheus: 'p.yml', alertmanager: '' };
  await assert.rejects(loadConfig(paths, files), /must be enabled/);
  const loaded = await loadConfig(paths, files, ['promql-experimental-functions']);
  assert.equal(loaded.ruleGroups.length, 1);
});

test('a missing credentials, certificate or key file is reported with its line', async () => {
  const sections = [
    ['authorization: {credentials_file: gone}', 'authorization credentials or bearer token file'],
    ['bearer_token_file: gone', 'authorization credentials or bearer token file'],
    ['tls_config: {cert_file: gone, key_file: there}', 'client cert file'],
    ['tls_config: {cert_file: there, key_file: gone}', 'client key file'],
    [
      'kubernetes_sd_configs: [{role: pod, api_server: "http://k/", tls_config: {cert_file: gone, key_file: there}}]',
      'client cert file',
    ],
  ] as const;
  await file('there', '');
  for (const [section, what] of sections) {
    const path = await file('prometheus.yml', `scrape_configs:\n- job_name: a\n  ${section}\n`);
    const { exitCode, error } = await check('config', path);
    assert.equal(exitCode, 1, section);
    assert.match(error, new RegExp(`prometheus.yml:[23]: .*${what} "${directory}/gone": no such file`));
    assert.equal((await check('config', '--syntax-only', path)).exitCode, 0, section);
  }
  // Like promtool, the check ignores a missing password file or CA file. The scrape reports it.
  const path = await file(
    'prometheus.yml',
    'scrape_configs:\n- {job_name: a, basic_auth: {username: a, password_file: gone}}\n' +
      '- {job_name: b, tls_config: {cert_file: there, key_file: there, ca_file: gone}}\n',
  );
  assert.equal((await check('config', path)).exitCode, 0);
});

test('file_sd files are validated with the settings of their job, and a missing one gives a warning', async () => {
  const config = await file(
    'targets.yml',
    'scrape_configs:\n- job_name: a\n  file_sd_configs: [{files: ["sd-*.json", none.yml]}]\n',
  );
  await file('sd-a.json', '[{"targets": ["x:1"]}]');
  const good = await check('config', config);
  assert.equal(good.exitCode, 0, good.error);
  assert.match(good.out, /WARNING: file "\/.*\/none\.yml" for file_sd in scrape job "a" does not exist/);
  for (const [text, reason] of [
    ['[{"targets": ["x/y"]}]', /targets\.yml:3: .*"x\/y" is not a valid hostname/],
    ['[{"targets": [', /checking SD file "\/.*\/sd-\*\.json": /],
    ['[null]', /nil target group item found/],
  ] as const) {
    await file('sd-b.json', text);
    const { exitCode, error } = await check('config', config);
    assert.equal(exitCode, 1);
    assert.match(error, reason);
    assert.equal((await check('config', '--syntax-only', config)).exitCode, 0);
  }
});

test('each rule file that a configuration names has its own result', async () => {
  const config = await file('with-rules.yml', 'rule_files: ["r-*.yml"]');
  await file('r-a.yml', 'groups: [{name: g, rules: [{record: a, expr: up}]}]');
  await file('r-b.yml', 'groups: [{name: g, rules: [{record: a, expr: "sum("}]}]');
  const { exitCode, out, error } = await check('config', config);
  assert.equal(exitCode, 1);
  assert.match(out, /SUCCESS: 2 rule files found\n.*with-rules\.yml is valid/);
  assert.match(out, /Checking .*r-a\.yml\n {2}SUCCESS: 1 rules found\n\nChecking .*r-b\.yml\n/);
  assert.match(error, /^ {2}FAILED: .*r-b\.yml:1: /);
});

test('an invalid target in an included scrape config file is reported with that file and line', async () => {
  await file(
    'jobs.yml',
    'scrape_configs:\n- job_name: x\n- job_name: b\n  relabel_configs: [{target_label: __address__, replacement: a/b}]\n  static_configs: [{targets: [x]}]\n',
  );
  const main = await file('main.yml', 'scrape_configs: [{job_name: a}]\nscrape_config_files: [jobs.yml]\n');
  const { exitCode, error } = await check('config', main);
  assert.equal(exitCode, 1);
  assert.match(error, /jobs\.yml:5: scrape_configs\[1\]\.static_configs: "a\/b" is not a valid hostname/);
});

test('the fields of current releases are accepted, unless --compat names an older one', async () => {
  const path = await file('current.yml', 'global: {scrape_native_histograms: true}');
  assert.equal((await check('config', path)).exitCode, 0);
  assert.match((await check('config', '--compat=3.5', path)).error, /unknown field/);
  const recorder = await file(
    'recorder.yml',
    `route: {receiver: a}
receivers: [{name: a}]
event_recorder:
  stdout_outputs: [{}]
  webhook_outputs: [{url: 'http://127.0.0.1', batch: true, batch_max_events: 1, batch_max_bytes: 1, batch_flush_interval: 1s}]`,
  );
  assert.match((await check('alertmanager', recorder)).out, /WARNING: .*event_recorder.*no effect.*SUCCESS/s);
});

test('PrometheusRule objects are checked at their own lines, but refused in rule_files', async () => {
  const object = (expr: string): string =>
    `apiVersion: monitoring.coreos.com/v1\nkind: PrometheusRule\nmetadata: {name: a}\nspec:\n  groups: [{name: g, rules: [{record: a, expr: ${expr}}]}]\n`;
  const good = await file('objects.yml', `---\n${object('up')}---\n${object('1')}`);
  assert.match((await check('rules', good)).out, /SUCCESS: 2 rules found/);
  const list = `apiVersion: v1\nkind: List\nitems:\n- ${object('up +').replaceAll('\n', '\n  ')}`;
  assert.match(
    (await check('rules', await file('list.yml', list))).error,
    /list\.yml:8: items\[0\]\.spec.*parse/,
  );
  const other = await file('other.yml', 'apiVersion: v1\nkind: ConfigMap\n');
  assert.match(
    (await check('rules', other)).error,
    /:2: kind: expected PrometheusRule or PrometheusServiceLevel, got ConfigMap\n$/,
  );
  const refused = await check('config', await file('with_objects.yml', `rule_files: [${good}]`));
  assert.match(refused.error, /^ +FAILED: \S+:3: kind: this is a Kubernetes object[^\n]*\n$/);
});

test('a syntax error in a target file has its file, line and column', async () => {
  const targets = await file('comma.json', '[\n{"targets": ["a:1"]},\n]');
  const config = `scrape_configs: [{job_name: j, file_sd_configs: [{files: [${targets}]}]}]`;
  assert.match(
    (await check('config', await file('comma.yml', config))).error,
    /comma\.json.*line 2, column 21: /,
  );
});

test('a duplicate rule fails the check only with --lint-fatal', async () => {
  const path = await file('twice.yml', 'groups: [{name: g, rules: [&r {record: a, expr: up}, *r]}]');
  const { exitCode, error } = await check('rules', path);
  assert.match(error, /WARNING: lint error 1 duplicate rule/);
  assert.deepEqual([exitCode, (await check('rules', '--lint-fatal', path)).exitCode], [0, 3]);
});

test('--ignore-unknown-fields still checks the rules of an object', async () => {
  const head = 'apiVersion: monitoring.coreos.com/v1\nkind: PrometheusRule\nmetadata: {name: n}\n';
  const spec = 'spec: {groups: [{name: g, owner: me, rules: [{record: a, expr: up}]}]}';
  const { out } = await check('rules', '--ignore-unknown-fields', await file('object.yml', head + spec));
  assert.match(out, /SUCCESS: 1 rules found/);
});
