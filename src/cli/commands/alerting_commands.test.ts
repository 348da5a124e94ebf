import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { startServices } from '../../alerts/alertmanager/testing/services.ts';
import { runCli } from '../cli.ts';

const directory = mkdtempSync(join(tmpdir(), 'torchring-cli-'));
after(() => rmSync(directory, { recursive: true }));

function file(name: string, text: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

async function expectRun(words: readonly string[], exitCode: number, ...patterns: RegExp[]): Promise<void> {
  const parts: string[] = [];
  const write = (text: string) => parts.push(text);
  assert.equal(await runCli(words, { out: write, error: write }), exitCode, parts.join(''));
  for (const pattern of patterns) assert.match(parts.join(''), pattern);
}

test("test-receiver prints each service's response, and can resolve its own incident", async (context) => {
  const services = await startServices(context);
  const config = file(
    'am.yml',
    `route: {receiver: ops}\nreceivers: [{name: ops, pagerduty_configs: [{url: ${services.url}, routing_key: k}]}]`,
  );
  const command = [
    'alertmanager',
    'test-receiver',
    `--alertmanager.config.file=${config}`,
    '--label=team=db',
  ];
  await expectRun([...command, 'ops'], 0, /pagerduty\[0\]: SUCCESS\n {2}200 OK: ok/);
  services.respond = () => [503, 'down'];
  await expectRun([...command, 'ops', '--resolved'], 1, /FAILED\n.*503: down/);
  const [trigger, resolve, ...retries] = services.requests.map(({ body }) => JSON.parse(body));
  assert.equal(trigger.payload.summary, '[FIRING:1] TorchringTest db ');
  assert.equal(trigger.client_url, 'http://localhost:9090/#/alerts?receiver=ops');
  assert.deepEqual([resolve.event_action, resolve.dedup_key, retries], ['resolve', trigger.dedup_key, []]);
  await expectRun([...command, 'opps'], 2, /no receiver "opps"; its receivers are: ops/);
});

test('check names settings that have no effect', async () => {
  const config = file(
    'idle.yml',
    `templates: [none/*.tmpl]
tracing: {endpoint: 'collector.test:4317'}
time_intervals: [{name: night}]
route: {receiver: a, routes: [{receiver: a}, {receiver: b}]}
receivers:
- {name: a, pagerduty_configs: [{service_key: k, severity: info, description: '{{ template "typo" . }}'}]}
- {name: b, webhook_configs: [{url: 'http://hook.test/{{ .Status | toUpper }}', http_config: {basic_auth: {username: u, password_ref: p}}}]}`,
  );
  await expectRun(
    ['check', 'alertmanager', config],
    0,
    /WARNING: section tracing/,
    /none\/\*.tmpl matches no file/,
    /routes\[1\] has no effect/,
    /"b" has no effect/,
    /"night" has no effect/,
    /severity has no effect/,
    /"typo" is not defined/,
    /password_ref has no effect/,
  );
  const prometheus = file('p.yml', 'storage: {tsdb: {chunk_encoding: {floats: xor2}}}');
  await expectRun(
    ['check', 'config', '--compat=latest', prometheus],
    0,
    /WARNING: .*chunk_encoding has no effect/,
  );
});

test("the error for an Alertmanager flag names Torchring's", async () => {
  await expectRun(['node', '--cluster.peer=a:9094'], 2, /use --cluster\.join/);
  await expectRun(['node', '--storage.path', 'data'], 2, /use --storage\.tsdb\.path/);
});

file(
  'rules.yml',
  `groups:
- name: alerts
  rules: [{alert: Down, expr: 'job:up == 0', for: 2m, annotations: {summary: '{{ $labels.job }} in {{ $externalLabels.zone }}'}}]
- name: records
  rules: [{record: 'job:up', expr: sum by (job) (up)}]`,
);

const ruleTests = `rule_files: [rules.yml]
group_eval_order: [records, alerts]
tests:
- name: outage
  external_labels: {zone: west}
  input_series:
  - {series: 'up{job="db"}', values: 1 0x2 stale}
  - {series: latency, values: '{{count:1 sum:2 buckets:[1]}}+{{count:1 sum:2 buckets:[1]}}x3'}
  alert_rule_test:
  - {eval_time: 2m59s, alertname: Down}
  - {eval_time: 3m, alertname: Down, exp_alerts: [{exp_labels: {job: db}, exp_annotations: {summary: db in west}}]}
  - {eval_time: 4m, alertname: Down}
  promql_expr_test:
  - {expr: 'job:up', exp_samples: [{labels: 'job:up{job="db"}', value: 1}]}
  - {expr: latency, eval_time: 1m, exp_samples: [{labels: latency, histogram: '{{count:2 sum:4 buckets:[2]}}'}]}`;

test('test rules passes a correct file and explains each kind of failure', async () => {
  await expectRun(['test', 'rules', file('test.yml', ruleTests)], 0, /SUCCESS/);
  for (const [from, to, message] of [
    ['db in west', 'db in east', /alertname: Down, time: 3m,\n.*exp: .*east.*\n.*got: .*west/],
    ['records, alerts', 'alerts, records', /got: nothing/],
    ['value: 1', 'value: 2', /expr: "job:up", time: 0s/],
    ['sum:4', 'sum:5', /expr: "latency"/],
    ['sum:4', 'summ:4', /test.yml:15.*summ/],
    ['0x2', '0x2 1+ax9', /test.yml:7.*not a number/],
    ['expr: latency', 'expr: rate(latency)', /err: .*range vector/],
  ] as const)
    await expectRun(['test', 'rules', file('test.yml', ruleTests.replace(from, to))], 1, message);
});

test('test rules keeps the last definition of a series, and expands only what is evaluated', async () => {
  const text = `tests:
- input_series:
  - {series: x, values: 1 1 1}
  - {series: x, values: '2'}
  - {series: y, values: 1+1x99999999999}
  promql_expr_test:
  - {expr: 'sum_over_time(x[9m])', eval_time: 2m, exp_samples: [{value: 2}]}
  - {expr: y, eval_time: 2m, exp_samples: [{labels: y, value: 3}]}`;
  await expectRun(['test', 'rules', file('test.yml', text)], 0, /SUCCESS/);
});

test('test rules selects tests by name and writes JUnit XML', async () => {
  const failing = file('failing.yml', ruleTests.replace('value: 1', 'value: 2'));
  const report = join(directory, 'junit.xml');
  await expectRun(['test', 'rules', '--run=^tage', failing], 0, /no test was run/);
  await expectRun(['test', 'rules', '--run=tage', `--junit=${report}`, failing], 1);
  assert.match(readFileSync(report, 'utf8'), /tests="1" failures="1".*\n<testcase name="outage"><failure>/);
});
