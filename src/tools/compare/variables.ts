/** Gives a dashboard's variables the values that Grafana would select, from server A, and fills them into its queries. */
import {
  builtIns,
  type Dashboard,
  expressionOf,
  interpolate,
  layered,
  panelsOf,
  referencesIn,
  repeatValues,
  type Value,
  VariableResolver,
  type VariableSource,
} from '../../server/dashboards/index.ts';
import type { Query } from './queries.ts';
import type { Result } from './results.ts';
import { timeParameter } from './server.ts';
import type { Setting } from './setting.ts';

export type Overrides = ReadonlyMap<string, readonly string[]>;

export interface FilledDashboard {
  readonly title: string;
  readonly variables: Readonly<Record<string, readonly string[]>>;
  readonly queries: readonly Query[];
  readonly notes: readonly string[];
}

function sourceOf({ servers: [server], startMs, endMs }: Setting): VariableSource {
  const range = { start: timeParameter(startMs), end: timeParameter(endMs) };
  const query: VariableSource['query'] = async (expr) => {
    const reply = await server.query<Result & { resultType: string }>('query', {
      query: expr,
      time: range.end,
    });
    if (reply.data === undefined) throw new Error(reply.error);
    const { resultType, result } = reply.data;
    if (resultType !== 'vector') return [{ metric: {}, value: String(result[1]) }];
    return result.map(({ metric, value }) => ({ metric, value: value?.[1] ?? '' }));
  };
  return {
    query,
    labelNames: (selector) =>
      server.get('labels', selector === '' ? range : { ...range, 'match[]': selector }),
    async labelValues(label, selector) {
      if (selector === '') return server.get(`label/${encodeURIComponent(label)}/values`, range);
      // The label API would also list values whose series ended hours ago.
      const result = await query(`group by (${/^\w+$/.test(label) ? label : `"${label}"`}) (${selector})`);
      return result.flatMap(({ metric }) => metric[label] ?? []).sort();
    },
  };
}

function givenValues({ variables }: Dashboard, overrides: Overrides): Map<string, Value> {
  return new Map(
    Array.from(overrides, ([name, values]) => {
      const variable = variables.find((one) => one.name === name);
      const isList = variable?.isMulti || variable?.hasAll || values.length > 1;
      return [name, { values, escaping: isList ? 'regex' : 'string' }];
    }),
  );
}

function skippedNotes(dashboard: Dashboard): string[] {
  const panels = [...panelsOf(dashboard), ...dashboard.annotations];
  const others = panels.flatMap(({ otherSources }) => otherSources).length;
  const missing = panels.filter(({ isMissing }) => isMissing).length;
  return [
    ...(others === 0 ? [] : [`queries of other data sources are skipped: ${others}`]),
    ...(missing === 0
      ? []
      : [`library panels are skipped: ${missing}; export the dashboard for sharing externally`]),
  ];
}

export async function fillDashboard(
  dashboard: Dashboard,
  overrides: Overrides,
  setting: Setting,
): Promise<FilledDashboard> {
  const { title, variables } = dashboard;
  const given = givenValues(dashboard, overrides);
  const used = new Map<string, Value>();
  const noteUse = (name: string): Value | undefined => {
    const value = given.get(name);
    if (value !== undefined) used.set(name, value);
    return value;
  };
  const fixed = layered({ get: noteUse }, builtIns(setting));
  const resolver = new VariableResolver(variables, {
    source: sourceOf(setting),
    period: setting,
    fixed,
    chosen: new Map(),
  });
  const queries: Query[] = [];
  for (const row of [...dashboard.rows, { repeats: [], panels: dashboard.annotations }]) {
    for (const panel of row.panels) {
      for (const target of panel.targets) {
        const { expr, minInterval, filters } = target;
        await resolver.resolve([...referencesIn(`${expr} ${minInterval}`), ...filters]);
        // Only the first copy of a repeated panel is compared.
        const firsts = [...row.repeats, panel.repeat].flatMap((name) =>
          repeatValues(resolver.values.get(name))
            .slice(0, 1)
            .map((first) => [name, first] as const),
        );
        const values = layered(new Map(firsts), resolver.values);
        queries.push({
          expr: expressionOf(target, layered(builtIns(setting, interpolate(minInterval, values)), values)),
          source: `${title}: ${panel.title || 'untitled panel'}`,
        });
      }
    }
  }
  const own = [...used, ...resolver.selections];
  const unset = own
    .filter(([, { values, escaping }]) => values.length === 0 && escaping !== 'raw')
    .map(([name]) => `$${name}`);
  const notes = [
    ...[...resolver.selections].flatMap(([name, { error }]) =>
      error === undefined ? [] : `failed to list the values of $${name}: ${error}`,
    ),
    ...(unset.length === 0 ? [] : [`A has no value for ${unset.join(', ')}; see --var`]),
    ...skippedNotes(dashboard),
  ];
  return {
    title,
    variables: Object.fromEntries(own.map(([name, { values }]) => [name, values])),
    queries,
    notes,
  };
}
