/** Lists the options of a dashboard's variables and selects among them as Grafana does. */

import { filterMatcher } from './ad_hoc.ts';
import { BoundedRegExp } from './bounded_regexp.ts';
import { interpolate, layered, referencesIn, type Value, type Values } from './interpolate.ts';
import { autoInterval, type Period } from './intervals.ts';
import { regexOf } from './json.ts';
import type { Panel, Variable } from './model.ts';

export const allOption = '$__all';
const autoOption = '$__auto';

export interface Option {
  readonly value: string;
  readonly text: string;
}

/** The server that variables are read from. An empty selector stands for all series. */
export interface VariableSource {
  labelNames(selector: string): Promise<readonly string[]>;
  labelValues(label: string, selector: string): Promise<readonly string[]>;
  query(expr: string): Promise<readonly { metric: Readonly<Record<string, string>>; value: string }[]>;
}

export interface Selection extends Value {
  readonly selected: readonly string[];
  /** Without "All". */
  readonly options: readonly Option[];
  /** Why the options could not be listed. */
  readonly error?: string;
}

export interface VariableContext {
  readonly source: VariableSource;
  readonly period: Period;
  /** Values that are given rather than selected, such as the built-in ones. */
  readonly fixed: Values;
  /** What the user selected. It is used even if it is not among the options. */
  readonly chosen: ReadonlyMap<string, readonly string[]>;
}

const plain = (value: string): Option => ({ value, text: value });
const usedBy = ({ type, query, regex, allValue, current }: Variable): string =>
  type === 'adhoc' ? current.join(' ') : `${query} ${regex} ${allValue}`;

/** The names of the variables whose options depend on `name`, directly or through others. */
export function dependentsOf(name: string, variables: readonly Variable[]): string[] {
  const found = new Set([name]);
  for (const parent of found)
    for (const one of variables) if (referencesIn(usedBy(one)).includes(parent)) found.add(one.name);
  return [...found].slice(1);
}

/** The variables that a panel's values depend on, directly or through others. */
export function variablesOf(panel: Panel, variables: readonly Variable[]): Variable[] {
  const { targets, timeFrom, timeShift, transformations, repeat } = panel;
  const texts = [
    timeFrom,
    timeShift,
    JSON.stringify(transformations),
    ...targets.flatMap(({ expr, minInterval }) => [expr, minInterval]),
  ];
  const names = new Set([
    repeat,
    ...texts.flatMap(referencesIn),
    ...targets.flatMap(({ filters }) => filters),
  ]);
  for (const name of names)
    for (const used of variables
      .filter((one) => one.name === name)
      .map(usedBy)
      .flatMap(referencesIn))
      names.add(used);
  return variables.filter(({ name }) => names.has(name));
}

/** Keeps the options that match, reduced to the groups named `value` and `text`, or else the first group. */
function filtered(options: readonly string[], regex: string): Option[] {
  if (regex === '') return options.map(plain);
  const pattern = regexOf(regex);
  const everywhere = /^\/.*\/[a-z]*g[a-z]*$/s.test(regex) && new BoundedRegExp(pattern, `${pattern.flags}g`);
  return options.flatMap((option) => {
    const matches = (everywhere ? [...option.matchAll(everywhere)] : [pattern.exec(option)]).filter(
      (match) => match !== null,
    );
    const [value, text] = ['value', 'text'].map((name) =>
      matches.map(({ groups }) => groups?.[name]).find(Boolean),
    );
    const named = value ?? text;
    return named === undefined
      ? matches.map((match) => plain(match[1] ?? option))
      : { value: named, text: text ?? named };
  });
}

/** Grafana's codes: 1 alphabetical, 3 numerical, 5 ignoring case, 7 natural. Each even code reverses the one before. */
function sorted(options: Option[], sort: number): Option[] {
  const firstNumber = (text: string): number => Number(/\d+/.exec(text)?.[0] ?? -1);
  const orders: ((a: string, b: string) => number)[] = [
    (a, b) => Number(a > b) - Number(a < b),
    (a, b) => firstNumber(a) - firstNumber(b),
    (a, b) => a.localeCompare(b, 'en'),
    (a, b) => a.localeCompare(b, 'en', { numeric: true }),
  ];
  const order = orders[Math.ceil(sort / 2) - 1];
  return order === undefined ? options : options.sort((a, b) => order(a.text, b.text) * (sort % 2 ? 1 : -1));
}

function listed(text: string): Option[] {
  return text
    .split(/(?<!\\),/)
    .map((item) => item.replaceAll('\\,', ',').trim())
    .filter((item) => item !== '')
    .map((item) => {
      const [, label = item, value = item] = /^(.+) : (.+)$/.exec(item) ?? [];
      return { value: value.trim(), text: label.trim() };
    });
}

