// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Grafana's variables look the same
/** The dashboards and samples of the browser test. */

import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { Labels } from '../../../src/lib/model/index.ts';

export const hostile = '<img src=x onerror="window.hacked=1">';

/** Twenty minutes of constant gauges and steady counters. */
export function shopHistory(endMs: number): Uint8Array<ArrayBuffer> {
  const routes = [['eu', 'cart', 1] as const, ['eu', 'search', 2] as const, ['us', 'login', 8] as const];
  const all: [Record<string, string>, (seconds: number) => number][] = [
    [{ __name__: 'hostile', text: hostile, link: 'javascript:window.hacked=1' }, () => 1],
  ];
  for (const [region, route, size] of routes) {
    all.push([{ __name__: 'memory_bytes', region, route }, () => size * 2 ** 30]);
    all.push([{ __name__: 'requests_total', region, route }, (seconds) => 2 * size * seconds]);
  }
  for (const [index, le] of ['0.1', '1', '+Inf'].entries())
    all.push([{ __name__: 'latency_bucket', le }, (seconds) => (index + 1) ** 2 * seconds]);
  const rounds = 81;
  const refs = new Uint32Array(all.length * rounds).map((_, at) => Math.floor(at / rounds));
  const timestamps = new Float64Array(refs.length).map(
    (_, at) => endMs - (rounds - 1 - (at % rounds)) * 15_000,
  );
  const values = timestamps.map((_, at) => all[refs[at] ?? 0]?.[1]((at % rounds) * 15) ?? 0);
  return encodeRemoteWrite({
    series: all.map(([labels]) => Labels.fromRecord(labels)),
    refs,
    timestamps,
    values,
  });
}

const selector = '{region="$region",route=~"$route"}';
const memory = { expr: `memory_bytes${selector}`, legendFormat: '{{route}}' };
const rate = `rate(requests_total${selector}[$__rate_interval])`;
const asTable = (expr: string) => ({ expr: `sum by (route) (${expr})`, format: 'table', instant: true });
const inBytes = { fieldConfig: { defaults: { unit: 'bytes' } } };
const panel = (type: string, title: string, targets: object[], fields = {}) => ({
  type,
  title,
  targets,
  datasource: '${DS_PROMETHEUS}',
  gridPos: { w: 6, h: 6 },
  ...fields,
});

export const shopDashboard: object = {
  __inputs: [{ name: 'DS_PROMETHEUS', type: 'datasource', pluginId: 'prometheus' }],
  uid: 'shop',
  title: 'Shop',
  annotations: { list: [{ name: 'Always', expr: 'vector(1)' }] },
  templating: {
    list: [
      { name: 'region', type: 'query', query: 'label_values(memory_bytes, region)' },
      {
        name: 'route',
        type: 'query',
        query: 'label_values(memory_bytes{region="$region"}, route)',
        multi: true,
        includeAll: true,
      },
    ],
  },
  panels: [
    panel('singlestat', 'Memory', [{ expr: `sum(${memory.expr})` }], {
      format: 'bytes',
      valueName: 'current',
    }),
    panel('gauge', 'Share', [{ expr: `min(${memory.expr}) / sum(${memory.expr})`, instant: true }], {
      fieldConfig: { defaults: { unit: 'percentunit' } },
    }),
    panel('graph', 'Requests', [{ expr: rate, legendFormat: '{{region}}/{{route}}' }], {
      yaxes: [{ format: 'reqps' }],
      legend: { alignAsTable: true, values: true, avg: true },
      gridPos: { w: 12, h: 6 },
    }),
    panel('table', 'Routes', [asTable(memory.expr), asTable(rate)], {
      transformations: [
        { id: 'merge' },
        {
          id: 'organize',
          options: {
            excludeByName: { Time: true },
            renameByName: { route: 'Route', 'Value #A': 'Memory', 'Value #B': 'Rate' },
          },
        },
        { id: 'sortBy', options: { sort: [{ field: 'Route' }] } },
      ],
      fieldConfig: {
        overrides: [
          { matcher: { id: 'byName', options: 'Memory' }, properties: [{ id: 'unit', value: 'bytes' }] },
        ],
      },
    }),
    panel('piechart', 'Pie', [memory], { options: { legend: { values: ['percent'] } } }),
    panel('bargauge', 'Bars', [memory], inBytes),
    panel('heatmap', 'Latency', [{ expr: 'rate(latency_bucket[1m])', format: 'heatmap' }]),
    panel('state-timeline', 'States', [memory], {
      fieldConfig: {
        defaults: {
          mappings: [
            {
              type: 'value',
              options: { [2 ** 30]: { text: 'Small', color: 'green' }, [2 ** 31]: { text: 'Large' } },
            },
          ],
        },
      },
    }),
    panel('barchart', 'Columns', [asTable(memory.expr)], {
      ...inBytes,
      transformations: [{ id: 'sortBy', options: { sort: [{ field: 'route' }] } }],
    }),
    panel('text', 'Notes', [], { options: { content: '## Region $region' } }),
    panel('logs', 'Logs', [{ expr: '{a="b"}' }], { datasource: { type: 'loki' } }),
    panel('histogram', 'Sizes', [memory], { ...inBytes, gridPos: { w: 12, h: 20 } }),
    panel('alertlist', 'Alerts', [], { gridPos: { w: 12, h: 20 } }),
    panel('timeseries', 'Far below', [{ expr: 'far_below' }]),
    {
      type: 'row',
      title: 'Details',
      collapsed: true,
      panels: [
        panel('stat', 'Route $route', [{ expr: `${memory.expr} unless collapsed` }], {
          ...inBytes,
          repeat: 'route',
        }),
      ],
    },
  ],
};

/** `outside` is an address that the page must not load anything from. */
export function hostileDashboard(outside: string): object {
  const script = 'javascript:window.hacked=1';
  const content = `Safe $text <script>window.hacked=1</script>${hostile}<iframe src="${outside}"></iframe><img src="${outside}">
<style>.sidebar { display: none }</style><form action="${outside}"><button>Go</button></form><a href="${script}" onclick="window.hacked=1">a</a>
<div style="position: fixed; inset: 0; z-index: 999">cover</div><p style="background: url(${outside})">p</p>

[link](${script}) ![image](${outside})`;
  const links = [script, ` ${script}`, '${link}', '${__data.fields.link}', 'data:text/html,x'].map((url) => ({
    type: 'link',
    title: hostile,
    url,
  }));
  const defaults = {
    links: links.slice(3),
    unit: `suffix:${hostile}`,
    color: { mode: 'fixed', fixedColor: `url(${outside})` },
    custom: { fillOpacity: 10, gradientMode: 'opacity' },
  };
  const variable = (name: string) => ({
    name,
    label: hostile,
    type: 'query',
    query: `label_values(hostile, ${name})`,
  });
  const target = { expr: 'last_over_time(hostile[1h])', legendFormat: '{{text}}' };
  return {
    title: hostile,
    links,
    time: { from: 'now-30m', to: 'now' },
    templating: { list: [variable('text'), variable('link')] },
    panels: [
      panel('text', '$text', [], { options: { content }, description: content, links }),
      panel('text', 'HTML', [], { options: { content, mode: 'html' } }),
      panel('table', 'Table', [{ ...target, format: 'table', instant: true }], { fieldConfig: { defaults } }),
      panel('timeseries', 'Graph', [target], { fieldConfig: { defaults } }),
      panel('stat', 'Broken', [target], { options: { reduceOptions: { fields: '/(/' } } }),
    ],
  };
}
