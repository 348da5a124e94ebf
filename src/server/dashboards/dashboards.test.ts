// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Grafana's variables look the same
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { interpolate } from './interpolate.ts';
import { at, type Fields } from './json.ts';
import { layOut, truncatedRepeats } from './layout.ts';
import { type Panel, panelsOf } from './model.ts';
import { parseDashboardJson, readDashboard } from './read.ts';
import { requestsOf } from './requests.ts';
import { unsupportedInDashboard, unsupportedInPanel } from './support.ts';
import { dependentsOf, VariableResolver, type VariableSource } from './variables.ts';

const period = { startMs: 1_000, endMs: 3_601_000, scrapeIntervalMs: 15_000 };
const readPanel = (panel: Fields): Panel => panelsOf(readDashboard({ panels: [panel] }))[0] as Panel;

const source: VariableSource = {
  labelNames: async () => ['job'],
  query: async () => [],
  async labelValues(_label, selector) {
    if (selector === 'broken') throw new Error('bad selector');
    return { up: ['node', 'api'], 'up{job="api"}': ['a.b:10', 'a.b:9'] }[selector] ?? [];
  },
};

async function resolve(list: readonly Fields[], chosen: Record<string, string[]> = {}) {
  const { variables } = readDashboard({ panels: [], templating: { list } });
  const context = { source, period, fixed: new Map(), chosen: new Map(Object.entries(chosen)) };
  const resolver = new VariableResolver(variables, context);
  await resolver.resolve(variables.map(({ name }) => name));
  return { variables, values: resolver.values, selections: resolver.selections };
}

const chained = [
  { name: 'host', type: 'query', query: 'label_values(up{job="$job"}, instance)', includeAll: true, sort: 7 },
  { name: 'job', type: 'query', query: 'label_values(up, job)', sort: 1 },
];

test('chained variables are resolved in order, sorted, and formatted for their place', async () => {
  const { values, variables } = await resolve(chained);
  assert.equal(interpolate('$job $host', values), String.raw`api (a\\.b:9|a\\.b:10)`);
  assert.equal(interpolate('$host', values, 'text'), 'All');
  assert.equal(interpolate('${host:queryparam}', values), 'var-host=%24__all');
  assert.deepEqual(dependentsOf('job', variables), ['host']);
  const chosen = await resolve(chained, { host: ['<a>', 'b&c'] });
  assert.equal(interpolate('$host', chosen.values, 'html'), '&#60;a&#62;, b&#38;c');
  assert.equal(interpolate('?a=$host', chosen.values, 'link'), '?a=%3Ca%3E%2Cb%26c');
});

test('a cycle, a failed query and an automatic interval', async () => {
  const { selections, values } = await resolve([
    { name: 'a', type: 'custom', query: 'a$b' },
    { name: 'b', type: 'custom', query: 'b$a' },
    { name: 'bad', type: 'query', query: 'label_values(broken, job)' },
    { name: 'step', type: 'interval', query: '1h', auto: true, current: { value: '$__auto_interval_step' } },
  ]);
  assert.equal(interpolate('$a $step', values), 'ab$a 2m');
  assert.equal(selections.get('bad')?.error, 'bad selector');
});

test('the step follows the width, and $__rate_interval covers four scrapes', () => {
  const expr = '$__interval $__rate_interval';
  const panel = readPanel({ targets: [{ expr }, { expr, interval: '2m' }, { expr, instant: true }] });
  const summary = (width: number) =>
    requestsOf(panel, new Map(), period, width).map((one) => [one.expr, one.startMs, one.endMs, one.stepMs]);
  assert.deepEqual(summary(1000), [
    ['15s 1m', 0, 3_600_000, 15_000],
    ['2m 8m', 0, 3_600_000, 120_000],
    ['15s 1m', 3_601_000, 3_601_000, undefined],
  ]);
  assert.deepEqual(summary(60)[0], ['1m 75s', 0, 3_600_000, 60_000]);
});

test('repeats push later panels down, and old rows wrap', async () => {
  const list = [{ name: 'v', type: 'custom', query: 'a,b,c', includeAll: true, allValue: '.*' }];
  const { values } = await resolve(list);
  const dashboard = readDashboard({
    panels: [
      { id: 2, gridPos: { x: 0, y: 4, w: 6, h: 2 } },
      { id: 1, title: '$v', repeat: 'v', maxPerRow: 2, gridPos: { x: 0, y: 0, w: 6, h: 4 } },
    ],
    rows: [{ height: '150px', panels: [{ span: 8 }, { span: 4 }, { span: 6 }] }],
  });
  const placed = layOut(dashboard, values).rows.flatMap(({ panels }) => panels);
  assert.deepEqual(
    placed.map(({ key, grid }) => `${key} ${Object.values(grid)}`),
    [
      '1 0,0,12,4',
      '1-clone-1 12,0,12,4',
      '1-clone-2 0,4,12,4',
      '2 0,8,6,2',
      '3 0,0,16,4',
      '4 16,0,8,4',
      '5 0,4,12,4',
    ],
  );
  assert.equal(interpolate('$v', placed[2]?.values ?? values), 'c');
  const many = await resolve(list, { v: Array.from({ length: 101 }, (_, i) => `${i}`) });
  assert.equal(layOut(dashboard, many.values).rows[0]?.panels.length, 101);
  assert.deepEqual(truncatedRepeats(dashboard, many.values), ['v']);
});

