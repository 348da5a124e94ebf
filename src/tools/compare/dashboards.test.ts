// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Grafana's variables look the same
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { readDashboard } from '../../server/dashboards/index.ts';
import { readInputs } from './files.ts';
import { Server } from './server.ts';
import { fillDashboard } from './variables.ts';

const results: Record<string, Record<string, string>[]> = {
  'group by (job) (up)': [{ job: 'node' }, { job: 'api' }],
  'group by (instance) (up{job="node"})': [{ instance: 'a.b:80' }, { instance: 'c:80' }],
  'topk(1, build_info)': [{ __name__: 'build_info', job: 'api', version: '1.2' }],
};

function fill(json: Record<string, unknown>, overrides: Record<string, string[]> = {}) {
  const ask = async (_method: string, _path: string, _deadlineMs: number, form?: URLSearchParams) => {
    const result = (results[form?.get('query') ?? ''] ?? []).map((metric) => ({ metric, value: [0, '1'] }));
    return { status: 200, line: '', json: { data: { resultType: 'vector', result } } };
  };
  const server = new Server({ url: '', ask }, systemClock);
  const period = { startMs: 0, endMs: 1_800_000, stepMs: 30_000, scrapeIntervalMs: 15_000, lagMs: 30_000 };
  const setting = {
    ...period,
    servers: [server, server] as const,
    isExact: false,
    tolerance: 0,
    ignored: [],
    progress() {},
  };
  return fillDashboard(readDashboard(json), new Map(Object.entries(overrides)), setting);
}

const panel = (expr: string, fields = {}) => ({ title: 'P', targets: [{ expr }], ...fields });
const exprsOf = async (...given: Parameters<typeof fill>) =>
  (await fill(...given)).queries.map(({ expr }) => expr);

const list = [
  {
    name: 'instance',
    type: 'query',
    query: { query: 'label_values(up{job="$job"}, instance)' },
    includeAll: true,
  },
  { name: 'job', type: 'query', query: 'label_values(up,job)', current: { value: 'node' } },
  { name: 'any', type: 'query', query: 'label_values(up, job)', includeAll: true, allValue: '.+' },
  { name: 'stale', type: 'query', query: 'label_values(up, job)', current: { value: ['gone'] } },
  {
    name: 'version',
    type: 'query',
    query: 'query_result(topk(1, build_info))',
    regex: '/version="([^"]+)"/',
  },
  { name: 'level', type: 'custom', query: 'Median : 0.5, Tail : 0.99' },
  { name: 'window', type: 'interval', query: '1m,5m', current: { value: '5m' } },
  { name: 'cluster', type: 'query', query: 'label_values(up, cluster)' },
  { name: 'logs', type: 'datasource', query: 'loki' },
];

test('variables get the values that Grafana would select', async () => {
  const expected = {
    'up{job="$job", instance=~"${instance}"}': String.raw`up{job="node", instance=~"(a\\.b:80|c:80)"}`,
    '${instance:pipe} [[job]] $any $stale $version $level $window': 'a.b:80|c:80 node .+ api 1.2 0.5 5m',
    '$__rate_interval $__interval ${__range_s} "$1" $jobs "$cluster"': '1m 30s 1800 "$1" $jobs ""',
  };
  const json = { templating: { list }, panels: Object.keys(expected).map((expr) => panel(expr)) };
  assert.deepEqual(await exprsOf(json), Object.values(expected));
  assert.deepEqual((await fill(json)).notes, ['A has no value for $cluster; see --var']);
  assert.equal((await exprsOf(json, { job: ['a"b'] }))[0], String.raw`up{job="a\"b", instance=~""}`);
});

test('rows, repeats, library panels, annotations and other data sources', async () => {
  const filled = await fill({
    templating: { list },
    __inputs: [{ name: 'DS_LOGS', pluginId: 'loki' }],
    __elements: { known: { model: panel('library') } },
    annotations: {
      list: [
        { name: 'Deploys', expr: 'deploys', hide: true },
        { expr: 'off', enable: false },
      ],
    },
    rows: [{ repeat: 'any', panels: [panel('old $any')] }],
    panels: [
      { type: 'row', repeat: 'instance' },
      panel('repeated $instance'),
      { type: 'row', collapsed: true, panels: [panel('collapsed $__rate_interval', { interval: '>1m' })] },
      ...[{ type: 'loki' }, '$logs', '${DS_LOGS}', '-- Grafana --'].map((datasource) =>
        panel('logs', { datasource }),
      ),
      {
        datasource: { type: 'datasource', uid: '-- Mixed --' },
        targets: [
          { expr: 'mixed', datasource: { type: 'prometheus' } },
          { expr: 'hidden', hide: true },
          null,
        ],
      },
      { libraryPanel: { uid: 'known' } },
      { libraryPanel: { uid: 'unknown' } },
    ],
  });
  const exprs = filled.queries.map(({ expr }) => expr);
  assert.deepEqual(exprs, ['repeated a.b:80', 'collapsed 4m', 'mixed', 'library', 'old api', 'deploys']);
  assert.match(filled.notes.join('\n'), /other data sources are skipped: 5\nlibrary panels are skipped: 1/);
});

test('schema version 2', async () => {
  const query = (group: string, spec: object) => ({ kind: 'DataQuery', group, spec });
  const queries = [query('prometheus', { expr: 'up{job="$job"}' }), query('loki', { expr: 'logs' })];
  const json = {
    layout: {},
    elements: {
      a: { spec: { data: { spec: { queries: queries.map((one) => ({ spec: { query: one } })) } } } },
    },
    variables: [
      {
        kind: 'QueryVariable',
        spec: { name: 'job', query: query('prometheus', { query: 'label_values(up, job)' }) },
      },
    ],
  };
  assert.deepEqual(await exprsOf(json), ['up{job="api"}']);
});

test('files are recognized by their content, also inside Kubernetes objects', (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torchring-compare-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const dashboard = (title: string) => JSON.stringify({ title, panels: [] });
  const groups = (name: string) => `groups: [{name: g, rules: [{alert: ${name}, expr: up}]}]`;
  const files = {
    'a.yml': groups('Plain'),
    'b.yaml': `kind: PrometheusRule\nspec: {${groups('Object')}}\n---\nkind: ConfigMap\ndata: {d.json: '${dashboard('Mapped')}'}`,
    'sub/c.json': `\ufeff{"dashboard": ${dashboard('Wrapped')}}`,
    'sub/.hidden.json': dashboard('Hidden'),
    'broken.json': '{',
    'other.yml': 'global: {}',
  };
  for (const name of ['sub', 'empty']) mkdirSync(join(folder, name));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const { rules, dashboards, notes } = readInputs([folder]);
  assert.deepEqual(
    [...rules.map(({ name }) => name), ...dashboards.map(({ title }) => title)],
    ['Plain', 'Object', 'Mapped', 'Wrapped'],
  );
  assert.match(
    notes.join('\n'),
    /^Skipped .*broken.json: .*\nSkipped .*other.yml: not a rule file or a Grafana dashboard$/,
  );
  assert.throws(() => readInputs([join(folder, 'other.yml')]), /not a rule file/);
  assert.throws(() => readInputs([join(folder, 'empty')]), /contains no rule file/);
});
