/** The series, axes, thresholds and tooltip of a time series panel, from its field settings. */
import { type Field, type GrafanaTheme2, getFieldSeriesColor, guessDecimals } from '@grafana/data';
import uPlot from 'uplot';
import { at, type Fields, numberOf, textOf } from '../../../../../src/server/dashboards/index.ts';
import { customOf, formatted, nameOf } from '../data/field_config.ts';
import { type Aligned, type Column, type Line, stack, stackingOf } from '../data/lines.ts';
import { faded } from '../theme.ts';
import type { Chart, TooltipRow } from './time_plot.tsx';

export const isHiddenFrom = (field: Field, part: string) => at(customOf(field), `hideFrom.${part}`) === true;
export const lineColor = (field: Field, theme: GrafanaTheme2) => getFieldSeriesColor(field, theme).color;

const placementOf = (field: Field) => textOf(customOf(field)['axisPlacement']).replace('auto', '');
const scaleOf = (field: Field) => `y ${field.config.unit ?? ''} ${placementOf(field) === 'right'}`;

/** A sample between two gaps has no line, so it needs a dot. */
function isolated(values: Column): number[] | null {
  const found = [...values.keys()].filter(
    (i) =>
      typeof values[i] === 'number' &&
      (i === 0 || values[i - 1] === null) &&
      (i === values.length - 1 || values[i + 1] === null),
  );
  return found.length > 0 ? found : null;
}

function pathsOf(custom: Fields): uPlot.Series.PathBuilder | undefined {
  const { bars, spline, stepped } = uPlot.paths;
  const { drawStyle, lineInterpolation } = custom;
  if (drawStyle === 'bars') return bars?.({ size: [0.7, 60] });
  if (drawStyle === 'points') return () => null;
  if (lineInterpolation === 'smooth') return spline?.();
  if (lineInterpolation === 'stepBefore') return stepped?.({ align: -1 });
  return lineInterpolation === 'stepAfter' ? stepped?.({ align: 1 }) : undefined;
}

function fillOf(custom: Fields, color: string): uPlot.Series.Fill | undefined {
  const opacity = numberOf(custom['fillOpacity']) ?? 0;
  if (opacity === 0) return undefined;
  if (custom['gradientMode'] !== 'opacity') return faded(color, opacity);
  return ({ ctx, bbox }) => {
    const gradient = ctx.createLinearGradient(0, bbox.top || 0, 0, bbox.top + bbox.height || 1);
    gradient.addColorStop(0, faded(color, opacity));
    gradient.addColorStop(1, faded(color, opacity / 8));
    return gradient;
  };
}

function seriesOf({ field, values }: Line, theme: GrafanaTheme2): uPlot.Series {
  const custom = customOf(field);
  const color = lineColor(field, theme);
  const hasPoints = custom['showPoints'] === 'always' || custom['drawStyle'] === 'points';
  const style = textOf(at(custom, 'lineStyle.fill'));
  const paths = pathsOf(custom);
  const width = Math.min(10, numberOf(custom['lineWidth']) ?? 1);
  const opacity = numberOf(custom['fillOpacity']) ?? 0;
  // Without a line, such a series could hardly be seen.
  const isFaint = width === 0 && opacity > 0 && opacity < 20 && !custom['fillBelowTo'];
  return {
    scale: scaleOf(field),
    stroke: color,
    width: width === 1 || isFaint ? 1.25 : width,
    pxAlign: false,
    fill: custom['fillBelowTo'] ? undefined : fillOf(custom, color),
    dash: style === 'dash' ? [8, 6] : style === 'dot' ? [2, 4] : undefined,
    spanGaps: Boolean(custom['spanNulls']),
    ...(paths && { paths }),
    points: {
      show: hasPoints,
      size: Math.min(20, numberOf(custom['pointSize']) ?? 4),
      fill: color,
      filter: () => (hasPoints || custom['drawStyle'] === 'bars' ? null : isolated(values)),
    },
  };
}

