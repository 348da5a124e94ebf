/** Reads an entry of a dashboard's `templating.list`. */
import { filterParameter } from './ad_hoc.ts';
import { referencesIn } from './interpolate.ts';
import { at, type Fields, listOf, numberOf, textOf, textsOf } from './json.ts';
import type { Variable } from './model.ts';

const knownTypes = ['query', 'custom', 'interval', 'constant', 'textbox', 'datasource', 'switch', 'adhoc'];

function unsupportedOf(one: Fields, query: string, sourceType: string): string {
  const type = textOf(one['type']);
  if (!knownTypes.includes(type)) return `of type "${type}"`;
  if ((type === 'query' || type === 'adhoc') && sourceType !== 'prometheus')
    return `from data source "${sourceType}"`;
  if (one['valuesFormat'] === 'json') return 'with JSON values';
  if (listOf(one['filters']).some(({ operator }) => operator === 'groupBy')) return 'with a grouping';
  const used = referencesIn(`${query} ${textOf(one['regex'])}`);
  const repeated = textsOf(one['sectionRepeats']).find((name) => used.includes(name));
  return repeated === undefined ? '' : `with other values for each $${repeated}`;
}

/** Base filters without an origin only narrow Grafana's suggestions. */
const savedFilters = ({ filters, baseFilters, originFilters }: Fields): string[] =>
  [...listOf(baseFilters).filter(({ origin }) => origin), ...listOf(originFilters), ...listOf(filters)]
    .filter(({ key, operator }) => key && operator !== 'groupBy')
    .map(filterParameter);

export function readVariable(one: Fields, sourceType: string): Variable {
  const type = textOf(one['type']);
  const query = textOf(one['query']) || textOf(at(one, 'query.query')) || textOf(one['definition']);
  const auto = { steps: numberOf(one['auto_count']) || 30, min: textOf(one['auto_min']) || '10s' };
  return {
    name: textOf(one['name']),
    label: textOf(one['label']) || textOf(one['name']),
    type,
    query,
    regex: textOf(one['regex']),
    sort: numberOf(one['sort']) ?? 0,
    isPrometheus: sourceType === 'prometheus',
    isHidden: one['hide'] === 2 || ['constant', 'datasource', 'groupby'].includes(type),
    current: type === 'adhoc' ? savedFilters(one) : textsOf(at(one, 'current.value')),
    isMulti: one['multi'] === true,
    hasAll: one['includeAll'] === true,
    allValue: textOf(one['allValue']),
    staticOptions: listOf(one[type === 'switch' ? 'options' : 'staticOptions']).map(({ value, text }) => ({
      value: textOf(value),
      text: textOf(text) || textOf(value),
    })),
    hasStaticOptionsLast: one['staticOptionsOrder'] === 'after',
    unsupported: unsupportedOf(one, query, sourceType),
    auto: type === 'interval' && one['auto'] === true ? auto : undefined,
  };
}
