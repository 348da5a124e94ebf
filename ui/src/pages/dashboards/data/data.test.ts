// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Grafana's variables look the same
import assert from 'node:assert/strict';
import { createRequire, registerHooks } from 'node:module';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import {
  type Fields,
  type Panel,
  panelsOf,
  readDashboard,
  requestsOf,
  transformationIds,
} from '../../../../../src/server/dashboards/index.ts';
import type { Series } from '../../../api/types.ts';
import { linkTarget } from './link_target.ts';

// The package's ES modules load only in a bundler.
const url = pathToFileURL(createRequire(import.meta.url).resolve('@grafana/data')).href;
registerHooks({ resolve: (name, context, next) => next(name === '@grafana/data' ? url : name, context) });
const { createTheme, standardTransformers } = await import('@grafana/data');
const { applyFieldConfig, formatted, nameOf } = await import('./field_config.ts');
const { framesOf } = await import('./frames.ts');
const { heatOf } = await import('./heat.ts');
const { align, stack } = await import('./lines.ts');
const { readingsOf } = await import('./reduce.ts');
const { panelPeriod, parseBound } = await import('./time_range.ts');
const { transform } = await import('./transform.ts');

const period = { startMs: 0, endMs: 60_000, scrapeIntervalMs: 15_000 };
const styling = { theme: createTheme(), zone: 'UTC', values: new Map() };
const readPanel = (json: Fields) => panelsOf(readDashboard({ panels: [json] }))[0] as Panel;

/** Samples are 15 s apart; null is a missing one. */
const series = (metric: Series['metric'], ...values: (number | null)[]): Series => ({
  metric,
  values: values.flatMap((value, index) => (value === null ? [] : [[15 * index, String(value)]])),
});

function prepare(json: Fields, ...results: Series[][]) {
  const panel = readPanel(json);
  const frames = framesOf(
    requestsOf(panel, styling.values, period, 1000).map((request, index) => ({
      request,
      data: { resultType: 'matrix', result: results[index] ?? [] },
    })),
  );
  return applyFieldConfig(transform(frames, panel.transformations, styling.values), panel, styling);
}

const cells = (frames: ReturnType<typeof prepare>) =>
  frames
    .flatMap(({ fields }) => fields)
    .map((field) => [nameOf(field), ...field.values.map((value) => formatted(field, value))].join('|'));

const tableTargets = [0, 1].map(() => ({ expr: 'x', format: 'table' }));
const tableResults = [[series({ pod: 'a' }, 2048), series({ pod: 'b' }, 1024)], [series({ pod: 'b' }, 0.5)]];

test('a table is joined, organized and formatted by its overrides', () => {
  const json = {
    type: 'table',
    targets: tableTargets,
    transformations: [
      { id: 'joinByField', options: { byField: 'pod' } },
      {
        id: 'organize',
        options: {
          excludeByName: { 'Time 1': true, 'Time 2': true },
          renameByName: { 'Value #A': 'Memory' },
        },
      },
    ],
    fieldConfig: {
      defaults: { unit: 'percentunit', noValue: '-' },
      overrides: [
        { matcher: { id: 'byName', options: 'Memory' }, properties: [{ id: 'unit', value: 'bytes' }] },
      ],
    },
  };
  assert.deepEqual(cells(prepare(json, ...tableResults)), [
    'pod|a|b',
    'Memory|2 KiB|1 KiB',
    'Value #B|-|50%',
  ]);
});

test('in an old table, the first matching style applies', () => {
  const styles = [
    { pattern: 'Value #A', alias: 'Memory', type: 'number', unit: 'bytes', decimals: 1 },
    { pattern: '/Value/', type: 'number', unit: 's' },
  ];
  const [, ...columns] = cells(prepare({ type: 'table', targets: tableTargets, styles }, ...tableResults));
  assert.deepEqual(columns, ['pod|a|b', 'Memory|2.0 KiB|1.0 KiB', 'Value #B||500 ms']);
});

test('every transformation that counts as supported has an implementation', () => {
  const known = [
    'joinByLabels',
    'seriesToColumns',
    ...Object.values(standardTransformers).map(({ id }) => String(id)),
  ];
  assert.deepEqual(
    transformationIds.filter((id) => !known.includes(id)),
    [],
  );
  const json = {
    targets: [{ expr: 'x' }],
    transformations: [{ id: 'joinByLabels', options: { value: '__name__' } }],
  };
  const result = [series({ __name__: 'x', pod: 'a' }, 1), series({ __name__: 'y', pod: 'a' }, 2)];
  assert.deepEqual(cells(prepare(json, result)), ['pod|a', 'x|1', 'y|2']);
});

