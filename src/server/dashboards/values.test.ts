// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Grafana's variables look the same
/** Whatever changes a panel's values either reaches its queries or is named on the panel. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { withMatchers } from './ad_hoc.ts';
import { builtIns } from './intervals.ts';
import type { Fields } from './json.ts';
import { layOut } from './layout.ts';
import { readDashboard } from './read.ts';
import { requestsOf } from './requests.ts';
import { unsupportedInPanel } from './support.ts';
import { VariableResolver } from './variables.ts';

const period = { startMs: 1_000, endMs: 3_601_000, scrapeIntervalMs: 15_000, stepMs: 15_000 };
const source = { labelNames: async () => [], labelValues: async () => ['a1b2'], query: async () => [] };

async function placed(json: Fields, chosen: Record<string, string[]> = {}) {
  const dashboard = readDashboard(json);
  const { variables } = dashboard;
  const resolver = new VariableResolver(variables, {
    source,
    period,
    fixed: builtIns(period),
    chosen: new Map(Object.entries(chosen)),
  });
  await resolver.resolve(variables.map(({ name }) => name));
  return layOut(dashboard, resolver.values).rows.flatMap(({ title, panels }) =>
    panels.map(({ panel, values, grid }) => {
      const queries = requestsOf(panel, values, period, 100).map(({ expr }) => expr);
      return {
        grid,
        text: [title, ...queries, ...unsupportedInPanel(panel, variables)].filter(Boolean).join(' | '),
      };
    }),
  );
}
const shown = async (...given: Parameters<typeof placed>) => (await placed(...given)).map(({ text }) => text);
const stat = (expr: string, fields = {}) => ({ type: 'stat', targets: [{ expr }], ...fields });

test('ad hoc filters come from the file or the URL, and apply to their data source', async () => {
  const filters = [
    { key: 'job', operator: '=', value: 'no|"de' },
    { key: 'a.b', operator: '!=|', values: ['x.y', 'z'] },
  ];
  const json = {
    templating: { list: [{ name: 'f', type: 'adhoc', datasource: { uid: 'one' }, filters }] },
    panels: [stat('count(up)'), stat('up', { datasource: { uid: 'two' } })],
  };
  assert.deepEqual(await shown(json), [String.raw`count(up{job="no|\"de", "a.b"!~"x\\.y|z"})`, 'up']);
  assert.deepEqual(await shown(json, { f: ['job,Job|=~|a__gfp__b'] }), ['count(up{job=~"a|b"})', 'up']);
  assert.deepEqual(await shown(json, { f: [''] }), ['count(up)', 'up']);
});

test('a filter is added to every selector and to nothing else', async () => {
  // «…» marks what must be inserted.
  const leaves = [
    'up«{F}»',
    'a:b {«F»}',
    '{"a.b"«, F»}',
    'a{b="}#",«F»}',
    '(offset«{F}»)',
    'rate(a«{F}»[5m] offset 1h)',
    'a«{F}» @ end()',
    '1e-3',
    'Inf',
    'time()',
  ];
  const forms = [
    'sum by (a, b) (%) / %',
    'SUM(%) without (a) > bool %',
    '% * on (a) group_left (b) %',
    '% + ignoring () group_right -%',
    '% # up {\n unless %',
    'label_replace(%, "up", `{`, \'a\', "\\"b") or max_over_time((%)[1h:1m])',
  ];
  const step = fc.tuple(fc.constantFrom(...forms), fc.constantFrom(...leaves));
  const property = fc.property(fc.constantFrom(...leaves), fc.array(step), (first, steps) => {
    const marked = steps.reduce<string>(
      (inner, [form, leaf]) => form.replace('%', inner).replace('%', leaf),
      first,
    );
    assert.equal(withMatchers(marked.replace(/«.*?»/g, ''), 'F'), marked.replace(/[«»]/g, ''));
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});

test('an ad hoc filter goes behind a name with dots or letters beyond ASCII, and behind no bitwise operator', () => {
  assert.equal(withMatchers('größe.bytes bitand mask', 'F'), 'größe.bytes{F} bitand mask{F}');
});

test('a panel names the variables and options that change its values and are not supported', async () => {
  const list = [
    { name: 'app', type: 'query', datasource: { type: 'loki' }, current: { value: 'shop' } },
    { name: 'pod', type: 'custom', query: '$app-0' },
    {
      name: 'n',
      type: 'query',
      query: 'label_values(a)',
      regex: '/(\\d)/g',
      includeAll: true,
      staticOptions: [{ value: '0' }],
    },
  ];
  const panels = [
    stat('$pod'),
    stat('${__from:date:seconds} $n $1'),
    stat('${__user.login} ${__to:date:YYYY}', { timeCompare: '1d' }),
    stat('{a="b"}', { datasource: 'Loki' }),
    { type: 'table', datasource: 'orders', targets: [{ rawSql: 'select 1' }] },
  ];
  assert.deepEqual(await shown({ templating: { list }, panels }), [
    'shop-0 | variable $app from data source "loki"',
    '1 (0|1|2) $1',
    '${__user.login} 3601000 | variable format "date:YYYY" | undefined variable $__user.login | option "timeCompare"',
    'data source "loki"',
    'data source "orders"',
  ]);
});

test('a horizontal repeat fills the width even with one value', async () => {
  const panels = ['h', 'v'].map((repeatDirection) => ({ repeat: 'v', repeatDirection, gridPos: { w: 6 } }));
  const all = await placed({ templating: { list: [{ name: 'v', type: 'custom', query: 'a' }] }, panels });
  assert.deepEqual(
    all.map(({ grid }) => grid.w),
    [24, 6],
  );
});

const kind = (name: string, spec: Fields) => ({ kind: name, spec });
const custom = (name: string, query: string, includeAll = false) =>
  kind('CustomVariable', { name, query, includeAll });
const element = (expr: string, name?: string) =>
  kind('Panel', {
    vizConfig: { group: 'stat' },
    data: {
      spec: {
        queries: [
          {
            spec: { query: { kind: 'DataQuery', group: 'prometheus', datasource: { name }, spec: { expr } } },
          },
        ],
      },
    },
  });
const gridOf = (name: string, fields = {}) =>
  kind('AutoGridLayout', { items: [{ spec: { element: { name }, ...fields } }] });
const tabs = (...specs: Fields[]) => kind('TabsLayout', { tabs: specs.map((spec) => ({ spec })) });

test('schema v2: variables and repeats of a tab apply within it', async () => {
  const filter = kind('AdhocVariable', { name: 'f', filters: [{ key: 'a', operator: '=', value: 'b' }] });
  const json = {
    variables: [custom('dc', 'eu,us', true), kind('DatasourceVariable', { name: 'logs', pluginId: 'loki' })],
    elements: {
      top: element('topk($topn, up)'),
      dc: element('$dc'),
      logs: element('{a="b"} |= "c"', '${logs}'),
    },
    layout: tabs(
      { title: 'A', variables: [custom('topn', '3'), filter], layout: gridOf('top') },
      { title: 'B', variables: [custom('topn', '5')], layout: gridOf('top') },
      { title: '$dc', repeat: { value: 'dc' }, layout: tabs({ title: 'C', layout: gridOf('dc') }) },
      { title: 'D', layout: gridOf('logs') },
    ),
  };
  assert.deepEqual(await shown(json), [
    'A | topk(3, up{a="b"})',
    'B | topk(5, up)',
    'eu / C | eu',
    'us / C | us',
    'D | data source "loki"',
  ]);
});

test('schema v2: conditions hide tabs and panels, or are named', async () => {
  const when = (visibility: string, name: string, spec: Fields) => ({
    conditionalRendering: {
      spec: { visibility, condition: 'and', items: [kind(`ConditionalRendering${name}`, spec)] },
    },
  });
  const isEu = { variable: 'dc', operator: 'equals', value: 'eu' };
  const json = {
    variables: [custom('dc', 'eu,us')],
    elements: { up: element('up') },
    layout: tabs(
      { title: 'EU', ...when('show', 'Variable', isEu), layout: gridOf('up') },
      { title: 'Others', layout: gridOf('up', when('hide', 'Variable', isEu)) },
      { title: 'Short', layout: gridOf('up', when('show', 'TimeRangeSize', { value: '30m' })) },
      { title: 'Data', layout: gridOf('up', when('hide', 'Data', { value: true })) },
    ),
  };
  const always = 'Data | up | condition "ConditionalRenderingData"';
  assert.deepEqual(await shown(json), ['EU | up', always]);
  assert.deepEqual(await shown(json, { dc: ['us'] }), ['Others | up', always]);
});
