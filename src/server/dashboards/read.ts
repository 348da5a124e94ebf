/** Reads a Grafana dashboard's JSON into the model. */
import { referencesIn } from './interpolate.ts';
import { at, type Fields, fieldsOf, listOf, numberOf, textOf, textsOf } from './json.ts';
import { currentPanel } from './legacy_panels.ts';
import {
  type Dashboard,
  type GridPosition,
  gridColumns,
  type Panel,
  type Row,
  type Target,
} from './model.ts';
import { readVariable } from './read_variable.ts';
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

/** A UID that needs no escaping in a URL. */
export const uidFrom = (text: string): string => text.replace(/[^\w-]+/g, '-').slice(-100);

const prometheus = 'prometheus';
/** The data source that reuses the queries of another panel. */
const otherPanel = '-- Dashboard --';
const typesWithoutQueries = ['text', 'dashlist', 'alertlist', 'news', 'row'];
/** Old files name a data source without its type. */
const otherSourceNames = /\b(loki|tempo|elasticsearch|influxdb|graphite|cloudwatch)\b/i;
/** The height of a grid row and its gap. */
const gridRowPixels = 38;

const clamp = (value: number, min: number, max: number): number =>
  Math.min(max, Math.max(min, Math.round(value)));

function readTarget(target: Fields, index: number, panel: Fields): Omit<Target, 'filters'> {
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

  /** A data source that is given only by its name is taken for Prometheus, unless it is named after another product. */
  sourceType(datasource: unknown): string {
    const given = textOf(datasource) || textOf(at(datasource, 'uid'));
    const [name = given] = referencesIn(given);
    if (name.startsWith('-- ')) return name;
    const named = /prom|metrics/i.test(name)
      ? undefined
      : otherSourceNames.exec(name.replaceAll('_', ' '))?.[0];
    const type =
      this.#sourceTypes.get(name) || textOf(at(datasource, 'type')) || named?.toLowerCase() || prometheus;
    if (type === 'datasource' && name === 'grafana') return '-- Grafana --';
    return /prometheus|victoriametrics-(metrics-)?datasource|^datasource$/.test(type) ? prometheus : type;
  }

  /** The ad hoc or group-by variables that apply to a panel's query. Two UIDs differ only if neither is a variable. */
  #variablesFor(type: string, panel: Fields, datasource: unknown): Fields[] {
    if (panel['type'] === 'annotation') return [];
    return listOf(at(this.#json, 'templating.list')).filter((variable) => {
      if (variable['type'] !== type || this.sourceType(variable['datasource']) !== prometheus) return false;
      if (
        'sectionRepeats' in variable &&
        !textsOf(panel['sectionVariables']).includes(textOf(variable['name']))
      )
        return false;
      const uids = textsOf([at(variable, 'datasource.uid'), at(datasource, 'uid')]);
      return new Set(uids.filter((uid) => referencesIn(uid).length === 0 && uid !== 'default')).size < 2;
    });
  }

  #ignored(panel: Fields): string[] {
    if (typesWithoutQueries.includes(textOf(panel['type']))) return [];
    const { time, weekStart, fiscalYearStartMonth } = this.#json;
    const times = textsOf([at(time, 'from'), at(time, 'to'), panel['timeFrom'], panel['timeShift']]).join();
    const groupings = this.#variablesFor('groupby', panel, panel['datasource']).filter(
      (one) => textsOf(at(one, 'current.value')).length > 0,
    );
    const settings = {
      timeCompare: panel['timeCompare'],
      timeTo: panel['timeTo'],
      weekStart: times.includes('/w') && weekStart !== 'sunday' && weekStart,
      fiscalYearStartMonth: times.includes('/f') && fiscalYearStartMonth,
    };
    return [
      ...Object.entries(settings).flatMap(([name, value]) => (value ? `option "${name}"` : [])),
      ...groupings.map(({ name }) => `grouping by variable $${textOf(name)}`),
    ];
  }

  #queries(panel: Fields): Pick<Panel, 'targets' | 'otherSources'> {
    const [targets, otherSources]: [Target[], string[]] = [[], []];
    const given = typesWithoutQueries.includes(textOf(panel['type'])) ? [] : listOf(panel['targets']);
    for (const [index, target] of given.entries()) {
      if (target['hide'] === true) continue;
      const own = target['datasource'];
      const datasource = textOf(own) || at(own, 'uid') || at(own, 'type') ? own : panel['datasource'];
      const type = this.sourceType(datasource);
      const filters = this.#variablesFor('adhoc', panel, datasource).map(({ name }) => textOf(name));
      const isPromql = type === prometheus || (type === '-- Mixed --' && 'expr' in target);
      if (!isPromql) otherSources.push(type);
      else if (textOf(target['expr']).trim() !== '')
        targets.push({ ...readTarget(target, index, panel), filters });
      else if (['rawSql', 'query', 'target', 'measurement'].some((field) => textOf(target[field]) !== ''))
        otherSources.push(textOf(datasource) || 'default');
    }
    return { targets, otherSources };
  }

  /** Fills in what a library panel, or a panel that reuses another's queries, refers to. */
  #complete(placed: Fields): Fields {
    const library = fieldsOf(this.#json['__elements'])[textOf(at(placed, 'libraryPanel.uid'))];
    const panel = currentPanel({ ...placed, ...fieldsOf(at(library, 'model')) });
    const [{ panelId, withTransforms, datasource: own } = {}] = listOf(panel['targets']);
    if (this.sourceType(panel['datasource'] ?? own) !== otherPanel) return panel;
    const source = this.#all.find(({ id }) => id !== undefined && id === panelId);
    if (source === undefined) return panel;
    const { datasource, targets, interval, maxDataPoints, timeFrom, timeShift } = source;
    const transformations = [withTransforms ? source : {}, panel].flatMap((one) =>
      listOf(one['transformations']),
    );
    return { ...panel, datasource, targets, interval, maxDataPoints, timeFrom, timeShift, transformations };
  }

  #uniqueId(given: string): string {
    const id = given === '' || this.#ids.has(given) ? String(++this.#lastId) : given;
    this.#ids.add(id);
    return id;
  }

  panels(placed: readonly Fields[], rowHeight?: unknown): Panel[] {
    return positionsOf(placed, rowHeight).map((grid, index) => {
      const panel = this.#complete(placed[index] ?? {});
      const perLine = clamp(numberOf(panel['maxPerRow']) || 4, 1, gridColumns);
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
        repeatsPerLine: panel['repeatDirection'] === 'v' ? undefined : perLine,
        conditions: [...listOf(panel['sectionConditions']), fieldsOf(panel['conditionalRendering'])],
        ignored: this.#ignored(panel),
        hidesTimeOverride: panel['hideTimeOverride'] === true,
        maxDataPoints: numberOf(panel['maxDataPoints']),
        timeFrom: textOf(panel['timeFrom']),
        timeShift: textOf(panel['timeShift']),
        defaults: fieldsOf(at(panel, 'fieldConfig.defaults')),
        overrides: listOf(at(panel, 'fieldConfig.overrides')),
        options: fieldsOf(panel['options']),
        transformations: listOf(panel['transformations']).filter(
          ({ disabled, topic }) => disabled !== true && (topic || 'series') === 'series',
        ),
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
    title: header === undefined || header['hideHeader'] === true ? undefined : textOf(header['title']),
    isCollapsed: header?.['collapsed'] === true,
    repeats: textsOf(header?.['repeat']),
    variables: textsOf(header?.['sectionVariables']),
    columns:
      header?.['autoColumns'] === undefined
        ? undefined
        : clamp(numberOf(header['autoColumns']) ?? 1, 1, gridColumns),
    panels: reader.panels(panels),
  }));
}

function legacyRows(json: Fields, reader: PanelReader): Row[] {
  const rows = originals(json['rows']);
  const hasTitles = rows.some((row) => row['showTitle'] || row['collapse'] || row['repeat']);
  return rows.map((row) => ({
    title: hasTitles ? textOf(row['title']) : undefined,
    isCollapsed: row['collapse'] === true,
    repeats: textsOf(row['repeat']),
    variables: [],
    columns: undefined,
    panels: reader.panels(originals(row['panels']), row['height'] ?? ''),
  }));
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
    .map((input): Fields => ({ ...input, query: input['value'] }));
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
    zone: textOf(json['timezone']).replace(/^(browser|default)$/, ''),
    nowDelay: textOf(at(json, 'timepicker.nowDelay')),
    variables: [...inputs, ...listOf(at(json, 'templating.list'))].map((one) =>
      readVariable(one, reader.sourceType(one['datasource'])),
    ),
    rows: rows.filter(({ title, panels }) => title !== undefined || panels.length > 0),
    annotations: reader.panels(annotations.map(annotationPanel)),
    links: listOf(json['links']),
  };
}
