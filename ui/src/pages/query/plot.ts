/** uPlot options, custom drawing and hit testing for the graph. */
import uPlot from 'uplot';
import type { Labels } from '../../api/types.ts';
import { formatValue } from '../../lib/format.ts';
import { formatTime } from '../../lib/time.ts';
import { axisLabels, type Exemplar, type Heatmap, type Line, stack, timestamps } from './chart_data.ts';
import type { TimeGrid } from './panel_state.ts';

/** A shaded time range, in seconds. */
export interface Band {
  start: number;
  end: number;
  color: string;
  /** For the tooltip. */
  text?: string;
}

export interface PlotContent {
  grid: TimeGrid;
  lines: Line[];
  heatmap?: Heatmap;
  exemplars: Exemplar[];
  isStacked: boolean;
  startsAtZero: boolean;
  unit?: string;
  bands?: Band[];
  /** The margins are fixed, so that a timeline below aligns with the graph. */
  hasTimeline?: boolean;
  /** The cursor has a horizontal line, and does not select a range. */
  isThresholdPicker?: boolean;
}

export interface PlotPoint {
  time: number;
  value: string;
  labels: Labels;
  color: string;
}

const binarySteps = Array.from({ length: 80 }, (_, i) => 2 ** (i - 10));
const heatColor = '#ea580c';
const exemplarColor = '#a855f7';
/** Beyond this many lines, they are one pixel wide, which canvases draw much faster. */
const thickLinesMax = 50;

export function plotData({ grid, lines, isStacked }: PlotContent): uPlot.AlignedData {
  const columns = lines.map(({ values }) => values);
  // uPlot needs a series to lay out the y axis, even under a heatmap.
  if (columns.length === 0) return [timestamps(grid), timestamps(grid).map(() => null)];
  return [timestamps(grid), ...(isStacked ? stack(columns) : columns)];
}

function lineOptions({ lines, isStacked }: PlotContent): uPlot.Series[] {
  if (lines.length === 0) return [{}];
  return lines.map(({ color, values, isDashed }) => ({
    stroke: color,
    dash: isDashed ? [6, 4] : undefined,
    width: lines.length > thickLinesMax ? 1 / devicePixelRatio : 1.5,
    pxAlign: false,
    fill: isStacked ? `color-mix(in srgb, ${color} 45%, transparent)` : undefined,
    points: { show: false, size: 4, fill: color, filter: () => isolatedSamples(values) },
  }));
}

/** A sample between two gaps has no line, so it needs a dot. */
function isolatedSamples(values: Line['values']): number[] | null {
  const isolated: number[] = [];
  for (let i = 0; i < values.length; i++) {
    if (values[i] !== null && (values[i - 1] ?? values[i + 1] ?? null) === null) isolated.push(i);
  }
  return isolated.length > 0 ? isolated : null;
}

function valueRange(
  { heatmap, exemplars, isStacked, startsAtZero }: PlotContent,
  min: number | null,
  max: number | null,
): uPlot.Range.MinMax {
  if (heatmap) return [0, heatmap.rows.length];
  const values = [min ?? 0, max ?? 1, ...exemplars.map(({ value }) => Number(value)).filter(Number.isFinite)];
  if (isStacked || startsAtZero) values.push(0);
  if (values.every((value) => value === 0)) return [0, 1];
  return uPlot.rangeNum(
    values.reduce((a, b) => Math.min(a, b)),
    values.reduce((a, b) => Math.max(a, b)),
    0.1,
    true,
  );
}

function timeLabel(seconds: number, increment: number, zone: string): string {
  const [date = '', time = ''] = formatTime(seconds * 1000, zone).split(' ');
  return time === '00:00:00' || increment >= 86_400 ? date : time.slice(0, increment < 60 ? 8 : 5);
}

export function plotOptions(
  content: PlotContent,
  zone: string,
  isDark: boolean,
): Omit<uPlot.Options, 'width' | 'height'> {
  const { grid, lines, heatmap, isStacked, hasTimeline, isThresholdPicker = false } = content;
  const axis: uPlot.Axis = {
    stroke: isDark ? '#a3a3ad' : '#66635e',
    font: '11px Inter, sans-serif',
    grid: { stroke: '#8882', width: 1 },
    ticks: { show: false },
  };
  const valueAxis: uPlot.Axis = heatmap
    ? {
        incrs: [1, 2, 5, 10, 20, 50, 100, 500, 5000],
        values: (_, rows) => rows.map((row) => formatValue(heatmap.bounds[row] ?? 0, 3)),
      }
    : {
        space: (_plot, _axis, _min, _max, height) => (height < 150 ? 28 : 44),
        values: (_, ticks) => axisLabels(ticks, content.unit),
        ...(content.unit?.startsWith('bytes') && { incrs: binarySteps }),
      };
  return {
    legend: { show: false },
    ...(hasTimeline && { padding: [12, 24, 0, 0] }),
    cursor: {
      y: isThresholdPicker,
      points: { show: false },
      drag: { x: !isThresholdPicker, setScale: false, dist: 5 },
    },
    tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), zone),
    scales: {
      x: { range: [grid.start, grid.end] },
      y: { range: (_, min, max) => valueRange(content, min, max) },
    },
    axes: [
      {
        ...axis,
        size: 28,
        space: (_plot, _axis, min, max, width) =>
          width < 400 && max - min > 0.6 * width && max - min < 86_400 ? 50 : 80,
        values: (_, ticks, _axis, _space, increment) => ticks.map((tick) => timeLabel(tick, increment, zone)),
      },
      {
        ...axis,
        ...valueAxis,
        size: (_, labels) =>
          hasTimeline ? 72 : 14 + 7 * Math.max(3, ...(labels ?? []).map((label) => label.length)),
      },
    ],
    series: [{}, ...lineOptions(content)],
    bands: isStacked ? lines.slice(1).map((_, i) => ({ series: [i + 2, i + 1] })) : [],
    plugins: [{ hooks: { draw: (plot) => drawOverlays(plot, content) } }],
  };
}

