/** A uPlot chart over the dashboard's time range, with the shared crosshair, drag to zoom, annotations and a tooltip. */
import 'uplot/dist/uPlot.min.css';
import { useElementSize } from '@mantine/hooks';
import { use, useLayoutEffect, useRef, useState } from 'react';
import { createPortal } from 'react-dom';
import uPlot from 'uplot';
import { formatTime } from '../../../lib/time.ts';
import { type Annotation, AnnotationContext } from '../annotations.tsx';
import { faded } from '../theme.ts';
import { setRange } from '../use_view.ts';
import { type PanelProps, Swatch } from './common.tsx';

export interface TooltipRow {
  name: string;
  text: string;
  color?: string;
  isNearest?: boolean;
}

export interface Chart {
  /** Times in milliseconds, then one column for each series. */
  data: uPlot.AlignedData;
  series: uPlot.Series[];
  scales: uPlot.Scales;
  axes: uPlot.Axis[];
  bands?: uPlot.Band[];
  /** Draws within the plot area, below the series. */
  draw?: (plot: uPlot) => void;
  tooltip: (plot: uPlot, index: number, top: number) => TooltipRow[];
}

interface Hover {
  x: number;
  y: number;
  timeMs: number;
  rows: TooltipRow[];
}

const tooltipRowsMax = 20;
const font = '11px Inter, sans-serif';

function axisSize(plot: uPlot, labels: (string | null)[] | null): number {
  plot.ctx.save();
  plot.ctx.font = font;
  const widest = (labels ?? []).reduce(
    (max, label) => Math.max(max, plot.ctx.measureText(label ?? '').width),
    16,
  );
  plot.ctx.restore();
  return Math.ceil(widest) + 10;
}

function timeLabel(timeMs: number, incrementMs: number, zone: string): string {
  const [date = '', time = ''] = formatTime(timeMs, zone).split(' ');
  if (incrementMs >= 28 * 864e5) return date.slice(0, 7);
  return time === '00:00:00' || incrementMs >= 864e5
    ? date.slice(5)
    : time.slice(0, incrementMs < 60_000 ? 8 : 5);
}

function drawBackground(plot: uPlot, chart: Chart, annotations: Annotation[]) {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.beginPath();
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
  ctx.clip();
  chart.draw?.(plot);
  for (const { startMs, endMs, color } of annotations) {
    const [left, right] = [plot.valToPos(startMs, 'x', true), plot.valToPos(endMs, 'x', true)];
    ctx.fillStyle = faded(color, 10);
    ctx.fillRect(left, bbox.top, right - left, bbox.height);
    ctx.fillStyle = color;
    ctx.fillRect(left, bbox.top, devicePixelRatio, bbox.height);
  }
  ctx.restore();
}

function hoverOf(plot: uPlot, chart: Chart, annotations: Annotation[]): Hover | undefined {
  const { idx, left = -1, top = -1 } = plot.cursor;
  // The crosshair also moves in the other charts.
  if (typeof idx !== 'number' || left < 0 || !plot.root.closest('.time-plot:hover')) return undefined;
  const events = annotations
    .filter(
      ({ startMs, endMs }) => left > plot.valToPos(startMs, 'x') - 4 && left < plot.valToPos(endMs, 'x') + 4,
    )
    .map(({ text, color }) => ({ name: text, text: '', color }));
  const box = plot.over.getBoundingClientRect();
  const rows = [...events, ...chart.tooltip(plot, idx, top)];
  return rows.length > 0
    ? { x: box.left + left, y: box.top + top, timeMs: plot.data[0][idx] ?? 0, rows }
    : undefined;
}

type Context = Pick<PanelProps, 'period' | 'zone' | 'theme'>;

