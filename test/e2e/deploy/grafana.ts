/** Sends the requests that Grafana's Prometheus and Alertmanager data sources make for the provisioned dashboards. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { waitMs } from '../../../src/lib/base/testing/until.ts';
import { quoteMeta } from '../../../src/lib/model/index.ts';

export interface Dashboard {
  readonly uid: string;
  readonly templating: { readonly list: readonly Variable[] };
  readonly panels: readonly {
    readonly title: string;
    readonly targets?: readonly {
      readonly expr: string;
      readonly instant?: boolean;
      readonly legendFormat?: string;
    }[];
  }[];
}

interface Variable {
  readonly name: string;
  readonly type: string;
  readonly query: string;
  readonly allValue?: string;
}

interface Result {
  readonly result: readonly { readonly metric: Readonly<Record<string, string>> }[];
}

export const readDashboard = (name: string): Dashboard =>
  JSON.parse(
    readFileSync(new URL(`../../../deploy/grafana/dashboards/${name}.json`, import.meta.url), 'utf8'),
  );

async function request<T>(
  url: string,
  method: 'GET' | 'POST',
  parameters: Record<string, string> = {},
): Promise<T> {
  const form = new URLSearchParams(parameters);
  const signal = AbortSignal.timeout(waitMs);
  const response = await (method === 'GET'
    ? fetch(`${url}?${form}`, { signal })
    : fetch(url, { method, body: form, signal }));
  const text = await response.text();
  // A node that is starting is worth another attempt; a rejected request is not.
  if (response.status === 503) throw new Error(text);
  assert.equal(response.status, 200, `${url} ${JSON.stringify(parameters)}: ${text}`);
  return JSON.parse(text);
}

async function api<T>(
  url: string,
  method: 'GET' | 'POST',
  path: string,
  parameters?: Record<string, string>,
): Promise<T> {
  const { data, warnings } = await request<{ data: T; warnings?: string[] }>(
    `${url}/api/v1/${path}`,
    method,
    parameters,
  );
  if (warnings !== undefined) throw new Error(`${JSON.stringify(parameters)}: ${warnings.join('; ')}`);
  return data;
}

function lastHour(): { start: string; end: string } {
  const end = Math.floor(Date.now() / 1000);
  return { start: String(end - 3600), end: String(end) };
}

function interpolate(text: string, values: ReadonlyMap<string, string>): string {
  return text.replace(
    // `$1` belongs to label_replace().
    /\$(?!\d)(\w+)/g,
    (_, name: string) => values.get(name) ?? assert.fail(`$${name} is not defined: ${text}`),
  );
}

/** With "All" selected, or else with the first value of each variable. */
async function resolveVariables(
  url: string,
  { templating }: Dashboard,
  selection: 'all' | 'first',
): Promise<Map<string, string>> {
  const values = new Map([['__rate_interval', '1m0s']]);
  for (const { name, query, allValue } of templating.list.filter(({ type }) => type === 'query')) {
    const [, selector = '', label] = /^label_values\((.+), (\w+)\)$/.exec(query) ?? assert.fail(query);
    const parameters = { 'match[]': interpolate(selector, values), ...lastHour() };
    const [first] = await api<string[]>(url, 'GET', `label/${label}/values`, parameters);
    if (first === undefined) throw new Error(`$${name} has no value`);
    // Grafana escapes the values of a multi-value variable for a regular expression inside a string.
    const selected = allValue === undefined ? first : quoteMeta(first).replaceAll('\\', '\\\\');
    values.set(name, selection === 'all' ? (allValue ?? selected) : selected);
  }
  return values;
}

/** Rejects unless every query returns series, with the labels that its legend uses. Returns the number of queries. */
export async function replayDashboard(url: string, dashboard: Dashboard): Promise<number> {
  const targets = dashboard.panels.flatMap(({ title, targets = [] }) =>
    targets.map((target) => ({ title, ...target })),
  );
  for (const selection of ['all', 'first'] as const) {
    const values = await resolveVariables(url, dashboard, selection);
    for (const { title, expr, instant, legendFormat = '' } of targets) {
      const query = interpolate(expr, values);
      const range = lastHour();
      const { result } = await (instant
        ? api<Result>(url, 'POST', 'query', { query, time: range.end })
        : api<Result>(url, 'POST', 'query_range', { query, ...range, step: '15' }));
      // One node may have no scrapes, rules or queries of its own.
      if (result.length === 0 && selection === 'all') throw new Error(`"${title}" has no data: ${query}`);
      for (const [, label = ''] of legendFormat.matchAll(/\{\{(\w+)\}\}/g)) {
        assert.ok(
          result.every(({ metric }) => label in metric),
          `the legend of "${title}" needs ${label}`,
        );
      }
    }
  }
  return targets.length;
}

/** The health check, the query editor's lookups and the alerting pages. */
export async function replayDataSource(url: string): Promise<void> {
  assert.deepEqual(await api(url, 'POST', 'query', { query: '1+1', time: '4' }), {
    resultType: 'scalar',
    result: [4, '2'],
  });
  const build = await api<{ version: string }>(url, 'GET', 'status/buildinfo');
  const provisioned = readFileSync(
    new URL('../../../deploy/grafana/provisioning/datasources/torchring.yml', import.meta.url),
    'utf8',
  );
  assert.ok(provisioned.includes(`prometheusVersion: ${build.version}\n`));
  assert.ok(!('features' in build), 'Grafana takes a server with features for Mimir');

  const lookup = { ...lastHour(), limit: '40000' };
  const up = { ...lookup, 'match[]': 'up' };
  assert.ok((await api<string[]>(url, 'GET', 'label/__name__/values', lookup)).includes('up'));
  assert.ok((await api<string[]>(url, 'POST', 'labels', up)).includes('instance'));
  assert.ok((await api<object[]>(url, 'POST', 'series', up)).length > 0);
  assert.ok('torchring_shards_owned' in (await api<object>(url, 'GET', 'metadata', { limit: '40000' })));
  assert.deepEqual(await api(url, 'POST', 'query_exemplars', { query: 'up', ...lastHour() }), []);
  const { groups } = await api<{ groups: { rules: object[] }[] }>(url, 'GET', 'rules');
  assert.ok(groups.some(({ rules }) => rules.length > 0));

  const alertmanager = `${url}/alertmanager/api/v2`;
  assert.ok('config' in (await request<object>(`${alertmanager}/status`, 'GET')));
  for (const path of ['alerts', 'alerts/groups', 'silences'])
    assert.ok(Array.isArray(await request(`${alertmanager}/${path}`, 'GET')), path);
}
