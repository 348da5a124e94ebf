/** Reads a Grafana dashboard's JSON into the model. */
import { at, type Fields, fieldsOf, listOf, numberOf, textOf, textsOf } from './json.ts';
import { currentPanel } from './legacy_panels.ts';
import {
  type Dashboard,
  type GridPosition,
  gridColumns,
  type Panel,
  type Row,
  type Target,
  type Variable,
} from './model.ts';
import { fromSchemaV2, isSchemaV2 } from './schema_v2.ts';

export const isDashboard = (json: Fields): boolean =>
  Array.isArray(json['panels']) || Array.isArray(json['rows']) || isSchemaV2(json);

/** The dashboard in a file's text, also inside a response of Grafana's API or a resource. Throws if there is none. */
export function parseDashboardJson(text: string): Fields {
  const json = fieldsOf(JSON.parse(text.replace(/^\ufeff/, '')));
  const found = [json, json['dashboard'], json['spec']].map(fieldsOf).find(isDashboard);
  if (found === undefined)
    throw new Error('not a Grafana dashboard: it has no "panels", "rows" or "elements"');
  return { ...found, uid: found['uid'] ?? at(json, 'metadata.name') };
}

const prometheus = 'prometheus';
/** The data source that reuses the queries of another panel. */
const otherPanel = '-- Dashboard --';
const typesWithoutQueries = ['text', 'dashlist', 'alertlist', 'news', 'row'];
/** The height of a grid row and its gap. */
const gridRowPixels = 38;

const clamp = (value: number, min: number, max: number): number =>
  Math.min(max, Math.max(min, Math.round(value)));

function readTarget(target: Fields, index: number, panel: Fields): Target {
  const isInstant = target['instant'] === true;
  return {
    refId: textOf(target['refId']) || String.fromCharCode(65 + index),
    expr: textOf(target['expr']),
    legend: textOf(target['legendFormat']),
    format: textOf(target['format']) || 'time_series',
    isInstant,
    isRange: !isInstant || target['range'] === true,
    minInterval: textOf(target['interval']) || textOf(panel['interval']),
    intervalFactor: clamp(numberOf(target['intervalFactor']) ?? 1, 1, 10),
  };
}

/** Panels without a position, as in the old `rows` format, fill each line from left to right. */
function positionsOf(panels: readonly Fields[], rowHeight: unknown): GridPosition[] {
  let last = { x: 0, y: 0, w: 0, h: 0 };
  return panels.map((panel) => {
    const [x, y, w, h] = ['x', 'y', 'w', 'h'].map((name) =>
      rowHeight !== undefined && 'span' in panel ? undefined : numberOf(at(panel, `gridPos.${name}`)),
    );
    const pixels = Number.parseInt(textOf(panel['height']) || textOf(rowHeight), 10) || 250;
    const width = clamp(w ?? 2 * (numberOf(panel['span']) || 6), 1, gridColumns);
    const fits = last.x + last.w + width <= gridColumns;
    last = {
      x: clamp(x ?? (fits ? last.x + last.w : 0), 0, gridColumns - width),
      y: y ?? (fits ? last.y : last.y + last.h),
      w: width,
      h: clamp(h ?? Math.max(3, Math.ceil(pixels / gridRowPixels)), 1, 100),
    };
    return last;
  });
}

class PanelReader {
  readonly #json: Fields;
  readonly #sourceTypes: ReadonlyMap<string, string>;
  readonly #all: readonly Fields[];
  readonly #ids = new Set<string>();
  #lastId: number;