function scaleOptions(field: Field): uPlot.Scale {
  const custom = customOf(field);
  const { min, max } = field.config;
  if (stackingOf(field) === 'percent') return { range: [0, 1] };
  if (at(custom, 'scaleDistribution.type') === 'log' && !field.values.some((value) => value < 0)) {
    const log = at(custom, 'scaleDistribution.log') === 2 ? 2 : 10;
    return {
      distr: 3,
      log,
      range: (_, low, high) =>
        low > 0 && Number.isFinite(low) ? uPlot.rangeLog(low, high, log, true) : [1, log],
    };
  }
  const startsAtZero = stackingOf(field) === 'normal' || custom['drawStyle'] === 'bars';
  const range: uPlot.Range.Function = (_, dataMin, dataMax) => {
    const soft = [custom['axisSoftMin'], custom['axisSoftMax'], startsAtZero ? 0 : undefined, min, max];
    const all = [dataMin ?? 0, dataMax ?? 0, ...soft.flatMap((value) => numberOf(value) ?? [])];
    if (custom['axisCenteredZero']) all.push(...all.map((value) => -value));
    const [low, high] = all.every((value) => value === 0)
      ? [0, 1]
      : uPlot.rangeNum(Math.min(...all), Math.max(...all), 0.1, true);
    const bottom = min ?? low ?? 0;
    return [bottom, Math.max(max ?? high ?? 1, bottom + Number.EPSILON * 1e3 * (Math.abs(bottom) || 1))];
  };
  return { range };
}

export const isBinaryUnit = (unit = '') =>
  /^(bytes|bits|[kmgtp]bytes|bin[Bb]ps|[KMGTP]i[Bb]s|Kibits|Mibits)$/.test(unit);

const binaryIncrements = Array.from({ length: 64 }, (_, power) => 2 ** (power - 4));
const timeIncrements = [
  ...[1e-9, 1e-8, 1e-7, 1e-6, 1e-5, 1e-4, 1e-3, 0.01, 0.1].flatMap((power) =>
    [1, 2, 5].map((n) => Number((n * power).toPrecision(1))),
  ),
  ...[1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21_600, 43_200],
  ...[1, 2, 7, 14, 28, 70, 182, 365, 730, 3650, 36_500].map((days) => days * 86_400),
];

function axisOf(field: Field, isRight: boolean, isFirst: boolean): uPlot.Axis {
  const { unit = '' } = field.config;
  const isLog = scaleOptions(field).distr === 3;
  const label = (tick: number | null, increment: number) => {
    if (tick === null) return null;
    if (stackingOf(field) === 'percent') return `${Math.round(100 * tick)}%`;
    return formatted(field, tick, Math.min(6, Math.max(2, guessDecimals(isLog ? tick : increment))));
  };
  const incrs = isBinaryUnit(unit) ? binaryIncrements : unit === 's' ? timeIncrements : undefined;
  return {
    scale: scaleOf(field),
    show: placementOf(field) !== 'hidden',
    side: isRight ? 1 : 3,
    ...(textOf(customOf(field)['axisLabel']) && { label: textOf(customOf(field)['axisLabel']) }),
    ...(incrs && !isLog && { incrs }),
    ...((!isFirst || isLog) && { grid: { show: false } }),
    values: (_, ticks, _axis, _space, increment) => ticks.map((tick) => label(tick, increment)),
  };
}

