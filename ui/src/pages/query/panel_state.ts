/** Query panels as URL parameters, under the names that Prometheus 2 and 3 use. */
import { formatDuration, parseDuration, parseTime } from '../../lib/time.ts';

export interface Panel {
  expr: string;
  /** Further expressions, whose results are shown with those of `expr`. */
  more: string[];
  tab: 'table' | 'graph' | 'explain';
  display: 'lines' | 'stacked' | 'heatmap';
  rangeMs: number;
  /** Absent: now. */
  endMs?: number;
  /** Absent: chosen from the range. */
  stepMs?: number;
  showExemplars: boolean;
  startsAtZero: boolean;
  /** Explain runs the table's query instead of the graph's. */
  explainsInstant: boolean;
  filter: string;
  /** Names of the series selected in the legend. Empty: all. */
  selected: string[];
  title: string;
  /** As `formatInUnit` takes it, or `none`. Empty: derived from the expressions. */
  unit: string;
}

export const emptyPanel: Panel = {
  expr: '',
  more: [],
  tab: 'table',
  display: 'lines',
  rangeMs: 3_600_000,
  showExemplars: false,
  startsAtZero: false,
  explainsInstant: false,
  filter: '',
  selected: [],
  title: '',
  unit: '',
};

export const isInstant = ({ tab, explainsInstant }: Panel) =>
  tab === 'table' || (tab === 'explain' && explainsInstant);

/** Queries are named as in Grafana, by the position of their editor. */
export const queryName = (at: number) => (at < 26 ? String.fromCharCode(65 + at) : String(at + 1));

/** The editors that are not empty. `at` is 0 for `expr`. */
export const queriesOf = ({ expr, more }: Panel) =>
  [expr, ...more].flatMap((text, at) => (text.trim() === '' ? [] : { text, at }));

export const expressionsOf = (panel: Panel) => queriesOf(panel).map(({ text }) => text);

function readPanel(params: URLSearchParams, prefix: string, recentMs: number): Panel {
  const get = (name: string) => params.get(prefix + name) ?? '';
  const tab = get('tab') === '0' ? 'graph' : get('tab');
  const display = get('stacked') === '1' ? 'stacked' : get('display_mode');
  const stepSeconds = get('res_type') === 'auto' ? 0 : Number(get('res_step') || get('step_input'));
  const endMs = parseTime(get('end_input') || get('moment_input'), 'UTC');
  return {
    expr: get('expr'),
    more: params.getAll(`${prefix}more`),
    tab: tab === 'graph' || tab === 'explain' ? tab : 'table',
    display: display === 'stacked' || display === 'heatmap' ? display : 'lines',
    rangeMs: parseDuration(get('range_input')) ?? (endMs === undefined ? recentMs : emptyPanel.rangeMs),
    endMs,
    stepMs: stepSeconds >= 0.001 ? Math.round(stepSeconds * 1000) : undefined,
    showExemplars: get('show_exemplars') === '1',
    startsAtZero: get('y_axis_min') === '0',
    explainsInstant: get('instant') === '1',
    filter: get('filter'),
    selected: params.getAll(`${prefix}series`),
    title: get('title'),
    unit: get('unit'),
  };
}

/** `recentMs` is the range of a panel that names neither a range nor an end. */
export function readPanels(params: URLSearchParams, recentMs = emptyPanel.rangeMs): Panel[] {
  const panels = [readPanel(params, 'g0.', recentMs)];
  while (params.has(`g${panels.length}.expr`)) panels.push(readPanel(params, `g${panels.length}.`, recentMs));
  return panels;
}

/** Without `recentMs`, as for a link from another page, every range is written. */
export function writePanels(params: URLSearchParams, panels: Panel[], recentMs?: number) {
  for (const name of [...params.keys()]) if (/^g\d+\./.test(name)) params.delete(name);
  for (const [index, panel] of panels.entries()) {
    const optional = {
      tab: panel.tab,
      display_mode: panel.display !== 'lines' && panel.display,
      range_input: (panel.rangeMs !== recentMs || panel.endMs !== undefined) && formatDuration(panel.rangeMs),
      end_input: panel.endMs !== undefined && new Date(panel.endMs).toISOString(),
      res_type: panel.stepMs && 'custom',
      res_step: panel.stepMs && panel.stepMs / 1000,
      show_exemplars: panel.showExemplars && '1',
      y_axis_min: panel.startsAtZero && '0',
      instant: panel.explainsInstant && '1',
      filter: panel.filter,
      title: panel.title,
      unit: panel.unit,
    };
    params.set(`g${index}.expr`, panel.expr);
    for (const [name, value] of Object.entries(optional))
      if (value) params.set(`g${index}.${name}`, String(value));
    for (const expr of panel.more) params.append(`g${index}.more`, expr);
    for (const name of panel.selected) params.append(`g${index}.series`, name);
  }
}

/** In seconds, as the API takes them. */
export interface TimeGrid {
  start: number;
  end: number;
  step: number;
}

const roundSteps = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21_600, 43_200];
const pointsMax = 360;

/** The start is a multiple of the step, so that a refresh does not reshape the graph and can use the server's cache. */
export function timeGrid({ rangeMs, endMs, stepMs }: Panel, nowMs: number): TimeGrid {
  const finest = rangeMs / 1000 / pointsMax;
  const step =
    stepMs ?? 1000 * (roundSteps.find((seconds) => seconds >= finest) ?? Math.ceil(finest / 86_400) * 86_400);
  const end = endMs ?? nowMs;
  return { start: (Math.floor((end - rangeMs) / step) * step) / 1000, end: end / 1000, step: step / 1000 };
}