  constructor(json: Fields) {
    this.#json = json;
    this.#sourceTypes = new Map([
      ...listOf(json['__inputs']).map((input) => [textOf(input['name']), textOf(input['pluginId'])] as const),
      ...listOf(at(json, 'templating.list'))
        .filter(({ type }) => type === 'datasource')
        .map((variable) => [textOf(variable['name']), textOf(variable['query'])] as const),
    ]);
    this.#all = [...listOf(json['panels']), ...listOf(json['rows'])].flatMap((one) => [
      one,
      ...listOf(one['panels']),
    ]);
    this.#lastId = this.#all.reduce((max, { id }) => Math.max(max, numberOf(id) ?? 0), 0);
  }

  /** A data source that is given only by its name is taken for Prometheus. */
  sourceType(datasource: unknown): string {
    const name = (textOf(datasource) || textOf(at(datasource, 'uid'))).replace(/^\$\{?|\}$/g, '');
    if (name.startsWith('-- ')) return name;
    const type = this.#sourceTypes.get(name) || textOf(at(datasource, 'type')) || prometheus;
    if (type === 'datasource' && name === 'grafana') return '-- Grafana --';
    return /prometheus|victoriametrics-(metrics-)?datasource|^datasource$/.test(type) ? prometheus : type;
  }

  #queries(panel: Fields): Pick<Panel, 'targets' | 'otherSources'> {
    const [targets, otherSources]: [Target[], string[]] = [[], []];
    const given = typesWithoutQueries.includes(textOf(panel['type'])) ? [] : listOf(panel['targets']);
    for (const [index, target] of given.entries()) {
      if (target['hide'] === true) continue;
      const type = this.sourceType(target['datasource'] ?? panel['datasource']);
      const isPromql = type === prometheus || (type === '-- Mixed --' && 'expr' in target);
      if (!isPromql) otherSources.push(type);
      else if (textOf(target['expr']).trim() !== '') targets.push(readTarget(target, index, panel));
    }
    return { targets, otherSources };
  }

  /** Fills in what a library panel, or a panel that reuses another's queries, refers to. */
  #complete(placed: Fields): Fields {
    const library = fieldsOf(this.#json['__elements'])[textOf(at(placed, 'libraryPanel.uid'))];
    const panel = currentPanel({ ...placed, ...fieldsOf(at(library, 'model')) });
    if (this.sourceType(panel['datasource']) !== otherPanel) return panel;
    const [{ panelId, withTransforms } = {}] = listOf(panel['targets']);
    const source = this.#all.find(({ id }) => id !== undefined && id === panelId);
    if (source === undefined) return panel;
    const { datasource, targets, interval } = source;
    const transformations = [withTransforms ? source : {}, panel].flatMap((one) =>
      listOf(one['transformations']),
    );
    return { ...panel, datasource, targets, interval, transformations };
  }

  #uniqueId(given: string): string {
    const id = given === '' || this.#ids.has(given) ? String(++this.#lastId) : given;
    this.#ids.add(id);
    return id;
  }

  panels(placed: readonly Fields[], rowHeight?: unknown): Panel[] {
    return positionsOf(placed, rowHeight).map((grid, index) => {
      const panel = this.#complete(placed[index] ?? {});
      const perLine = panel['repeatDirection'] === 'v' ? 1 : numberOf(panel['maxPerRow']) || 4;
      return {
        id: this.#uniqueId(textOf(placed[index]?.['id'])),
        type: textOf(panel['type']),
        title: textOf(panel['title']),
        description: textOf(panel['description']),
        grid,
        isTransparent: panel['transparent'] === true,
        ...this.#queries(panel),
        isMissing: 'libraryPanel' in panel && !('targets' in panel) && !('options' in panel),
        repeat: textOf(panel['repeat']),
        repeatsPerLine: clamp(perLine, 1, gridColumns),
        maxDataPoints: numberOf(panel['maxDataPoints']),
        timeFrom: textOf(panel['timeFrom']),
        timeShift: textOf(panel['timeShift']),
        defaults: fieldsOf(at(panel, 'fieldConfig.defaults')),
        overrides: listOf(at(panel, 'fieldConfig.overrides')),
        options: fieldsOf(panel['options']),
        transformations: listOf(panel['transformations']).filter(({ disabled }) => disabled !== true),
        links: listOf(panel['links']),
      };
    });
  }
}

/** Old Grafana versions saved the copies of a repeated panel or row too. */
const originals = (panels: unknown): Fields[] =>
  listOf(panels).filter((panel) => !panel['repeatPanelId'] && !panel['repeatRowId']);