function drawThresholds(plot: uPlot, field: Field, theme: GrafanaTheme2) {
  const style = textOf(at(customOf(field), 'thresholdsStyle.mode'));
  const { mode, steps = [] } = field.config.thresholds ?? {};
  const { ctx, bbox } = plot;
  const { min = 0, max = 0 } = plot.scales[scaleOf(field)] ?? {};
  const y = (value: number) => {
    const absolute = mode === 'percentage' ? min + ((max - min) * value) / 100 : value;
    return absolute < min
      ? bbox.top + bbox.height + 2
      : absolute > max
        ? bbox.top - 2
        : plot.valToPos(absolute, scaleOf(field), true);
  };
  for (const [index, step] of steps.entries()) {
    const color = theme.visualization.getColorByName(step.color);
    const [bottom, top] = [y(step.value), y(steps[index + 1]?.value ?? Infinity)];
    ctx.fillStyle = faded(color, 10);
    if (style.includes('area')) ctx.fillRect(bbox.left, top, bbox.width, bottom - top);
    if (index === 0 || !/line|dashed/.test(style)) continue;
    ctx.strokeStyle =
      step.color === 'transparent'
        ? theme.visualization.getColorByName(steps[index - 1]?.color ?? '')
        : color;
    ctx.lineWidth = devicePixelRatio;
    ctx.setLineDash(style.includes('dashed') ? [8, 6] : []);
    ctx.stroke(new Path2D(`M${bbox.left} ${bottom}h${bbox.width}`));
  }
}

function tooltipOf(lines: Line[], options: Fields, theme: GrafanaTheme2): Chart['tooltip'] {
  const { mode, sort } = (options['tooltip'] ?? {}) as Fields;
  return (plot, index, top) => {
    const rows = lines.flatMap(
      ({ field, values }, line): (TooltipRow & { value: number; distance: number })[] => {
        const value =
          values[index] ??
          (values[index] === undefined ? values.findLast((one, i) => i < index && one !== undefined) : null);
        if (typeof value !== 'number' || isHiddenFrom(field, 'tooltip')) return [];
        const distance = Math.abs(plot.valToPos(plot.data[line + 1]?.[index] ?? value, scaleOf(field)) - top);
        return [
          {
            name: nameOf(field),
            text: formatted(field, value),
            color: lineColor(field, theme),
            value,
            distance,
          },
        ];
      },
    );
    const [nearest] = rows.toSorted((a, b) => a.distance - b.distance);
    if (nearest === undefined || mode === 'none') return [];
    if (mode === 'single') return [nearest];
    nearest.isNearest = rows.length > 1;
    return sort === 'asc' || sort === 'desc'
      ? rows.sort((a, b) => (a.value - b.value) * (sort === 'asc' ? 1 : -1))
      : rows;
  };
}

export function lineChart({ times, lines }: Aligned, options: Fields, theme: GrafanaTheme2): Chart {
  const { columns, below } = stack(lines);
  const firsts = [...Map.groupBy(lines, ({ field }) => scaleOf(field)).values()].map(
    ([line]) => (line as Line).field,
  );
  const bands = lines.flatMap(({ field }, index): uPlot.Band[] => {
    const custom = customOf(field);
    const named = custom['fillBelowTo']
      ? lines.findIndex((other) => nameOf(other.field) === custom['fillBelowTo'])
      : -1;
    if (named >= 0)
      return [
        {
          series: [index + 1, named + 1],
          fill: faded(lineColor(field, theme), numberOf(custom['fillOpacity']) || 35),
        },
      ];
    const lower = below[index];
    const dir = columns[index]?.some((value) => value && value < 0) ? 1 : -1;
    return lower === undefined ? [] : [{ series: [index + 1, lower + 1], dir }];
  });
  const visible = firsts.filter((field) => placementOf(field) !== 'hidden');
  return {
    data: [times, ...columns],
    series: lines.map((line) => seriesOf(line, theme)),
    scales: Object.fromEntries(firsts.map((field) => [scaleOf(field), scaleOptions(field)])),
    axes: firsts.map((field) => {
      const isFirst = field === visible[0];
      return axisOf(
        field,
        placementOf(field) === 'right' || (!isFirst && placementOf(field) === ''),
        isFirst,
      );
    }),
    bands,
    draw(plot) {
      for (const field of firsts) drawThresholds(plot, field, theme);
    },
    tooltip: tooltipOf(lines, options, theme),
  };
}
