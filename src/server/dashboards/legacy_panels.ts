/** Converts the panels and options of Grafana 7 and earlier to their successors. */
import { at, type Fields, fieldsOf, listOf, numberOf, textOf, textsOf } from './json.ts';
import { aliasColors, fixedColor, fromGraph, legacyReducers, override } from './legacy_graph.ts';

const reducerOf = (name: unknown, fallback: string): string =>
  legacyReducers[textOf(name)] ?? (/^(first|delta|diff|range|count)$/.exec(textOf(name))?.[0] || fallback);

/** Old mappings are lists of `{value, text}` or `{from, to, text}`. */
export function currentMappings(mappings: unknown): Fields[] {
  return listOf(mappings).flatMap((mapping): Fields[] => {
    if ('options' in mapping) return [mapping];
    const result = { text: textOf(mapping['text']) };
    const [value, from, to] = [textOf(mapping['value']), mapping['from'], mapping['to']];
    if (value === 'null' || from === 'null') return [{ type: 'special', options: { match: 'null', result } }];
    if (mapping['type'] !== 2 && value !== '') return [{ type: 'value', options: { [value]: result } }];
    if ((numberOf(from) ?? numberOf(to)) === undefined) return [];
    return [{ type: 'range', options: { from: numberOf(from), to: numberOf(to), result } }];
  });
}

const mappingsOf = (old: Fields): unknown => old[old['mappingType'] === 2 ? 'rangeMaps' : 'valueMaps'];

function thresholdsOf({ thresholds, colors }: Fields): Fields | undefined {
  const limits = textsOf(thresholds).flatMap((text) => text.split(',').flatMap((one) => numberOf(one) ?? []));
  const names = textsOf(colors);
  if (limits.length === 0 || names.length === 0) return undefined;
  const steps = [null, ...limits].map((value, index) => ({ value, color: names[index] ?? names.at(-1) }));
  return { mode: 'absolute', steps };
}

function fromSinglestat(panel: Fields): Fields {
  const gauge = fieldsOf(panel['gauge']);
  const thresholds = thresholdsOf(panel);
  const colorMode = panel['colorBackground'] ? 'background' : panel['colorValue'] ? 'value' : 'none';
  const column = textOf(panel['tableColumn']);
  const defaults = {
    unit: panel['format'],
    decimals: numberOf(panel['decimals']),
    mappings: mappingsOf(panel),
    thresholds,
    color: thresholds === undefined ? fixedColor(at(panel, 'sparkline.lineColor')) : undefined,
    ...(gauge['show'] === true && { min: numberOf(gauge['minValue']), max: numberOf(gauge['maxValue']) }),
  };
  const options = {
    reduceOptions: {
      calcs: [reducerOf(panel['valueName'], 'mean')],
      fields: at(listOf(panel['targets'])[0], 'format') === 'table' ? column : '',
    },
    textMode: panel['valueName'] === 'name' ? 'name' : 'auto',
    colorMode: thresholds === undefined ? 'none' : colorMode,
    graphMode: at(panel, 'sparkline.show') ? 'area' : 'none',
    prefix: panel['prefix'],
    postfix: panel['postfix'],
  };
  return { type: gauge['show'] ? 'gauge' : 'stat', fieldConfig: { defaults }, options };
}

function columnStyle(style: Fields): Fields {
  const { type, colorMode } = style;
  const dateUnit = `time:${textOf(style['dateFormat']) || 'YYYY-MM-DD HH:mm:ss'}`;
  const cell = colorMode === 'value' ? 'color-text' : 'color-background';
  return override(textOf(style['pattern']), {
    displayName: textOf(style['alias']) || undefined,
    unit: type === 'date' ? dateUnit : type === 'number' ? style['unit'] : undefined,
    decimals: type === 'number' ? numberOf(style['decimals']) : undefined,
    mappings: mappingsOf(style),
    thresholds: thresholdsOf(style),
    links: style['link'] ? [{ title: style['linkTooltip'], url: style['linkUrl'] }] : undefined,
    'custom.hidden': type === 'hidden',
    'custom.cellOptions': colorMode && thresholdsOf(style) ? { type: cell } : undefined,
  });
}

