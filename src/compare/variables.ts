/** Gives a dashboard's variables the values that Grafana would select, from server A, and fills them into its queries. */
import { errorText } from '../base/index.ts';
import type { Dashboard, Variable } from './dashboard.ts';
import { builtIns, interpolate, referencesIn, type Value, type Values } from './interpolate.ts';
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

const all = '$__all';

/** Keeps the options that match, reduced to the group named `value` or else the first group. */
function filtered(options: readonly string[], regex: string): string[] {
  if (regex === '') return [...options];
  const [, body = `^${regex}$`, flags = ''] = /^\/(.*)\/([a-z]*)$/s.exec(regex) ?? [];
  const pattern = new RegExp(body, flags.replace('g', ''));
  return options.flatMap((option) => {
    const match = pattern.exec(option);
    return match === null ? [] : [match.groups?.['value'] ?? match[1] ?? option];
  });
}

class Resolver {
  readonly #setting: Setting;
  readonly #variables: ReadonlyMap<string, Variable>;
  readonly #overrides: Overrides;
  readonly #begun = new Set<string>();
  readonly values: Map<string, Value>;
  /** What a repeated panel shows first. */
  readonly firsts = new Map<string, string>();
  readonly notes: string[] = [];

  constructor(setting: Setting, variables: readonly Variable[], overrides: Overrides) {
    this.#setting = setting;
    this.#variables = new Map(variables.map((variable) => [variable.name, variable]));
    this.#overrides = overrides;
    this.values = new Map(builtIns(setting));
  }

  /** Resolves the variables in `text`, after those that they refer to. */
  async resolveIn(text: string): Promise<void> {
    for (const name of referencesIn(text)) {
      if (this.#begun.has(name)) continue;
      this.#begun.add(name);
      const [variable, given] = [this.#variables.get(name), this.#overrides.get(name)];
      const escaping = variable?.isMulti || variable?.hasAll || (given?.length ?? 0) > 1 ? 'regex' : 'string';
      if (given !== undefined) this.values.set(name, { values: given, escaping });
      else if (variable !== undefined) this.values.set(name, await this.#select(variable, escaping));
    }
  }

  async #select(variable: Variable, escaping: Value['escaping']): Promise<Value> {
    const { name, type, current, hasAll, allValue } = variable;
    await this.resolveIn(`${variable.query} ${variable.regex} ${allValue}`);
    let options: string[] = [];
    try {
      options = [...new Set(await this.#options(variable))];
    } catch (error) {
      this.notes.push(`failed to list the values of $${name}: ${errorText(error)}`);
    }
    if (options[0] !== undefined) this.firsts.set(name, options[0]);
    if (type === 'interval' && current[0]?.startsWith('$__auto'))
      return this.values.get('__rate_interval') as Value;
    const saved = current.filter((value) => options.includes(value));
    if (hasAll && saved.length === 0 && allValue !== '')
      return { values: [interpolate(allValue, this.values)], escaping: 'raw' };
    const values = saved.length > 0 ? saved : options.slice(0, hasAll ? undefined : 1);
    return { values, escaping };
  }

  async #options({ type, query, regex, current, isPrometheus }: Variable): Promise<string[]> {
    const text = interpolate(query, this.values).trim();
    if (type === 'constant') return [text];
    if (type === 'textbox') return [current[0] ?? text];
    if (type === 'custom' || type === 'interval')
      return text.split(/(?<!\\),/).map((option) =>
        option
          .replace(/^.+ : /, '')
          .replaceAll('\\,', ',')
          .trim(),
      );
    if (type !== 'query' || !isPrometheus) return current.filter((value) => value !== all);
    return filtered(await this.#queryOptions(text), interpolate(regex, this.values));
  }

  async #queryOptions(text: string): Promise<string[]> {
    const { servers, startMs, endMs } = this.#setting;
    const range = { start: timeParameter(startMs), end: timeParameter(endMs) };
    const [, call, argument = ''] =
      /^(label_values|label_names|metrics|query_result)\s*\((.*)\)$/s.exec(text) ?? [];
    if (call === 'label_names') return servers[0].get('labels', range);
    if (call === 'metrics') {
      const names = await servers[0].get<string[]>('label/__name__/values', range);
      return names.filter((name) => new RegExp(argument).test(name));
    }
    if (call === 'label_values') {
      const [, selector, label = ''] = /^(?:(.+),)?\s*"?([^,]+?)"?\s*$/s.exec(argument) ?? [];
      if (selector === undefined) return servers[0].get(`label/${encodeURIComponent(label)}/values`, range);
      // The label API would also list values whose series ended hours ago.
      const result = await this.#query(
        `group by (${/^\w+$/.test(label) ? label : `"${label}"`}) (${selector})`,
      );
      return result.flatMap(({ metric }) => metric[label] ?? []).sort();
    }
    return (await this.#query(call === undefined ? text : argument))
      .map(({ metric: { __name__: name = '', ...labels }, value }) => {
        const pairs = Object.entries(labels).map(([label, labelValue]) => `${label}="${labelValue}"`);
        return `${name}{${pairs.join(', ')}}${call === undefined ? '' : ` ${value?.[1]} ${endMs}`}`;
      })
      .sort();
  }

  async #query(query: string): Promise<Result['result']> {
    const { servers, endMs } = this.#setting;
    const reply = await servers[0].query<Result & { resultType: string }>('query', {
      query,
      time: timeParameter(endMs),
    });
    if (reply.data === undefined) throw new Error(reply.error);
    const { resultType, result } = reply.data;
    return resultType === 'vector' ? result : [{ metric: {}, value: result as unknown as [number, string] }];
  }

  /** The values in a panel that is repeated for these variables. */
  repeatedFor(names: readonly string[]): Values {
    const narrowed = new Map(this.values);
    for (const name of names) {
      const value = this.values.get(name);
      const first = value?.escaping === 'raw' ? this.firsts.get(name) : value?.values[0];
      if (first !== undefined) narrowed.set(name, { values: [first], escaping: 'string' });
    }
    return narrowed;
  }
}

export async function fillDashboard(
  dashboard: Dashboard,
  overrides: Overrides,
  setting: Setting,
): Promise<FilledDashboard> {
  const { title, otherQueries, missingPanels } = dashboard;
  const resolver = new Resolver(setting, dashboard.variables, overrides);
  const queries: Query[] = [];
  for (const { panel, expr, minInterval, repeats } of dashboard.queries) {
    await resolver.resolveIn(`${expr} ${minInterval}`);
    const values = resolver.repeatedFor(repeats);
    const intervals = builtIns(setting, interpolate(minInterval, values));
    queries.push({
      expr: interpolate(expr, new Map([...values, ...intervals])),
      source: `${title}: ${panel || 'untitled panel'}`,
    });
  }
  const own = [...resolver.values].filter(([name]) => !name.startsWith('__'));
  const unset = own.filter(([, { values }]) => values.length === 0).map(([name]) => `$${name}`);
  const notes = [
    ...resolver.notes,
    ...(unset.length === 0 ? [] : [`A has no value for ${unset.join(', ')}; see --var`]),
    ...(otherQueries === 0 ? [] : [`queries of other data sources are skipped: ${otherQueries}`]),
    ...(missingPanels === 0
      ? []
      : [`library panels are skipped: ${missingPanels}; export the dashboard for sharing externally`]),
  ];
  return {
    title,
    variables: Object.fromEntries(own.map(([name, { values }]) => [name, values])),
    queries,
    notes,
  };
}
