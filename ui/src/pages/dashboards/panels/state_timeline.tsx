import { type Field, formattedValueToString, getActiveThreshold } from '@grafana/data';
import { useMemo } from 'react';
import type uPlot from 'uplot';
import { displayOf, formatted, nameOf } from '../data/field_config.ts';
import { align, type Line } from '../data/lines.ts';
import { faded } from '../theme.ts';
import { type PanelProps, Placeholder } from './common.tsx';
import { WithLegend } from './legend.tsx';
import { cellBox, rowChart } from './row_chart.ts';
import { TimePlot } from './time_plot.tsx';

interface State {
  fromMs: number;
  toMs: number;
  text: string;
  color: string;
}

const legendStatesMax = 20;

/** Unmapped values that are colored by thresholds count as one state for each threshold. */
function stateText(field: Field, value: number): string {
  const { mappings = [], color, thresholds } = field.config;
  const steps = thresholds?.steps ?? [];
  if (
    mappings.length > 0 ||
    color?.mode !== 'thresholds' ||
    steps.length < 2 ||
    thresholds?.mode !== 'absolute'
  )
    return formatted(field, value);
  const step = getActiveThreshold(value, steps);
  return step === steps[0] ? `< ${formatted(field, steps[1]?.value)}` : `≥ ${formatted(field, step.value)}`;
}

function statesOf({ field, values }: Line, times: number[], stepMs: number, merges: boolean): State[] {
  const states: State[] = [];
  for (const [index, value] of values.entries()) {
    if (typeof value !== 'number') continue;
    const [fromMs, text, last] = [times[index] ?? 0, stateText(field, value), states.at(-1)];
    if (merges && last?.text === text && last.toMs >= fromMs) last.toMs = fromMs + stepMs;
    else states.push({ fromMs, toMs: fromMs + stepMs, text, color: displayOf(field, value).color ?? 'gray' });
  }
  return states;
}

function drawStates(plot: uPlot, rows: State[][], hasText: boolean, textColor: string) {
  const { ctx, bbox } = plot;
  Object.assign(ctx, {
    font: `${11 * devicePixelRatio}px Inter, sans-serif`,
    textAlign: 'left',
    textBaseline: 'middle',
  });
  for (const [row, states] of rows.entries()) {
    for (const { fromMs, toMs, text, color } of states) {
      const { x, y, width, height } = cellBox(plot, [fromMs, toMs], [row + 0.08, row + 0.92]);
      ctx.fillStyle = faded(color, 70);
      ctx.fillRect(x, y, width - Number(width > 4), height);
      const left = Math.max(x, bbox.left) + 6;
      ctx.fillStyle = textColor;
      if (hasText && height > 13 * devicePixelRatio && left + ctx.measureText(text).width < x + width)
        ctx.fillText(text, left, y + height / 2);
    }
  }
}

export function StateTimeline(props: PanelProps) {
  const { panel, frames, stepMs, theme, width } = props;
  const { chart, entries } = useMemo(() => {
    const { times, lines } = align(frames, stepMs);
    lines.reverse();
    const merges = panel.type === 'state-timeline' && panel.options['mergeValues'] !== false;
    const rows = lines.map((line) => statesOf(line, times, stepMs, merges));
    const chart = rowChart(
      times,
      { labels: lines.map(({ field }) => nameOf(field)), offset: 0.5 },
      (plot) =>
        drawStates(plot, rows, panel.options['showValue'] !== 'never', theme.isDark ? '#fff' : '#1c1b1a'),
      (row, column) => {
        const [field, value] = [lines[row]?.field, lines[row]?.values[column]];
        if (field === undefined || typeof value !== 'number') return [];
        const display = displayOf(field, value);
        return [{ name: nameOf(field), text: formattedValueToString(display), color: display.color }];
      },
    );
    const colors = new Map(rows.flat().map(({ text, color }) => [text, color]));
    return {
      chart: lines.length > 0 ? chart : undefined,
      entries: [...colors].map(([name, color]) => ({ name, color, cells: [] })),
    };
  }, [frames, stepMs, panel, theme]);
  if (chart === undefined) return <Placeholder>The result has no time series</Placeholder>;
  return (
    <WithLegend
      options={panel.options}
      width={width}
      columns={[]}
      entries={entries.length > legendStatesMax ? [] : entries}
    >
      <TimePlot {...props} chart={chart} />
    </WithLegend>
  );
}
