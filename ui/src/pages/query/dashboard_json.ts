/** The panels of the Query page as a Grafana dashboard, and back. */
import { at, type Fields, fieldsOf, listOf, textOf } from '../../../../src/server/dashboards/index.ts';
import { parseDuration } from '../../lib/time.ts';
import { emptyPanel, expressionsOf, isInstant, type Panel } from './panel_state.ts';

export const units = [
  { value: 'none', grafana: 'short', label: 'Number' },
  { value: '/s', grafana: 'cps', label: 'Per second' },
  { value: 'seconds', grafana: 's', label: 'Seconds' },
  { value: 'bytes', grafana: 'bytes', label: 'Bytes' },
  { value: 'bytes/s', grafana: 'binBps', label: 'Bytes per second' },
  { value: 'ratio', grafana: 'percentunit', label: 'Percent (0 to 1)' },
  { value: 'percent', grafana: 'percent', label: 'Percent (0 to 100)' },
  { value: 'celsius', grafana: 'celsius', label: 'Celsius' },
  { value: 'hertz', grafana: 'hertz', label: 'Hertz' },
  { value: 'volts', grafana: 'volt', label: 'Volts' },
  { value: 'amperes', grafana: 'amp', label: 'Amperes' },
  { value: 'watts', grafana: 'watt', label: 'Watts' },
  { value: 'joules', grafana: 'joule', label: 'Joules' },
];

/** A variable, so that the export works with a data source of any name. */
const datasource = { type: 'prometheus', uid: '$datasource' };
const templating = {
  list: [{ name: 'datasource', label: 'Data source', type: 'datasource', query: 'prometheus' }],
};
const panelHeight = 9;

/** Grafana takes whole numbers of one unit. */
function duration(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  const [unit, size] = Object.entries({ d: 86_400, h: 3_600, m: 60 }).find(
    ([, one]) => seconds % one === 0,
  ) ?? ['s', 1];
  return `${seconds / size}${unit}`;
}

function visualization(panel: Panel): Fields {
  const unit = units.find(({ value }) => value === panel.unit)?.grafana ?? 'short';
  const targets = (format: string) =>
    expressionsOf(panel).map((expr, index) => ({
      refId: index < 26 ? String.fromCharCode(65 + index) : `Q${index}`,
      expr,
      format,
      legendFormat: '__auto',
      instant: isInstant(panel),
      range: !isInstant(panel),
      exemplar: panel.showExemplars,
    }));
  if (isInstant(panel)) {
    // As a default, the unit would also apply to labels that look like numbers.
    const numbers = {
      matcher: { id: 'byType', options: 'number' },
      properties: [{ id: 'unit', value: unit }],
    };
    return {
      type: 'table',
      targets: targets('table'),
      fieldConfig: { defaults: {}, overrides: [numbers] },
      transformations: [
        { id: 'merge', options: {} },
        { id: 'organize', options: { excludeByName: { Time: true } } },
      ],
    };
  }
  if (panel.display === 'heatmap')
    return { type: 'heatmap', targets: targets('heatmap'), options: { calculate: false, yAxis: { unit } } };
  const custom = {
    ...(panel.display === 'stacked' && { stacking: { mode: 'normal' }, fillOpacity: 30 }),
    ...(panel.startsAtZero && { axisSoftMin: 0 }),
  };
  return {
    type: 'timeseries',
    targets: targets('time_series'),
    fieldConfig: { defaults: { unit, custom }, overrides: [] },
  };
}

/** Two panels stand in each row. The first graph sets the dashboard's range, and one with another range keeps its own. */
export function dashboardJson(panels: Panel[]): Fields {
  const range = duration((panels.find((panel) => !isInstant(panel)) ?? emptyPanel).rangeMs);
  return {
    schemaVersion: 39,
    time: { from: `now-${range}`, to: 'now' },
    templating,
    panels: panels.map((panel, index) => {
      const isAlone = index === panels.length - 1 && index % 2 === 0;
      return {
        id: index + 1,
        title: panel.title,
        datasource,
        gridPos: {
          x: 12 * (index % 2),
          y: panelHeight * Math.floor(index / 2),
          w: isAlone ? 24 : 12,
          h: panelHeight,
        },
        ...visualization(panel),
        ...(!isInstant(panel) && duration(panel.rangeMs) !== range && { timeFrom: duration(panel.rangeMs) }),
        ...(panel.stepMs && { interval: duration(panel.stepMs) }),
      };
    }),
  };
}

function readPanel(json: Fields, range: string): Panel {
  const targets = listOf(json['targets']);
  const [expr = '', ...more] = targets.map((target) => textOf(target['expr']));
  const [override] = listOf(at(json, 'fieldConfig.overrides')).flatMap(({ properties }) =>
    listOf(properties),
  );
  const unit = at(json, 'fieldConfig.defaults.unit') ?? at(json, 'options.yAxis.unit') ?? override?.['value'];
  const { stacking, axisSoftMin } = fieldsOf(at(json, 'fieldConfig.defaults.custom'));
  const lines = stacking ? 'stacked' : 'lines';
  return {
    ...emptyPanel,
    expr,
    more,
    title: textOf(json['title']),
    unit: units.find(({ grafana }) => grafana === unit)?.value ?? '',
    tab: json['type'] === 'table' ? 'table' : 'graph',
    display: json['type'] === 'heatmap' ? 'heatmap' : lines,
    rangeMs: parseDuration(textOf(json['timeFrom']) || range) ?? emptyPanel.rangeMs,
    stepMs: parseDuration(textOf(json['interval'])),
    startsAtZero: axisSoftMin === 0,
    showExemplars: targets[0]?.['exemplar'] === true,
  };
}

/** JSON with sorted keys. */
const canonical = (json: unknown) =>
  JSON.stringify(json, (_, value: unknown) =>
    fieldsOf(value) === value
      ? Object.fromEntries(Object.entries(fieldsOf(value)).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );

/**
 * Undefined if saving the panels again would lose something, such as a layout or thresholds made in Grafana. So that
 * saved dashboards stay editable, a new option must leave the JSON of panels without it as it is.
 */
export function editablePanels(json: Fields): Panel[] | undefined {
  const range = textOf(at(json, 'time.from')).replace('now-', '');
  const panels = listOf(json['panels']).map((panel) => readPanel(panel, range));
  const isKept = Object.entries(dashboardJson(panels)).every(
    ([name, value]) => canonical(value) === canonical(json[name]),
  );
  return isKept ? panels : undefined;
}
