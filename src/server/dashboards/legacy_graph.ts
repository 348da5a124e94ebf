/** Converts the `graph` panel of Grafana 7 and earlier to `timeseries`. */
import { at, type Fields, fieldsOf, listOf, numberOf, textOf } from './json.ts';

/** Reducers by the names that old panels use. */
export const legacyReducers: Readonly<Record<string, string>> = {
  min: 'min',
  max: 'max',
  avg: 'mean',
  current: 'lastNotNull',
  total: 'sum',
};

export function override(name: string, properties: Fields): Fields {
  return {
    matcher: { id: /^\/.*\/[a-z]*$/.test(name) ? 'byRegexp' : 'byName', options: name },
    properties: Object.entries(properties)
      .filter(([, value]) => value !== undefined)
      .map(([id, value]) => ({ id, value })),
  };
}

export const fixedColor = (color: unknown): Fields | undefined =>
  textOf(color) === '' ? undefined : { mode: 'fixed', fixedColor: color };

export const aliasColors = (panel: Fields): Fields[] =>
  Object.entries(fieldsOf(panel['aliasColors'])).map(([name, color]) =>
    override(name, { color: fixedColor(color) }),
  );

const tenfold = (value: unknown): number | undefined =>
  numberOf(value) === undefined ? undefined : 10 * Number(value);

function axisOf(axis: Fields = {}): { standard: Fields; custom: Fields } {
  const log = numberOf(axis['logBase']) ?? 1;
  return {
    standard: { unit: axis['format'], min: numberOf(axis['min']), max: numberOf(axis['max']) },
    custom: {
      axisLabel: textOf(axis['label']),
      scaleDistribution: { type: log > 1 ? 'log' : 'linear', log },
    },
  };
}

function seriesOverride(series: Fields, rightAxis: Fields | undefined): Fields {
  const { stack, bars, lines, points, dashes } = series;
  const right = axisOf(rightAxis);
  return override(textOf(series['alias']), {
    ...(series['yaxis'] === 2 && {
      ...right.standard,
      min: right.standard['min'] ?? null,
      max: right.standard['max'] ?? null,
      'custom.axisPlacement': 'right',
      'custom.axisLabel': right.custom['axisLabel'],
    }),
    color: fixedColor(series['color']),
    'custom.fillOpacity': bars === true ? 100 : tenfold(series['fill']),
    'custom.lineWidth': lines === false ? 0 : series['linewidth'],
    'custom.drawStyle': bars === true ? 'bars' : lines === true ? 'line' : undefined,
    'custom.showPoints': points === true ? 'always' : undefined,
    'custom.lineStyle': dashes === true ? { fill: 'dash' } : undefined,
    'custom.fillBelowTo': series['fillBelowTo'],
    'custom.transform': series['transform'],
    'custom.hideFrom': series['legend'] === false ? { legend: true } : undefined,
    'custom.stacking':
      stack === undefined ? undefined : { mode: stack ? 'normal' : 'none', group: textOf(stack) || 'A' },
  });
}

function thresholdsOf(panel: Fields): Fields[] {
  const colors: Fields = { critical: 'red', warning: 'orange', ok: 'green' };
  const steps: Fields[] = [{ value: null, color: 'transparent' }];
  const given = listOf(panel['thresholds']).filter(({ value }) => numberOf(value) !== undefined);
  for (const one of given.sort((a, b) => Number(a['value']) - Number(b['value']))) {
    const color = colors[textOf(one['colorMode'])] ?? one['lineColor'] ?? 'red';
    if (one['op'] === 'lt') steps.push({ ...steps.pop(), color });
    steps.push({ value: Number(one['value']), color: one['op'] === 'lt' ? 'transparent' : color });
  }
  return steps;
}

function legendOf(panel: Fields): Fields {
  const legend = fieldsOf(panel['legend']);
  return {
    showLegend: legend['show'] !== false,
    displayMode: legend['alignAsTable'] ? 'table' : 'list',
    placement: legend['rightSide'] ? 'right' : 'bottom',
    calcs: Object.entries(legacyReducers).flatMap(([old, id]) => (legend['values'] && legend[old] ? id : [])),
    sortBy: legacyReducers[textOf(legend['sort'])],
    sortDesc: legend['sortDesc'],
  };
}

export function fromGraph(panel: Fields): Fields {
  const [leftAxis, rightAxis] = listOf(panel['yaxes']);
  const { standard, custom } = axisOf(leftAxis ?? { format: [panel['y_formats']].flat()[0] });
  const steps = thresholdsOf(panel);
  const isBars = panel['bars'] === true;
  const hiddenWhen = (reducer: string): Fields => ({
    matcher: { id: 'byValue', options: { reducer, op: 'gte', value: 0 } },
    properties: [{ id: 'custom.hideFrom', value: { legend: true, tooltip: true } }],
  });
  const defaults = {
    ...fieldsOf(at(panel, 'fieldConfig.defaults')),
    ...standard,
    decimals: numberOf(panel['decimals']),
    color: { mode: 'palette-classic' },
    thresholds: { mode: 'absolute', steps },
    custom: {
      ...custom,
      drawStyle: isBars ? 'bars' : panel['lines'] === false ? 'points' : 'line',
      lineWidth: panel['linewidth'],
      lineInterpolation: panel['steppedLine'] ? 'stepAfter' : 'linear',
      lineStyle: { fill: panel['dashes'] ? 'dash' : 'solid' },
      fillOpacity: isBars ? 100 : (tenfold(panel['fill']) ?? 10),
      gradientMode: panel['fillGradient'] ? 'opacity' : 'none',
      showPoints: panel['points'] ? 'always' : 'never',
      spanNulls: panel['nullPointMode'] === 'connected',
      stacking: { mode: panel['stack'] ? (panel['percentage'] ? 'percent' : 'normal') : 'none', group: 'A' },
      thresholdsStyle: { mode: steps.length > 1 ? 'line+area' : 'off' },
    },
  };
  const overrides = [
    ...aliasColors(panel),
    ...listOf(panel['seriesOverrides']).map((series) => seriesOverride(series, rightAxis)),
    ...(at(panel, 'legend.hideZero') ? [hiddenWhen('allIsZero')] : []),
    ...listOf(at(panel, 'fieldConfig.overrides')),
  ];
  const tooltip = {
    mode: at(panel, 'tooltip.shared') === false ? 'single' : 'multi',
    sort: ['none', 'asc', 'desc'][numberOf(at(panel, 'tooltip.sort')) ?? 0],
  };
  const mode = textOf(at(panel, 'xaxis.mode'));
  if (mode === 'series') {
    const calcs = [legacyReducers[textOf([at(panel, 'xaxis.values')].flat()[0])] ?? 'sum'];
    const options = { orientation: 'vertical', displayMode: 'basic', reduceOptions: { calcs } };
    return { type: 'bargauge', fieldConfig: { defaults: { ...defaults, min: 0 }, overrides }, options };
  }
  return {
    type: mode === 'histogram' ? 'histogram' : 'timeseries',
    fieldConfig: { defaults, overrides },
    options: { legend: legendOf(panel), tooltip },
  };
}
