/** Converts a dashboard of schema version 2 (`elements` and `layout`) to the classic fields. Tabs become rows. */
import { at, type Fields, fieldsOf, listOf, numberOf, textOf } from './json.ts';
import { gridColumns } from './model.ts';

export const isSchemaV2 = (json: Fields): boolean => 'elements' in json && 'layout' in json;

const spec = (value: unknown): Fields => fieldsOf(at(value, 'spec'));
const kindOf = (value: unknown): unknown => at(value, 'group') ?? at(value, 'kind');

function classicPanel(element: unknown): Fields {
  const { data, vizConfig, ...common } = spec(element);
  return {
    ...common,
    ...fieldsOf(spec(data)['queryOptions']),
    ...spec(vizConfig),
    type: kindOf(vizConfig),
    transformations: listOf(spec(data)['transformations']).map((one) => ({ id: kindOf(one), ...spec(one) })),
    targets: listOf(spec(data)['queries'])
      .map(spec)
      .map(({ query, hidden, refId }) => ({
        ...spec(query),
        refId,
        hide: hidden,
        datasource: { type: kindOf(query) },
      })),
  };
}

function classicPanels(layout: unknown, elements: Fields, depth = 0): Fields[] {
  const { rows, tabs, items, maxColumnCount } = spec(layout);
  if (depth > 8) return [];
  const inner = [...listOf(rows), ...listOf(tabs)].map(spec).flatMap((row) => {
    const panels = classicPanels(row['layout'], elements, depth + 1);
    const header = { type: 'row', title: row['title'], repeat: at(row, 'repeat.value') };
    const isLeaf = panels.every(({ type }) => type !== 'row');
    return isLeaf ? [{ ...header, collapsed: row['collapse'], panels }] : [header, ...panels];
  });
  const autoWidth = Math.floor(gridColumns / (numberOf(maxColumnCount) ?? 3));
  const placed = listOf(items)
    .map(spec)
    .map(({ element, x, y, width = autoWidth, height = 9, repeat }) => ({
      ...classicPanel(elements[textOf(at(element, 'name'))]),
      gridPos: { x, y, w: width, h: height },
      repeat: at(repeat, 'value'),
      repeatDirection: at(repeat, 'direction'),
      maxPerRow: at(repeat, 'maxPerRow'),
    }));
  return [...inner, ...placed];
}

function classicVariable(variable: Fields): Fields {
  const { query, hide, pluginId, sort } = spec(variable);
  const sorts = ['alphabetical', 'numerical', 'alphabeticalCaseInsensitive', 'natural'];
  return {
    ...spec(variable),
    type: textOf(variable['kind'])
      .replace(/Variable$/, '')
      .toLowerCase()
      .replace(/^text$/, 'textbox'),
    query: textOf(query) || (spec(query)['query'] ?? spec(query)['__legacyStringValue'] ?? pluginId),
    hide: hide === 'hideVariable' ? 2 : 0,
    sort: sorts.flatMap((name) => [`${name}Asc`, `${name}Desc`]).indexOf(textOf(sort)) + 1,
    datasource: { type: kindOf(query) },
  };
}

export function fromSchemaV2(json: Fields): Fields {
  const elements = fieldsOf(json['elements']);
  const placed = classicPanels(json['layout'], elements);
  const annotations = listOf(json['annotations'])
    .map(spec)
    .map((one) => ({ ...one, ...spec(one['query']), datasource: { type: kindOf(one['query']) } }));
  return {
    ...json,
    time: json['timeSettings'],
    refresh: at(json, 'timeSettings.autoRefresh'),
    panels: placed.length > 0 ? placed : Object.values(elements).map(classicPanel),
    templating: { list: listOf(json['variables']).map(classicVariable) },
    annotations: { list: annotations },
  };
}
