/** Converts a dashboard of schema version 2 (`elements` and `layout`) to the classic fields. Tabs become rows. */

import { renameReferences } from './interpolate.ts';
import { at, type Fields, fieldsOf, listOf, numberOf, textOf, textsOf } from './json.ts';

export const isSchemaV2 = (json: Fields): boolean => 'elements' in json && 'layout' in json;

const spec = (value: unknown): Fields => fieldsOf(at(value, 'spec'));
const kindOf = (value: unknown): unknown => at(value, 'group') ?? at(value, 'kind');

/** Early drafts of the schema have the data source beside the query, later ones inside it. */
function sourceOf(query: unknown, beside: unknown): Fields {
  const type = textOf(kindOf(query)).replace(/^(DataQuery|\w+Variable)$/, '');
  return { type: at(beside, 'type') || type, uid: at(query, 'datasource.name') ?? at(beside, 'uid') };
}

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
      .map(({ query, hidden, refId, datasource }) => ({
        ...spec(query),
        refId,
        hide: hidden,
        datasource: sourceOf(query, datasource),
      })),
  };
}

/** What the tabs and rows around a layout pass on to it. */
interface Section {
  readonly titles: readonly string[];
  readonly collapsed: boolean;
  readonly repeats: readonly string[];
  readonly conditions: readonly Fields[];
  /** For each of their variables, its name in the dashboard's one list. */
  readonly names: ReadonlyMap<string, string>;
}

const depthMax = 8;

function renamed(json: Fields, names: Section['names']): Fields {
  if ([...names].every(([given, unique]) => given === unique)) return json;
  return JSON.parse(JSON.stringify(json), (key, value) => {
    if (typeof value !== 'string') return value;
    return key === 'variable' || key === 'repeat'
      ? (names.get(value) ?? value)
      : renameReferences(value, names);
  });
}

/** Adds the variables of a tab or row to `variables`. One whose name is taken gets a number. */
function enter(outer: Section, given: Fields, variables: Fields[]): Section {
  const names = new Map(outer.names);
  const own = listOf(given['variables']).map(classicVariable);
  for (const name of own.map((variable) => textOf(variable['name']))) {
    let unique = name;
    for (let count = 2; variables.some((other) => other['name'] === unique); count++)
      unique = `${name}_${count}`;
    names.set(name, unique);
  }
  const { title, repeat, conditionalRendering } = renamed(
    { ...given, layout: undefined, repeat: at(given, 'repeat.value') },
    names,
  );
  const repeats = [...outer.repeats, ...textsOf(repeat)];
  for (const variable of own) {
    const { name, label } = variable;
    variables.push({
      ...renamed(variable, names),
      original: variable['original'],
      name: names.get(textOf(name)),
      label: label || name,
      sectionRepeats: repeats,
    });
  }
  return {
    titles: [...outer.titles, textOf(title)],
    collapsed: outer.collapsed || given['collapse'] === true,
    repeats,
    conditions: [...outer.conditions, fieldsOf(conditionalRendering)],
    names,
  };
}

/** One row for each grid, titled with the tabs and rows around it. */
function classicRows(layout: unknown, section: Section, elements: Fields, variables: Fields[]): Fields[] {
  const { rows, tabs, items, maxColumnCount } = spec(layout);
  const { titles, names, conditions } = section;
  const inner = titles.length > depthMax ? [] : [...listOf(rows), ...listOf(tabs)].map(spec);
  if (inner.length > 0)
    return inner.flatMap((one) =>
      classicRows(one['layout'], enter(section, one, variables), elements, variables),
    );
  const sectionVariables = [...names.values()];
  const panels = listOf(items)
    .map(spec)
    .map(({ element, x, y, width = 8, height = 9, repeat, conditionalRendering }) => ({
      ...classicPanel(elements[textOf(at(element, 'name'))]),
      gridPos: { x, y, w: width, h: height },
      repeat: at(repeat, 'value'),
      repeatDirection: at(repeat, 'direction'),
      maxPerRow: at(repeat, 'maxPerRow'),
      conditionalRendering,
    }))
    .map((panel) => renamed(panel, names))
    .map((panel) => ({ ...panel, sectionVariables, sectionConditions: conditions }));
  const autoColumns = kindOf(layout) === 'AutoGridLayout' ? (numberOf(maxColumnCount) ?? 3) : undefined;
  const header = { type: 'row', title: textsOf(titles).join(' / '), hideHeader: titles.length === 0 };
  return [
    {
      ...header,
      collapsed: section.collapsed,
      repeat: section.repeats,
      sectionVariables,
      autoColumns,
      panels,
    },
  ];
}

function classicVariable(variable: Fields): Fields {
  const { query, hide, pluginId, sort, datasource, current, enabledValue, disabledValue } = spec(variable);
  const sorts = ['alphabetical', 'numerical', 'alphabeticalCaseInsensitive', 'natural'];
  return {
    ...spec(variable),
    // A change of the variable's defaults is written to this object.
    original: spec(variable),
    type: textOf(variable['kind'])
      .replace(/Variable$/, '')
      .toLowerCase()
      .replace(/^text$/, 'textbox'),
    query: textOf(query) || (spec(query)['query'] ?? spec(query)['__legacyStringValue'] ?? pluginId),
    hide: hide === 'hideVariable' ? 2 : 0,
    sort: sorts.flatMap((name) => [`${name}Asc`, `${name}Desc`]).indexOf(textOf(sort)) + 1,
    datasource: sourceOf(query ?? variable, datasource),
    ...(variable['kind'] === 'SwitchVariable' && {
      current: { value: current },
      options: [{ value: enabledValue ?? 'true' }, { value: disabledValue ?? 'false' }],
    }),
  };
}

export function fromSchemaV2(json: Fields): Fields {
  const elements = fieldsOf(json['elements']);
  const variables = listOf(json['variables']).map(classicVariable);
  const top = { titles: [], collapsed: false, repeats: [], conditions: [], names: new Map() };
  const rows = classicRows(json['layout'], top, elements, variables);
  const { timezone, weekStart, fiscalYearStartMonth } = fieldsOf(json['timeSettings']);
  const annotations = listOf(json['annotations'])
    .map(spec)
    .map((one) => ({ ...one, ...spec(one['query']), datasource: sourceOf(one['query'], one['datasource']) }));
  return {
    ...json,
    time: json['timeSettings'],
    timepicker: json['timeSettings'],
    timezone,
    weekStart,
    fiscalYearStartMonth,
    refresh: at(json, 'timeSettings.autoRefresh'),
    panels: rows.some(({ panels }) => listOf(panels).length > 0)
      ? rows
      : Object.values(elements).map(classicPanel),
    templating: { list: variables },
    annotations: { list: annotations },
  };
}