test('old panels become their successors', () => {
  const graph = readPanel({
    type: 'graph',
    stack: true,
    yaxes: [{ format: 'bytes', min: '0' }, { format: 's' }],
    legend: { values: true, avg: true },
    seriesOverrides: [{ alias: '/latency/', yaxis: 2 }],
  });
  assert.deepEqual(
    [
      graph.type,
      graph.defaults['unit'],
      graph.defaults['min'],
      at(graph.defaults, 'custom.stacking.mode'),
      at(graph.options, 'legend.calcs'),
    ],
    ['timeseries', 'bytes', 0, 'normal', ['mean']],
  );
  assert.match(JSON.stringify(graph.overrides), /byRegexp.*"unit","value":"s".*"right"/);
  const stat = readPanel({
    type: 'singlestat',
    valueName: 'current',
    thresholds: '5',
    colors: ['green', 'red'],
  });
  assert.deepEqual([stat.type, at(stat.options, 'reduceOptions.calcs')], ['stat', ['lastNotNull']]);
  assert.deepEqual(at(stat.defaults, 'thresholds.steps'), [
    { value: null, color: 'green' },
    { value: 5, color: 'red' },
  ]);
});

test('unsupported features are named by panel', () => {
  const dashboard = readDashboard({
    __inputs: [{ name: 'DS_P', pluginId: 'prometheus' }],
    templating: { list: [{ name: 'f', type: 'groupby' }] },
    panels: [
      { id: 1, type: 'stat', datasource: '${DS_P}', targets: [{ expr: 'up' }] },
      { type: 'stat', datasource: { uid: '-- Dashboard --' }, targets: [{ panelId: 1 }] },
      { type: 'logs', datasource: { type: 'loki' }, targets: [{ expr: '{a="b"}' }] },
      { type: 'table', transformations: [{ id: 'regression' }, { id: 'other', disabled: true }] },
    ],
  });
  assert.deepEqual(
    panelsOf(dashboard).map((panel) => unsupportedInPanel(panel, dashboard.variables)),
    [[], [], ['panel type "logs"', 'data source "loki"'], ['transformation "regression"']],
  );
  assert.equal(panelsOf(dashboard)[1]?.targets[0]?.expr, 'up');
  assert.deepEqual(unsupportedInDashboard(dashboard), ['variable $f of type "groupby"']);
});

test('the built-in dashboards are fully supported', () => {
  const directory = new URL('../../../deploy/grafana/dashboards/', import.meta.url);
  for (const name of readdirSync(directory)) {
    const dashboard = readDashboard(parseDashboardJson(readFileSync(new URL(name, directory), 'utf8')));
    assert.deepEqual(
      [
        ...panelsOf(dashboard).flatMap((panel) => unsupportedInPanel(panel, dashboard.variables)),
        ...unsupportedInDashboard(dashboard),
      ],
      [],
      name,
    );
  }
});

test('fields of any type give panels that fit the grid without overlapping', async () => {
  const junk = fc.oneof(fc.jsonValue({ maxDepth: 2 }), fc.integer({ min: -5, max: 40 }));
  const names =
    'id span height targets repeat maxPerRow fieldConfig options yaxes styles thresholds legend panels';
  const panel = fc.record(
    {
      ...Object.fromEntries(names.split(' ').map((name) => [name, junk])),
      type: fc.constantFrom('graph', 'singlestat', 'table', 'row', 'heatmap', 'text', null),
      gridPos: fc.record({ x: junk, y: junk, w: junk, h: junk }),
    },
    { requiredKeys: [] },
  );
  const property = fc.property(fc.array(panel), (panels) => {
    for (const row of layOut(readDashboard({ panels, rows: [{ panels }] }), new Map()).rows) {
      const cells = row.panels.flatMap(({ panel: one, grid: { x, y, w, h } }) => {
        assert.ok(x >= 0 && w >= 1 && x + w <= 24 && h >= 1);
        unsupportedInPanel(one, []);
        return Array.from({ length: w * h }, (_, i) => (y + Math.floor(i / w)) * 24 + x + (i % w));
      });
      assert.equal(new Set(cells).size, cells.length);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});
