/** Writes the choices in Grafana's URL parameters into a dashboard's JSON, as its defaults. */
import { filterOf } from './ad_hoc.ts';
import { at, type Fields, fieldsOf, listOf, textOf } from './json.ts';
import { fromSchemaV2, isSchemaV2 } from './schema_v2.ts';
import { allOption } from './variables.ts';

function chosenFields(variable: Fields, values: readonly string[], isV2: boolean): Fields {
  const { type, multi, filters, baseFilters } = variable;
  if (type === 'constant') return {};
  // The chosen filters include those that the file gave with an origin.
  if (type === 'adhoc')
    return {
      filters: [
        ...values.filter(Boolean).map(filterOf),
        ...listOf(filters).filter(({ operator }) => operator === 'groupBy'),
      ],
      baseFilters: listOf(baseFilters).filter(({ origin }) => !origin),
      originFilters: undefined,
    };
  if (type === 'switch' && isV2) return { current: values[0] };
  const texts = values.map((value) => (value === allOption ? 'All' : value));
  return {
    current: multi === true ? { text: texts, value: values } : { text: texts[0], value: values[0] },
    ...(type === 'textbox' && { query: values[0] }),
  };
}

export function withDefaults(given: Fields, params: URLSearchParams): Fields {
  const json = structuredClone(given);
  const isV2 = isSchemaV2(json);
  for (const variable of listOf(at(isV2 ? fromSchemaV2(json) : json, 'templating.list'))) {
    const values = params.getAll(`var-${textOf(variable['name'])}`);
    if (values.length > 0)
      Object.assign(isV2 ? fieldsOf(variable['original']) : variable, chosenFields(variable, values, isV2));
  }
  const chosen = (name: string, field = name): Fields => {
    const text = params.get(name);
    if (text === null) return {};
    // A URL has Unix milliseconds where a file has RFC 3339.
    return { [field]: /^\d{11,14}$/.test(text) ? new Date(Number(text)).toISOString() : text };
  };
  const range = { ...fieldsOf(json[isV2 ? 'timeSettings' : 'time']), ...chosen('from'), ...chosen('to') };
  if (isV2) return { ...json, timeSettings: { ...range, ...chosen('refresh', 'autoRefresh') } };
  return { ...json, ...(Object.keys(range).length > 0 && { time: range }), ...chosen('refresh') };
}
