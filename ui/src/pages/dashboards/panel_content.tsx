/** Prepares a panel's results and picks its visualization. */
import { type ComponentType, memo, useMemo } from 'react';
import {
  isOneOf,
  type Panel,
  panelTypes,
  textOf,
  type Values,
} from '../../../../src/server/dashboards/index.ts';
import { formatCount } from '../../lib/format.ts';
import { applyFieldConfig } from './data/field_config.ts';
import { framesOf } from './data/frames.ts';
import { transform } from './data/transform.ts';
import { AlertList } from './panels/alert_list.tsx';
import { BarChart, Histogram } from './panels/bar_chart.tsx';
import { BarGauge } from './panels/bar_gauge.tsx';
import { NoData, type PanelProps, Placeholder } from './panels/common.tsx';
import { Gauge } from './panels/gauge.tsx';
import { Heatmap } from './panels/heatmap.tsx';
import { PieChart } from './panels/pie_chart.tsx';
import { Stat } from './panels/stat.tsx';
import { StateTimeline } from './panels/state_timeline.tsx';
import { Table } from './panels/table.tsx';
import { DashboardList, Text } from './panels/text.tsx';
import { TimeSeries } from './panels/time_series.tsx';
import { useTheme } from './theme.ts';
import type { Results } from './use_results.ts';

const visualizations: Record<(typeof panelTypes)[number], ComponentType<PanelProps>> = {
  timeseries: TimeSeries,
  stat: Stat,
  gauge: Gauge,
  bargauge: BarGauge,
  table: Table,
  heatmap: Heatmap,
  piechart: PieChart,
  'state-timeline': StateTimeline,
  'status-history': StateTimeline,
  text: Text,
  dashlist: DashboardList,
  alertlist: AlertList,
  barchart: BarChart,
  histogram: Histogram,
};

/** These panel types show an empty result in their own way. */
const shownWithoutData = ['stat', 'gauge', 'bargauge', 'text', 'dashlist', 'alertlist'];
const seriesMax = 500;

interface Props {
  panel: Panel;
  results: Results;
  unsupported: string[];
  /** The results are from before the latest refresh or change of variables. */
  isOutdated: boolean;
  values: Values;
  zone: string;
  width: number;
  height: number;
}

function Content({ panel, results, unsupported, values, zone, width, height }: Props) {
  const theme = useTheme();
  const { frames, total } = useMemo(() => {
    const all = transform(framesOf(results.results), panel.transformations, values).filter(
      ({ length }) => length > 0,
    );
    return {
      frames: applyFieldConfig(all.slice(0, seriesMax), panel, { theme, zone, values }),
      total: all.length,
    };
  }, [results, panel, values, theme, zone]);
  const isKnown = isOneOf(panelTypes, panel.type);
  if ((!isKnown && frames.length === 0) || (panel.targets.length === 0 && panel.otherSources.length > 0))
    return <Placeholder>Not supported: {unsupported.join(', ')}</Placeholder>;
  if (frames.length === 0 && results.errors[0])
    return <Placeholder tone="bad">{results.errors[0]}</Placeholder>;
  const noValue = textOf(panel.defaults['noValue']);
  if (frames.length === 0 && !shownWithoutData.includes(panel.type))
    return noValue ? <Placeholder>{noValue}</Placeholder> : <NoData />;
  // The data of an unknown panel type is still worth seeing.
  const fallback = results.results.every(({ request }) => request.stepMs && request.format !== 'table')
    ? TimeSeries
    : Table;
  const Visualization = isOneOf(panelTypes, panel.type) ? visualizations[panel.type] : fallback;
  const stepMs =
    Math.max(0, ...results.results.map(({ request }) => request.stepMs ?? 0)) ||
    results.period.scrapeIntervalMs;
  return (
    <>
      <Visualization
        panel={panel}
        frames={frames}
        values={values}
        theme={theme}
        zone={zone}
        width={width}
        height={height}
        stepMs={stepMs}
        period={results.period}
      />
      {total > seriesMax && (
        <small className="panel-limit toned" data-tone="warn">
          Showing {seriesMax} of {formatCount(total)} series
        </small>
      )}
    </>
  );
}

/** A refresh brings new `values` at once, but drawing waits for the new results. */
export const PanelContent = memo(
  Content,
  (a, b) =>
    (b.isOutdated || a.values === b.values) &&
    (['panel', 'results', 'zone', 'width', 'height'] as const).every((name) => a[name] === b[name]),
);