async function queried(text: string, { source, period }: VariableContext): Promise<readonly string[]> {
  const [, call, argument = ''] =
    /^(label_values|label_names|metrics|query_result)\s*\((.*)\)$/s.exec(text) ?? [];
  if (call === 'label_names') return source.labelNames(argument.trim());
  if (call === 'metrics') {
    const pattern = new BoundedRegExp(argument);
    return (await source.labelValues('__name__', '')).filter((name) => pattern.test(name));
  }
  if (call === 'label_values') {
    const [, selector = '', label = ''] = /^(?:(.+),)?\s*"?([^,]+?)"?\s*$/s.exec(argument) ?? [];
    return source.labelValues(label, selector.trim());
  }
  if (text === '') return [];
  return (await source.query(call === undefined ? text : argument))
    .map(({ metric: { __name__: name = '', ...labels }, value }) => {
      const pairs = Object.entries(labels).map(([label, labelValue]) => `${label}="${labelValue}"`);
      return `${name}{${pairs.join(', ')}}${call === undefined ? '' : ` ${value} ${period.endMs}`}`;
    })
    .sort();
}

export class VariableResolver {
  readonly #variables: ReadonlyMap<string, Variable>;
  readonly #context: VariableContext;
  readonly #pending = new Map<string, Promise<void> | undefined>();
  readonly selections: Map<string, Selection> = new Map();
  readonly values: Values;

  constructor(variables: readonly Variable[], context: VariableContext) {
    this.#variables = new Map(variables.map((variable) => [variable.name, variable]));
    this.#context = context;
    this.values = layered(context.fixed, this.selections);
  }

  /** Resolves these variables after those that they refer to. Independent ones are queried at the same time. */
  async resolve(names: readonly string[]): Promise<void> {
    for (const name of names) {
      const variable = this.#variables.get(name);
      if (variable === undefined || this.#pending.has(name) || this.#context.fixed.get(name)) continue;
      // In a cycle of references, the last variable finds this entry and does not wait.
      this.#pending.set(name, undefined);
      this.#pending.set(name, this.#resolve(variable));
    }
    await Promise.all(names.map((name) => this.#pending.get(name)));
  }

  async #resolve(variable: Variable): Promise<void> {
    await this.resolve(referencesIn(usedBy(variable)));
    if (variable.type === 'adhoc') {
      const selected = (this.#context.chosen.get(variable.name) ?? variable.current).filter(Boolean);
      const values = selected.map((filter) => interpolate(filterMatcher(filter), this.values));
      this.selections.set(variable.name, { options: [], selected, values, escaping: 'raw' });
      return;
    }
    try {
      const options = new Map((await this.#options(variable)).map((option) => [option.value, option]));
      this.selections.set(variable.name, this.#select(variable, [...options.values()]));
    } catch (cause) {
      const error = cause instanceof Error ? cause.message : String(cause);
      this.selections.set(variable.name, { ...this.#select(variable, []), error });
    }
  }

  async #options(variable: Variable): Promise<readonly Option[]> {
    const { type, query, regex, sort, current, isPrometheus, auto, staticOptions } = variable;
    const text = interpolate(query, this.values).trim();
    if (type === 'constant') return [plain(text)];
    if (type === 'textbox') return [plain(current[0] ?? text)];
    if (type === 'switch')
      return staticOptions.length > 0 ? staticOptions : [...current, 'true', 'false'].map(plain);
    if (type === 'custom' || type === 'interval')
      return [...(auto ? [{ value: autoOption, text: 'auto' }] : []), ...listed(text)];
    if (type !== 'query' || !isPrometheus) return current.filter((value) => value !== allOption).map(plain);
    const found = sorted(
      filtered(await queried(text, this.#context), interpolate(regex, this.values, 'regex')),
      sort,
    );
    return variable.hasStaticOptionsLast ? [...found, ...staticOptions] : [...staticOptions, ...found];
  }

  #select(variable: Variable, options: readonly Option[]): Selection {
    const { name, type, hasAll, allValue, isMulti, auto } = variable;
    const textsByValue = new Map(options.map(({ value, text }) => [value, text]));
    const normal = (value: string): string => (value.startsWith(autoOption) ? autoOption : value);
    const saved = variable.current.map(normal).filter((value) => textsByValue.has(value));
    const first = hasAll ? [allOption] : options.slice(0, 1).map(({ value }) => value);
    const chosen = type === 'constant' ? undefined : this.#context.chosen.get(name)?.map(normal);
    const selected = chosen ?? (saved.length > 0 ? saved : first);
    const escaping = isMulti || hasAll || selected.length > 1 ? 'regex' : 'string';
    if (selected.includes(allOption) || (hasAll && selected[0] === 'All' && !textsByValue.has('All'))) {
      const all = { options, selected: [allOption], texts: ['All'] };
      if (allValue !== '') return { ...all, values: [interpolate(allValue, this.values)], escaping: 'raw' };
      return { ...all, values: [...textsByValue.keys()], escaping: 'regex' };
    }
    if (auto !== undefined && selected[0] === autoOption)
      return {
        options,
        selected,
        values: [autoInterval(this.#context.period, auto.steps, auto.min)],
        escaping,
      };
    const texts = selected.map((value) => textsByValue.get(value) ?? value);
    return { options, selected, values: selected, texts, escaping };
  }
}

/** The values that a variable takes in the copies of a repeated panel or row. */
export function repeatValues(value: Value | Selection | undefined): Value[] {
  if (value === undefined) return [];
  const isAll = 'options' in value && value.selected[0] === allOption;
  const options = isAll
    ? value.options
    : value.values.map((one, index) => ({ value: one, text: value.texts?.[index] ?? one }));
  return options.map((option) => ({ values: [option.value], texts: [option.text], escaping: 'string' }));
}
