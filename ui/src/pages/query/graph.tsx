import { Button, Checkbox, Group, SegmentedControl, Text } from '@mantine/core';
import { useMemo } from 'react';
import type { Series } from '../../api/types.ts';
import { type Column, DataTable, numberColumn } from '../../components/data_table.tsx';
import { Empty, Notice } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { LabelChips, RelativeTime } from '../../components/values.tsx';
import { formatCount, formatInUnit, formatValue } from '../../lib/format.ts';
import { seriesName } from '../../lib/matchers.ts';
import { Chart } from './chart.tsx';
import { type Exemplar, type Line, parseValue, toHeatmap, toLines } from './chart_data.ts';
import { commonUnit, describe, metricsOf, plainMetric, suggestion } from './expression.ts';
import type { Panel } from './panel_state.ts';
import { useMetadata } from './use_metadata.ts';
import type { PanelProps, PanelResult } from './use_panel_query.ts';

const linesMax = 2_000;
const displays: { value: Panel['display']; label: string }[] = [
  { value: 'lines', label: 'Lines' },
  { value: 'stacked', label: 'Stacked' },
  { value: 'heatmap', label: 'Heatmap' },
];

const exemplarColumns: Column<Exemplar>[] = [
  { title: 'Exemplar', cell: ({ labels }) => <LabelChips labels={labels} /> },
  { title: 'Series', cell: ({ seriesLabels }) => <code>{seriesName(seriesLabels)}</code> },
  numberColumn(
    'Time',
    ({ timestamp }) => timestamp * 1000,
    (time) => <RelativeTime time={time} />,
  ),
  numberColumn('Value', ({ value }) => parseValue(value), formatValue),
];

export function GraphOptions({ panel, onChange }: PanelProps) {
  return (
    <>
      <SegmentedControl
        size="xs"
        aria-label="Graph type"
        data={displays}
        value={panel.display}
        onChange={(display) => onChange({ display })}
      />
      <Checkbox
        size="xs"
        label="From zero"
        checked={panel.startsAtZero}
        onChange={(event) => onChange({ startsAtZero: event.target.checked })}
      />
      <Checkbox
        size="xs"
        label="Exemplars"
        checked={panel.showExemplars}
        onChange={(event) => onChange({ showExemplars: event.target.checked })}
      />
    </>
  );
}

export function Graph({
  panel,
  onChange,
  series,
  result: { grid, exemplars, exprs, warnings },
}: PanelProps & { series: Series[]; result: PanelResult }) {
  const { display, startsAtZero } = panel;
  const metadata = useMetadata(exprs.flatMap(metricsOf));
  const unit = panel.unit || commonUnit(exprs, metadata);
  const metric = plainMetric(panel.expr);
  const advice = metric && suggestion(metric, panel.expr.trim(), describe(metadata, metric)?.type);
  const heatmap = useMemo(
    () => (display === 'heatmap' ? toHeatmap(series, grid) : undefined),
    [display, series, grid],
  );
  const lines = useMemo(
    () => (heatmap ? [] : toLines(series.slice(0, linesMax), grid)),
    [heatmap, series, grid],
  );
  const selected = panel.selected.filter((name) => lines.some((line) => line.name === name));
  // Compared as text, because every URL change makes a new array and would redraw every panel.
  const selection = selected.join('\n');
  const content = useMemo(() => {
    const names = new Set(selection.split('\n'));
    const visible = selection ? lines.filter(({ name }) => names.has(name)) : lines;
    return { grid, heatmap, exemplars, startsAtZero, unit, lines: visible, isStacked: display === 'stacked' };
  }, [grid, heatmap, exemplars, startsAtZero, unit, lines, selection, display]);
  return (
    <>
      {display === 'heatmap' && !heatmap && (
        <Notice tone="info" title="This result has no histogram buckets">
          A heatmap needs native histograms or series with an <code>le</code> label. Showing lines instead.
        </Notice>
      )}
      {display !== 'heatmap' && series.some(({ histograms }) => histograms) && (
        <Notice tone="info" title="Native histograms are drawn as their count">
          Choose Heatmap to see the distribution.
        </Notice>
      )}
      {!heatmap && series.length > linesMax && (
        <Notice
          tone="warn"
          title={`Showing the first ${formatCount(linesMax)} of ${formatCount(series.length)} series`}
        >
          Filter the series or aggregate the query to see the rest.
        </Notice>
      )}
      {advice && !heatmap && (
        <Notice
          tone="info"
          title={`${metric} only grows`}
          action={
            <Button
              size="xs"
              onClick={() => onChange({ expr: advice.expr, selected: [] })}
            >{`Show the ${advice.label.toLowerCase()}`}</Button>
          }
        />
      )}
      <Chart
        content={content}
        warnings={warnings}
        onZoom={(fromMs, endMs) => onChange({ endMs, rangeMs: endMs - fromMs })}
      />
      {heatmap ? (
        <Group justify="center" gap="xs" fz="xs" c="dimmed">
          0 <span className="heat-scale" /> {formatValue(heatmap.max)}
        </Group>
      ) : (
        <Legend
          lines={lines}
          unit={unit}
          selected={selected}
          onSelect={(names) => onChange({ selected: names })}
        />
      )}
      {panel.showExemplars && (
        <Card>
          <DataTable
            label="Exemplars"
            rows={exemplars}
            columns={exemplarColumns}
            maxHeight={220}
            empty={
              <Empty title="No exemplars in this range">
                Exemplars are stored with <code>--enable-feature=exemplar-storage</code>.
              </Empty>
            }
          />
        </Card>
      )}
    </>
  );
}

function Legend({
  lines,
  unit,
  selected,
  onSelect,
}: {
  lines: Line[];
  unit: string;
  selected: string[];
  onSelect: (names: string[]) => void;
}) {
  const toggle = (name: string, keepsOthers: boolean) => {
    const others = selected.filter((other) => other !== name);
    if (keepsOthers) onSelect(selected.includes(name) ? others : [...others, name]);
    else onSelect(selected.length === 1 && others.length === 0 ? [] : [name]);
  };
  const format = (value: number) => formatInUnit(value, unit);
  const columns: Column<Line>[] = [
    {
      title: 'Series',
      sortBy: ({ name }) => name,
      cell: ({ name, color }) => (
        <button
          type="button"
          className="plain legend-entry"
          aria-pressed={selected.length === 0 || selected.includes(name)}
          onClick={(event) => toggle(name, event.ctrlKey || event.metaKey || event.shiftKey)}
        >
          <span className="swatch" style={{ background: color }} />
          <span>
            <code>{name}</code>
          </span>
        </button>
      ),
    },
    numberColumn('Min', ({ min }) => min, format),
    numberColumn('Max', ({ max }) => max, format),
    numberColumn('Last', ({ last }) => last, format),
  ];
  return (
    <>
      <Card>
        <DataTable label="Legend" rows={lines} columns={columns} maxHeight={270} />
      </Card>
      <Text size="xs" c="dimmed" visibleFrom="sm">
        Drag across the graph to zoom or to select the time for "What changed?". The browser's Back button
        undoes that. Click a series to isolate it, Shift-click to add others.
      </Text>
    </>
  );
}
