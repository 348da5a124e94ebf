/** Finds the Prometheus queries and the variables in a Grafana dashboard's JSON. Any field may be absent or of another type. */

export type Fields = Readonly<Record<string, unknown>>;

export const fieldsOf = (value: unknown): Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : {};
export const listOf = (value: unknown): Fields[] => (Array.isArray(value) ? value.map(fieldsOf) : []);
export const textOf = (value: unknown): string =>
  typeof value === 'string' || typeof value === 'number' ? String(value) : '';

export interface Variable {
  readonly name: string;
  readonly type: string;
  readonly query: string;
  readonly regex: string;
  readonly isPrometheus: boolean;
  /** The selection that was saved with the dashboard. */
  readonly current: readonly string[];
  readonly isMulti: boolean;
  readonly hasAll: boolean;
  readonly allValue: string;
}

export interface PanelQuery {
  readonly panel: string;
  readonly expr: string;
  readonly minInterval: string;
  /** The variables that the panel or its row is repeated for. */
  readonly repeats: readonly string[];
}

export interface Dashboard {
  readonly title: string;
  readonly variables: readonly Variable[];
  readonly queries: readonly PanelQuery[];
  readonly otherQueries: number;
  /** Library panels whose content is not in the file. */
  readonly missingPanels: number;
}

export const isDashboard = (json: Fields): boolean =>
  Array.isArray(json['panels']) || Array.isArray(json['rows']) || ('elements' in json && 'layout' in json);

/** A data source that is given only by its name is taken for Prometheus. */
function prometheusTest(json: Fields, variables: readonly Fields[]): (datasource: unknown) => boolean {
  const types = new Map([
    ...listOf(json['__inputs']).map((input) => [textOf(input['name']), textOf(input['pluginId'])] as const),
    ...variables
      .filter(({ type }) => type === 'datasource')
      .map((variable) => [textOf(variable['name']), textOf(variable['query'])] as const),
  ]);
  return (datasource) => {
    const name = (textOf(datasource) || textOf(fieldsOf(datasource)['uid'])).replace(/^\$\{?|\}$/g, '');
    const type = types.get(name) || textOf(fieldsOf(datasource)['type']);
    return type === ''
      ? !name.startsWith('-- ')
      : /prometheus|victoriametrics-(metrics-)?datasource/.test(type);
  };
}

/** The classic fields for a dashboard of schema version 2, without its layout. */
function classic(json: Fields): Fields {
  if (!('elements' in json && 'layout' in json)) return json;
  const spec = (value: unknown): Fields => fieldsOf(fieldsOf(value)['spec']);
  const typed = (query: unknown): Fields => ({ type: fieldsOf(query)['group'] ?? fieldsOf(query)['kind'] });
  const panels = Object.values(fieldsOf(json['elements'])).map((element) => ({
    ...spec(element),
    interval: fieldsOf(spec(spec(element)['data'])['queryOptions'])['interval'],
    targets: listOf(spec(spec(element)['data'])['queries'])
      .map(spec)
      .map(({ query, hidden }) => ({ ...spec(query), hide: hidden, datasource: typed(query) })),
  }));
  const list = listOf(json['variables']).map((variable) => {
    const { query } = spec(variable);
    const type = textOf(variable['kind'])
      .replace(/Variable$/, '')
      .toLowerCase();
    const text = textOf(query) || (spec(query)['query'] ?? spec(query)['__legacyStringValue']);
    return { ...spec(variable), type, query: text, datasource: typed(query) };
  });
  return { title: json['title'], panels, templating: { list } };
}

export function readDashboard(given: Fields): Dashboard {
  const json = classic(given);
  const templating = listOf(fieldsOf(json['templating'])['list']);
  const isPrometheus = prometheusTest(json, templating);
  const queries: PanelQuery[] = [];
  let [otherQueries, missingPanels] = [0, 0];
  const visit = (panels: readonly Fields[], outer: readonly string[]): void => {
    // An open row is followed by its panels; a collapsed one contains them.
    let row = '';
    for (const placed of panels) {
      const library = fieldsOf(fieldsOf(json['__elements'])[textOf(fieldsOf(placed['libraryPanel'])['uid'])]);
      const panel = { ...placed, ...fieldsOf(library['model']) };
      if ('libraryPanel' in placed && !('targets' in panel)) missingPanels++;
      if (panel['type'] === 'row') row = textOf(panel['repeat']);
      const repeats = [...outer, row, textOf(panel['repeat'])].filter((name) => name !== '');
      for (const target of panel['type'] === 'row' ? [] : listOf(panel['targets'])) {
        const expr = textOf(target['expr']);
        if (target['hide'] === true) continue;
        if (!isPrometheus(target['datasource'] ?? panel['datasource'])) otherQueries++;
        else if (expr.trim() !== '') {
          const minInterval = textOf(target['interval']) || textOf(panel['interval']);
          queries.push({ panel: textOf(panel['title']), expr, minInterval, repeats });
        }
      }
      visit(listOf(panel['panels']), repeats);
    }
  };
  const annotations = listOf(fieldsOf(json['annotations'])['list'])
    .filter((one) => one['enable'] !== false && 'expr' in one)
    .map((one) => ({ title: `Annotation ${textOf(one['name'])}`, targets: [{ ...one, hide: false }] }));
  for (const panels of [listOf(json['panels']), listOf(json['rows']), annotations]) visit(panels, []);
  const inputs = listOf(json['__inputs']).filter(({ type }) => type === 'constant');
  const variables = [...inputs.map((input) => ({ ...input, query: input['value'] })), ...templating].map(
    (one: Fields) => ({
      name: textOf(one['name']),
      type: textOf(one['type']),
      query: textOf(one['query']) || textOf(fieldsOf(one['query'])['query']) || textOf(one['definition']),
      regex: textOf(one['regex']),
      isPrometheus: isPrometheus(one['datasource']),
      current: [fieldsOf(one['current'])['value']]
        .flat()
        .map(textOf)
        .filter((value) => value !== ''),
      isMulti: one['multi'] === true,
      hasAll: one['includeAll'] === true,
      allValue: textOf(one['allValue']),
    }),
  );
  return { title: textOf(json['title']), variables, queries, otherQueries, missingPanels };
}