function drawOverlays(plot: uPlot, { heatmap, grid, exemplars, bands = [] }: PlotContent) {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.beginPath();
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
  ctx.clip();
  if (heatmap) drawHeatmap(plot, heatmap, grid);
  ctx.globalAlpha = 0.13;
  for (const { start, end, color } of bands) {
    const [left, right] = [plot.valToPos(start, 'x', true), plot.valToPos(end, 'x', true)];
    ctx.fillStyle = color;
    ctx.fillRect(left, bbox.top, Math.max(2 * devicePixelRatio, right - left), bbox.height);
  }
  ctx.globalAlpha = 1;
  ctx.fillStyle = exemplarColor;
  const r = 5 * devicePixelRatio;
  for (const exemplar of exemplars) {
    const [x, y] = exemplarPosition(plot, exemplar, heatmap, true);
    ctx.fill(new Path2D(`M${x} ${y - r}l${r} ${r}l${-r} ${r}l${-r} ${-r}z`));
  }
  ctx.restore();
}

function drawHeatmap(plot: uPlot, { rows, max }: Heatmap, { start, step }: TimeGrid) {
  const x = (i: number) => Math.round(plot.valToPos(start + (i - 0.5) * step, 'x', true));
  const y = (row: number) => Math.round(plot.valToPos(row, 'y', true));
  plot.ctx.fillStyle = heatColor;
  for (const [row, counts] of rows.entries()) {
    for (const [i, count] of counts.entries()) {
      if (count === 0) continue;
      plot.ctx.globalAlpha = 0.08 + (0.92 * count) / max;
      plot.ctx.fillRect(x(i), y(row + 1), x(i + 1) - x(i), y(row) - y(row + 1));
    }
  }
}

function exemplarPosition(
  plot: uPlot,
  { timestamp, value }: Exemplar,
  heatmap: Heatmap | undefined,
  onCanvas: boolean,
): [number, number] {
  const height = heatmap ? heatmap.bounds.findIndex((bound) => bound >= Number(value)) - 0.5 : Number(value);
  return [plot.valToPos(timestamp, 'x', onCanvas), plot.valToPos(height, 'y', onCanvas)];
}

/** The exemplar, heatmap cell or sample nearest to the cursor. */
export function pointAtCursor(
  plot: uPlot,
  { lines, heatmap, exemplars, isStacked }: PlotContent,
): PlotPoint | undefined {
  const { idx, left = -1, top = -1 } = plot.cursor;
  if (typeof idx !== 'number' || left < 0) return undefined;
  const exemplar = exemplars.find((candidate) => {
    const [x, y] = exemplarPosition(plot, candidate, heatmap, false);
    return Math.hypot(x - left, y - top) < 7;
  });
  if (exemplar) return { ...exemplar, time: exemplar.timestamp, color: exemplarColor };
  const time = plot.data[0][idx] ?? 0;
  const height = plot.posToVal(top, 'y');
  if (heatmap) {
    const row = Math.floor(height);
    const bucket = heatmap.bounds
      .slice(row, row + 2)
      .map((bound) => formatValue(bound))
      .join(' to ');
    return { time, value: formatValue(heatmap.rows[row]?.[idx] ?? 0), labels: { bucket }, color: heatColor };
  }
  const candidates = lines
    .map((line, i) => ({ line, above: (plot.data[i + 1]?.[idx] ?? 0) - height }))
    .filter(({ line }) => line.values[idx] !== null)
    .sort((a, b) => Math.abs(a.above) - Math.abs(b.above));
  // A stacked area belongs to the line above it.
  const line = (candidates.find(({ above }) => !isStacked || above >= 0) ?? candidates[0])?.line;
  return (
    line && {
      time,
      value: (line.query ? `${line.query}: ` : '') + line.values[idx],
      labels: line.labels,
      color: line.color,
    }
  );
}
