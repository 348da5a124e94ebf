/** `torchring check` on the files of vmagent and vmalert. Where those are installed, they must accept the files. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { peerPath, skipWithoutPeers } from '../../../lib/base/testing/peer.ts';
import { runCli } from '../../cli.ts';

const directory = mkdtempSync(join(tmpdir(), 'torchring-victoria-'));
after(() => rmSync(directory, { recursive: true }));

function file(name: string, value: object): string {
  const path = join(directory, `${name}.yml`);
  writeFileSync(path, JSON.stringify(value, null, 1));
  return path;
}

async function check(kind: string, path: string): Promise<{ exitCode: number; text: string }> {
  let text = '';
  const add = (more: string): void => {
    text += more;
  };
  const exitCode = await runCli(['check', kind, path], { out: add, error: add });
  return { exitCode, text };
}

const relabeling = [
  ...['keep_metrics', 'drop_metrics'].map((action) => ({ action, regex: ['a', 'b'] })),
  ...['keep_if_equal', 'drop_if_equal'].map((action) => ({ action, source_labels: ['a', 'b'] })),
  ...['keep_if_contains', 'drop_if_contains', 'replace_all'].map((action) => ({
    action,
    source_labels: ['a'],
    target_label: 'b',
  })),
  { action: 'labelmap_all', regex: '-', replacement: '_' },
  { action: 'drop', if: '{a="b"}' },
  { action: 'graphite', match: 'a.*', labels: { x: '$1' } },
];
const vmagent = file('vmagent', {
  global: { relabel_configs: [], metric_relabel_configs: [] },
  scrape_configs: [
    {
      job_name: 'a',
      stream_parse: true,
      series_limit: 10,
      max_scrape_size: '16MB',
      scrape_align_interval: '1m',
      scrape_offset: '10s',
      no_stale_markers: true,
      disable_compression: true,
      disable_keepalive: true,
      headers: ['X-A: b'],
      proxy_bearer_token: 'x',
      proxy_headers: ['X-A: b'],
      proxy_tls_config: {},
      consulagent_sd_configs: [],
      yandexcloud_sd_configs: [],
      metric_relabel_configs: relabeling,
    },
    { job_name: 'b', proxy_basic_auth: { username: 'a' } },
    { job_name: 'c', static_configs: [{ targets: ['http://127.0.0.1:1/metrics'] }] },
  ],
});

const metricsql = [
  'range_median(x)',
  'median by (job) (x)',
  'WITH (f(a) = a + 1) f(x)',
  'x default 0',
  'x if y',
  'x ifnot y',
  'abs(x) keep_metric_names',
  'sum(x) by (job) limit 3',
  'x{a="b" or c="d"}',
  'rate(x[4i])',
  'x > 2Gi',
  'rate(x[1.5h])',
  'x * on (a) group_left (*) y',
  'rate(x)',
  'rate((x + y)[5m])',
];
const templates = [
  ...['$expr', '$activeAt', '$for', '$alertID', '$groupID', '$isPartial'],
  ...['quotesEscape', 'jsonEscape', 'crlfEscape', 'htmlEscape', 'queryEscape', 'pathEscape'].map(
    (name) => `${name} "a"`,
  ),
];
const alertWith = (action: string) => ({ alert: 'A', expr: 'up', labels: { a: `{{ ${action} }}` } });
const vmalert = file('vmalert', {
  groups: [
    {
      name: 'a',
      type: 'prometheus',
      concurrency: 2,
      interval: '1m',
      eval_offset: '10s',
      eval_alignment: false,
      params: { nocache: ['1'] },
      headers: ['A: b'],
      notifier_headers: ['A: b'],
      debug: true,
      rules: [{ alert: 'A', expr: 'up', for: '1.5h', debug: true, update_entries_limit: 3 }],
    },
    { name: 'b', eval_delay: '1m', rules: metricsql.map((expr) => ({ record: 'r', expr })) },
    { name: 'c', rules: templates.map(alertWith) },
  ],
});

test('vmagent and vmalert accept the files', { skip: skipWithoutPeers }, () => {
  for (const [program, flag] of [
    ['vmagent', `-promscrape.config=${vmagent}`],
    ['vmalert', `-rule=${vmalert}`],
  ] as const) {
    const { status, stderr } = spawnSync(peerPath(program), ['-dryRun', flag], { encoding: 'utf8' });
    assert.equal(status, 0, stderr.slice(-1000));
  }
});

test('every problem in their files is listed, each with advice', async () => {
  for (const [kind, path, count] of [
    ['config', vmagent, 32],
    ['rules', vmalert, 12 + metricsql.length + templates.length],
  ] as const) {
    const { exitCode, text } = await check(kind, path);
    const lines = text.split('\n');
    const problems = [...lines.entries()].filter(([, line]) => line.includes(`${path}:`));
    assert.equal(exitCode, 1);
    assert.equal(problems.length, count, text);
    for (const [i, line] of problems)
      assert.match(
        lines[i + 1] ?? '',
        line.includes('.expr:') ? /^ {4}.*MetricsQL/ : /^ {4}.*(vmagent|vmalert|VictoriaMetrics)/,
        line,
      );
  }
  assert.match((await check('config', vmagent)).text, /"max_scrape_size"\n.*Use body_size_limit/);
});

test('the equivalents that the advice names are valid', async () => {
  const job = {
    job_name: 'a',
    sample_limit: 10,
    body_size_limit: '16MB',
    enable_compression: false,
    http_headers: { 'X-Name': { values: ['text'] } },
    proxy_url: 'http://user:password@127.0.0.1:1',
    proxy_connect_header: { 'Proxy-Authorization': ['Bearer x'] },
    metric_relabel_configs: [{ action: 'dropequal', source_labels: ['a'], target_label: 'b' }],
  };
  const rules = ['printf "%q" "a"', 'html "a"', 'urlquery "a"', 'reReplaceAll "a" "b" "c"'].map(alertWith);
  const group = { name: 'a', query_offset: '30s', align_evaluation_time_on_interval: true, rules };
  assert.equal((await check('config', file('job', { scrape_configs: [job] }))).exitCode, 0);
  assert.equal((await check('rules', file('group', { groups: [group] }))).exitCode, 0);
});

test('an ordinary mistake is not blamed on VictoriaMetrics', async () => {
  const rules = ['rat(x[5m])', 'sum(x{a="x default 0"}', 'x{a="b"} or y{c="d"} +', 'node_5Mi >'].map(
    (expr) => ({ record: 'r', expr }),
  );
  const { exitCode, text } = await check(
    'rules',
    file('typos', { groups: [{ name: 'a', intervall: '1m', rules }] }),
  );
  assert.equal(exitCode, 1);
  assert.doesNotMatch(text, /MetricsQL|vmalert/);
});

test('placeholders that only VictoriaMetrics replaces are warned of', async () => {
  const job = {
    job_name: 'a',
    basic_auth: { username: 'a', password: 'secret%{PASSWORD}' },
    relabel_configs: [{ target_label: 'a', replacement: '{{instance}}' }],
  };
  const { exitCode, text } = await check('config', file('placeholders', { scrape_configs: [job] }));
  assert.equal(exitCode, 0);
  assert.match(
    text,
    /WARNING: .*basic_auth.password: .* %\{PASSWORD\} .*\n.*WARNING: .*replacement: vmagent/,
  );
  assert.doesNotMatch(text, /secret/);
});