test('single values are reduced, named, mapped and colored', () => {
  const defaults = {
    displayName: 'Pod ${__field.labels.pod}',
    max: 8,
    mappings: [{ type: 1, value: '0', text: 'Down' }],
    thresholds: { steps: [{ color: '#00f' }, { value: 2, color: '#f00' }] },
  };
  const frames = prepare({ type: 'stat', targets: [{ expr: 'x' }], fieldConfig: { defaults } }, [
    series({ pod: 'a' }, 1, 3),
    series({ pod: 'b' }, 0),
  ]);
  assert.deepEqual(
    readingsOf(frames, { reduceOptions: { calcs: ['mean'] } }).map(({ name, display, share }) => [
      name,
      display.text,
      display.color,
      share,
    ]),
    [
      ['Pod a', '2', '#f00', 0.25],
      ['Pod b', 'Down', '#00f', 0],
    ],
  );
});

test('missing samples stay gaps, and lines stack by direction', () => {
  const json = {
    type: 'graph',
    stack: true,
    targets: [{ expr: 'x', legendFormat: '{{ n }}' }],
    seriesOverrides: [{ alias: 'out', transform: 'negative-Y' }],
  };
  const result = [
    series({ n: 'a' }, 1, null, 1),
    series({ n: 'out' }, 5, null, 5),
    series({ n: 'b' }, 2, null, 3),
  ];
  assert.deepEqual(stack(align(prepare(json, result), 15_000).lines), {
    columns: [
      [1, null, 1],
      [-5, null, -5],
      [3, null, 4],
    ],
    below: [undefined, undefined, 0],
  });
});

test('a heatmap shows the count of each bucket, or counts samples by value', () => {
  const buckets = [series({ le: '+Inf' }, 10, 4), series({ le: '10' }, 9, 4), series({ le: '2' }, 3, 0)];
  const rows = (format: string, result: Series[], options = {}) =>
    heatOf(align(prepare({ targets: [{ expr: 'x', format }] }, result), 15_000), 15_000, options).rows.map(
      ({ bound, counts }) => `${bound}: ${counts}`,
    );
  assert.deepEqual(rows('heatmap', buckets), ['2: 3,0', '10: 6,4', 'Infinity: 1,0']);
  const options = { calculate: true, calculation: { yBuckets: { mode: 'count', value: 2 } } };
  assert.deepEqual(rows('', [series({ a: '1' }, 1, 9), series({ a: '2' }, 2, 3)], options), [
    '5: 2,1',
    '10: 0,1',
  ]);
});

test('time ranges', () => {
  const nowMs = Date.parse('2025-03-04T10:00:00Z');
  const iso = (text: string, zone = 'UTC') =>
    new Date(parseBound(text, false, zone, nowMs) ?? 0).toISOString();
  assert.equal(iso('now-6h'), '2025-03-04T04:00:00.000Z');
  assert.equal(iso('now/d', 'Asia/Kolkata'), '2025-03-03T18:30:00.000Z');
  assert.equal(iso(String(nowMs)), iso('2025-03-04T10:00:00.000Z'));
  assert.equal(parseBound('now-x', false, 'UTC', nowMs), undefined);
  const view = { period: { ...period, startMs: nowMs - 1, endMs: nowMs }, isRelative: true, zone: 'UTC' };
  const own = panelPeriod(readPanel({ timeFrom: '2h', timeShift: '1d' }), styling.values, view);
  assert.deepEqual(
    [own.period.startMs, own.period.endMs, own.note],
    [nowMs - 26 * 36e5, nowMs - 24 * 36e5, 'Last 2 hours, 1d earlier'],
  );
});

test('links lead only to web pages and dashboards', () => {
  for (const bad of [
    'javascript:alert(1)',
    ' JaVaScRiPt:alert(1)//d/x',
    'data:text/html,x',
    '//host/x',
    '/-/quit',
    '/d/../-/quit',
  ])
    assert.equal(linkTarget(bad, '/d/here'), undefined, bad);
  assert.deepEqual(linkTarget('/d/abc/a-title?var-a=1', ''), { path: '/d/abc?var-a=1' });
  assert.deepEqual(linkTarget('?var-a=1', '/d/here'), { path: '/d/here?var-a=1' });
  assert.deepEqual(linkTarget('https://example.com/d/x', ''), { href: 'https://example.com/d/x' });
});