function fromOldTable(panel: Fields): Fields {
  const reducers = listOf(panel['columns']).map(({ value }) => reducerOf(value, 'mean'));
  const transformations: Fields = {
    timeseries_to_rows: { id: 'seriesToRows' },
    timeseries_to_columns: { id: 'joinByField' },
    timeseries_aggregations: { id: 'reduce', options: { reducers, includeTimeField: false } },
  };
  // Only the first matching style applies to a column, whereas every matching override does.
  const overrides = listOf(panel['styles'])
    .filter(({ pattern }) => textOf(pattern) !== '')
    .map((style) => ({ ...columnStyle(style), isExclusive: true }));
  return {
    type: 'table',
    fieldConfig: { overrides },
    transformations: [
      transformations[textOf(panel['transform'])] ?? { id: 'merge' },
      ...listOf(panel['transformations']),
    ],
  };
}

function fromPiePlugin(panel: Fields): Fields {
  const legend = fieldsOf(panel['legend']);
  return {
    type: 'piechart',
    fieldConfig: {
      defaults: { unit: panel['format'], decimals: numberOf(panel['decimals']) },
      overrides: aliasColors(panel),
    },
    options: {
      pieType: panel['pieType'],
      reduceOptions: { calcs: [reducerOf(panel['valueName'], 'lastNotNull')] },
      legend: {
        showLegend: legend['show'] !== false,
        placement: panel['legendType'] === 'Right side' ? 'right' : 'bottom',
        values: [legend['values'] && 'value', legend['percentage'] && 'percent'],
      },
    },
  };
}

function fromOldHeatmap(panel: Fields): Fields {
  const yAxis = { unit: at(panel, 'yAxis.format'), decimals: at(panel, 'yAxis.decimals') };
  const color = {
    mode: at(panel, 'color.mode') === 'opacity' ? 'opacity' : 'scheme',
    fill: at(panel, 'color.cardColor'),
    scheme: textOf(at(panel, 'color.colorScheme')).replace('interpolate', ''),
  };
  return { options: { calculate: panel['dataFormat'] !== 'tsbuckets', yAxis, color } };
}

/** Grafana 6 kept the field settings of stat and gauge panels among their options. */
function fromFieldOptions(panel: Fields): Fields {
  const old = fieldsOf(at(panel, 'options.fieldOptions'));
  const defaults = { ...old, ...fieldsOf(old['defaults']) };
  const steps = defaults['thresholds'];
  const thresholds = Array.isArray(steps) ? { mode: 'absolute', steps } : steps;
  return {
    fieldConfig: panel['fieldConfig'] ?? { defaults: { ...defaults, thresholds } },
    options: { reduceOptions: { calcs: old['calcs'], values: old['values'] }, ...fieldsOf(panel['options']) },
  };
}

function changes(panel: Fields): Fields {
  const { type, options } = panel;
  if (type === 'graph') return fromGraph(panel);
  if (type === 'singlestat' || type === 'grafana-singlestat-panel') return fromSinglestat(panel);
  if (type === 'grafana-piechart-panel') return fromPiePlugin(panel);
  if (type === 'table-old' || (type === 'table' && 'styles' in panel && !at(panel, 'fieldConfig.overrides')))
    return fromOldTable(panel);
  if (type === 'heatmap' && 'dataFormat' in panel && at(options, 'calculate') === undefined)
    return fromOldHeatmap(panel);
  if (type === 'text' && at(options, 'content') === undefined)
    return { options: { content: panel['content'], mode: panel['mode'] } };
  if (type === 'dashlist' && Object.keys(fieldsOf(options)).length === 0) return { options: panel };
  return at(options, 'fieldOptions') === undefined ? {} : fromFieldOptions(panel);
}

export const currentPanel = (panel: Fields): Fields => ({ ...panel, ...changes(panel) });
