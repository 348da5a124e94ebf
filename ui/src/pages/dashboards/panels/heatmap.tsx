import { formattedValueToString, type GrafanaTheme2, getValueFormat } from '@grafana/data';
import * as schemes from 'd3-scale-chromatic';
import { useMemo } from 'react';
import { at, type Fields, numberOf, textOf } from '../../../../../src/server/dashboards/index.ts';
import { heatOf } from '../data/heat.ts';
import { align } from '../data/lines.ts';
import { faded } from '../theme.ts';
import { NoData, type PanelProps } from './common.tsx';
import { cellBox, rowChart } from './row_chart.ts';
import { TimePlot } from './time_plot.tsx';

const shades = 32;

/** From low to high. Sequential schemes start at the end that is closer to the background. */
function paletteOf(options: Fields, theme: GrafanaTheme2): string[] {
  const name = textOf(at(options, 'color.scheme'));
  const scheme = (schemes as Record<string, unknown>)[`interpolate${name}`] ?? schemes.interpolateOranges;
  const isDiverging = /^(Spectral|RdYl|RdBu|RdGy|BrBG|PiYG|PRGn|PuOr)/.test(name);
  const startsDark = /^(Viridis|Magma|Inferno|Plasma|Cividis|Turbo|Warm|Cool|Cubehelix)/.test(name);
  const isReversed = (isDiverging || theme.isDark !== startsDark) !== (at(options, 'color.reverse') === true);
  const fill = theme.visualization.getColorByName(textOf(at(options, 'color.fill')) || 'dark-orange');
  return Array.from({ length: shades }, (_, index) => {
    const share = 0.12 + (0.88 * index) / (shades - 1);
    if (at(options, 'color.mode') === 'opacity') return faded(fill, 100 * share);
    return (scheme as (share: number) => string)(isReversed ? 1.12 - share : share);
  });
}

function formatter(settings: unknown) {
  const format = getValueFormat(textOf(at(settings, 'unit')) || 'short');
  return (value: number) =>
    value === Infinity ? '+Inf' : formattedValueToString(format(value, numberOf(at(settings, 'decimals'))));
}

export function Heatmap(props: PanelProps) {
  const { panel, frames, stepMs, theme } = props;
  const { chart, palette, legend } = useMemo(() => {
    const { options } = panel;
    const { times, widthMs, rows } = heatOf(align(frames, stepMs), stepMs, options);
    const [boundText, countText] = [formatter(options['yAxis']), formatter(options['cellValues'])];
    const labels = rows.map(({ name, bound }) => (Number.isNaN(bound) ? name : boundText(bound)));
    const isBuckets = !rows.some(({ bound }) => Number.isNaN(bound));
    const max =
      numberOf(at(options, 'color.max')) ?? rows.reduce((most, { counts }) => Math.max(most, ...counts), 0);
    const palette = paletteOf(options, theme);
    const colorOf = (count: number) =>
      palette[Math.max(0, Math.min(shades - 1, Math.floor((shades * count) / max)))];
    const chart = rowChart(
      times,
      { labels, offset: isBuckets ? 1 : 0.5 },
      (plot) => {
        for (const [row, { counts }] of rows.entries()) {
          for (const [column, count] of counts.entries()) {
            if (count === 0) continue;
            const time = times[column] ?? 0;
            const { x, y, width, height } = cellBox(plot, [time - widthMs, time], [row, row + 1]);
            plot.ctx.fillStyle = colorOf(count) ?? '';
            plot.ctx.fillRect(x, y, width - Number(width > 5), height - Number(height > 5));
          }
        }
      },
      (row, column) => {
        const count = rows[row]?.counts[column];
        const name = isBuckets
          ? `${row > 0 ? labels[row - 1] : 'Up'} to ${labels[row]}`
          : (labels[row] ?? '');
        return count === undefined ? [] : [{ name, text: countText(count), color: colorOf(count) }];
      },
    );
    return { chart: rows.length > 0 ? chart : undefined, palette, legend: [countText(0), countText(max)] };
  }, [frames, stepMs, panel, theme]);
  if (chart === undefined) return <NoData />;
  return (
    <div className="with-legend">
      <TimePlot {...props} chart={chart} />
      {at(panel.options, 'legend.show') !== false && (
        <div className="legend heat-legend muted">
          {legend[0]}
          <span style={{ backgroundImage: `linear-gradient(to right, ${palette.join()})` }} />
          {legend[1]}
        </div>
      )}
    </div>
  );
}