function plotOptions(
  chart: Chart,
  { period, zone, theme }: Context,
  given: Annotation[],
  onHover: (hover?: Hover) => void,
) {
  const annotations = given.map((one) => ({ ...one, color: theme.visualization.getColorByName(one.color) }));
  const axis: uPlot.Axis = {
    stroke: theme.isDark ? '#a3a3ad' : '#66635e',
    font,
    labelFont: font,
    labelSize: 16,
    gap: 5,
    grid: { stroke: '#8882', width: 1 },
    ticks: { show: false },
  };
  const zoom = (plot: uPlot) => {
    const { left, width } = plot.select;
    const [from = 0, to = 0] = [left, left + width].map((position) =>
      Math.round(plot.posToVal(position, 'x')),
    );
    plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
    if (width > 0) setRange(from, Math.max(to, from + 1000));
  };
  return {
    ms: 1,
    padding: [8, chart.axes.some(({ side }) => side === 1) ? 0 : 18, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      points: { show: false },
      drag: { setScale: false, dist: 5 },
      sync: { key: 'dashboard', filters: { pub: (type) => type === 'mousemove' || type === 'mouseleave' } },
    },
    tzDate: (timeMs) => uPlot.tzDate(new Date(timeMs), zone),
    scales: { ...chart.scales, x: { range: [period.startMs, period.endMs] } },
    axes: [
      {
        ...axis,
        size: 22,
        // Ticks less than a minute apart have seconds in their labels.
        space: (_plot, _axis, min, max, width) => ((48 * (max - min)) / width <= 30_000 ? 72 : 48),
        values: (_, ticks, _axis, _space, step) => ticks.map((tick) => timeLabel(tick, step, zone)),
      },
      ...chart.axes.map((one) => ({ ...axis, size: axisSize, space: 28, ...one })),
    ],
    series: [{}, ...chart.series],
    bands: chart.bands ?? [],
    hooks: {
      drawAxes: [(plot) => drawBackground(plot, chart, annotations)],
      setCursor: [(plot) => onHover(hoverOf(plot, chart, annotations))],
      setSelect: [zoom],
    },
  } satisfies Omit<uPlot.Options, 'width' | 'height'>;
}

export function TimePlot({ chart, period, zone, theme }: Context & { chart: Chart }) {
  const { ref, width, height } = useElementSize<HTMLDivElement>();
  const target = useRef<HTMLDivElement>(null);
  const annotations = use(AnnotationContext);
  const [hover, setHover] = useState<Hover>();
  const cursor = useRef({ left: -10, top: -10 });
  useLayoutEffect(() => {
    if (!target.current || width === 0 || height < 30) return undefined;
    const options = plotOptions(chart, { period, zone, theme }, annotations, setHover);
    const plot = new uPlot({ ...options, width, height }, chart.data, target.current);
    // The crosshair and the tooltip stay through a refresh.
    plot.hooks.ready = [() => plot.setCursor(cursor.current)];
    return () => {
      cursor.current = { left: plot.cursor.left ?? -10, top: plot.cursor.top ?? -10 };
      plot.destroy();
    };
  }, [chart, period, zone, theme, annotations, width, height]);
  return (
    <div ref={ref} className="time-plot" onPointerLeave={() => setHover(undefined)}>
      <div ref={target} />
      {hover && createPortal(<PlotTooltip hover={hover} zone={zone} />, document.body)}
    </div>
  );
}

function PlotTooltip({ hover: { x, y, timeMs, rows }, zone }: { hover: Hover; zone: string }) {
  const shown = rows.filter(({ isNearest }, index) => index < tooltipRowsMax || isNearest);
  const position = {
    ...(x < innerWidth / 2 ? { left: x + 14 } : { right: innerWidth - x + 14 }),
    top: Math.max(8, Math.min(y + 14, innerHeight - 19 * shown.length - 70)),
  };
  return (
    <div className="plot-tooltip card" role="tooltip" style={position}>
      <div className="muted">{formatTime(timeMs, zone)}</div>
      {shown.map(({ name, text, color, isNearest }, index) => (
        <div key={index} data-nearest={isNearest}>
          <Swatch color={color} />
          <span>{name}</span>
          <b>{text}</b>
        </div>
      ))}
      {rows.length > shown.length && <div className="muted">and {rows.length - shown.length} more</div>}
    </div>
  );
}