/** An open row is followed by its panels; a collapsed one contains them. */
function gridRows(json: Fields, reader: PanelReader): Row[] {
  const all = originals(json['panels']);
  const y = (panel: Fields): number => numberOf(at(panel, 'gridPos.y')) ?? Number.NaN;
  if (!all.map(y).some(Number.isNaN)) all.sort((a, b) => y(a) - y(b));
  const groups: { header?: Fields; panels: Fields[] }[] = [{ panels: [] }];
  for (const panel of all) {
    const last = groups.at(-1);
    if (panel['type'] === 'row') groups.push({ header: panel, panels: originals(panel['panels']) });
    else if (last?.header?.['collapsed'] === true && listOf(last.header['panels']).length > 0)
      groups.push({ panels: [panel] });
    else last?.panels.push(panel);
  }
  return groups.map(({ header, panels }) => ({
    title: header && textOf(header['title']),
    isCollapsed: header?.['collapsed'] === true,
    repeat: textOf(header?.['repeat']),
    panels: reader.panels(panels),
  }));
}

function legacyRows(json: Fields, reader: PanelReader): Row[] {
  const rows = originals(json['rows']);
  const hasTitles = rows.some((row) => row['showTitle'] || row['collapse'] || row['repeat']);
  return rows.map((row) => ({
    title: hasTitles ? textOf(row['title']) : undefined,
    isCollapsed: row['collapse'] === true,
    repeat: textOf(row['repeat']),
    panels: reader.panels(originals(row['panels']), row['height'] ?? ''),
  }));
}

function readVariable(one: Fields, reader: PanelReader): Variable {
  const type = textOf(one['type']);
  const auto = { steps: numberOf(one['auto_count']) || 30, min: textOf(one['auto_min']) || '10s' };
  return {
    name: textOf(one['name']),
    label: textOf(one['label']) || textOf(one['name']),
    type,
    query: textOf(one['query']) || textOf(at(one, 'query.query')) || textOf(one['definition']),
    regex: textOf(one['regex']),
    sort: numberOf(one['sort']) ?? 0,
    isPrometheus: reader.sourceType(one['datasource']) === prometheus,
    isHidden: one['hide'] === 2 || ['constant', 'datasource', 'adhoc', 'groupby'].includes(type),
    current: textsOf(at(one, 'current.value')),
    isMulti: one['multi'] === true,
    hasAll: one['includeAll'] === true,
    allValue: textOf(one['allValue']),
    auto: type === 'interval' && one['auto'] === true ? auto : undefined,
  };
}

function annotationPanel(one: Fields): Fields {
  const target = { ...one, ...fieldsOf(one['target']), hide: false };
  return {
    type: 'annotation',
    title: `Annotation ${textOf(one['name'])}`,
    targets: [{ interval: one['step'], ...target }],
    options: one,
  };
}

export function readDashboard(given: Fields): Dashboard {
  const json = isSchemaV2(given) ? fromSchemaV2(given) : given;
  const reader = new PanelReader(json);
  const inputs = listOf(json['__inputs'])
    .filter(({ type }) => type === 'constant')
    .map((input) => ({ ...input, query: input['value'] }));
  const rows = [...gridRows(json, reader), ...legacyRows(json, reader)];
  const annotations = listOf(at(json, 'annotations.list')).filter(
    (one) => one['enable'] !== false && (one['expr'] ?? at(one, 'target.expr')) !== undefined,
  );
  return {
    uid: textOf(json['uid']),
    title: textOf(json['title']),
    description: textOf(json['description']),
    tags: [...new Set(textsOf(json['tags']))],
    from: textOf(at(json, 'time.from')) || 'now-6h',
    to: textOf(at(json, 'time.to')) || 'now',
    refresh: textOf(json['refresh']),
    variables: [...inputs, ...listOf(at(json, 'templating.list'))].map((one) => readVariable(one, reader)),
    rows: rows.filter(({ title, panels }) => title !== undefined || panels.length > 0),
    annotations: reader.panels(annotations.map(annotationPanel)),
    links: listOf(json['links']),
  };
}
