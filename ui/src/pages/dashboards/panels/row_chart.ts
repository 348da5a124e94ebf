/** The frame of charts that draw rows of cells over time: heatmaps and state timelines. */
import type uPlot from 'uplot';
import type { Chart, TooltipRow } from './time_plot.tsx';

const labelLengthMax = 28;
const labelHeight = 15;

/** `labels` are from the bottom row up; `offset` places each in its row, from 0 (bottom) to 1 (top). */
export function rowChart(
  times: number[],
  { labels, offset }: { labels: string[]; offset: number },
  draw: (plot: uPlot) => void,
  tooltip: (row: number, column: number) => TooltipRow[],
): Chart {
  const short = (label = '') =>
    label.length > labelLengthMax ? `${label.slice(0, labelLengthMax - 1)}…` : label;
  const splits = ({ bbox }: uPlot) => {
    const every = Math.ceil((labels.length * labelHeight * devicePixelRatio) / Math.max(1, bbox.height));
    return [...labels.keys()].filter((row) => row % every === 0).map((row) => row + offset);
  };
  return {
    // uPlot needs a series to lay out the y axis.
    data: [times, times.map(() => null)],
    series: [{}],
    scales: { y: { range: [0, labels.length] } },
    axes: [
      {
        splits,
        grid: { show: false },
        values: (_, ticks) => ticks.map((tick) => short(labels[Math.round(tick - offset)])),
      },
    ],
    draw,
    tooltip: (plot, column, top) => tooltip(Math.floor(plot.posToVal(top, 'y')), column),
  };
}

/** The canvas rectangle of a time span between two heights. */
export function cellBox(plot: uPlot, [fromMs, toMs]: [number, number], [bottom, top]: [number, number]) {
  const position = (value: number, scale: string) => Math.round(plot.valToPos(value, scale, true));
  const [x, y] = [position(fromMs, 'x'), position(top, 'y')];
  return {
    x,
    y,
    width: Math.max(1, position(toMs, 'x') - x),
    height: Math.max(1, position(bottom, 'y') - y),
  };
}
