/** Bars by category: the bar chart and histogram panels. */
import { buildHistogram, type DataFrame, type Field, FieldType } from '@grafana/data';
import { useElementSize } from '@mantine/hooks';
import { useMemo } from 'react';
import { numberOf, textOf } from '../../../../../src/server/dashboards/index.ts';
import { formatValue } from '../../../lib/format.ts';
import { displayOf, formatted, nameOf } from '../data/field_config.ts';
import { NoData, type PanelProps, Placeholder } from './common.tsx';
import { useIsolation, WithLegend } from './legend.tsx';
import { isBinaryUnit, lineColor } from './line_chart.ts';
import { TimeSeries } from './time_series.tsx';

interface BarSeries {
  name: string;
  values: number[];
  color: (value?: number) => string | undefined;
  text: (value: number) => string;
}

interface Bars {
  categories: string[];
  series: BarSeries[];
  isStacked: boolean;
  isHorizontal: boolean;
  isBinary?: boolean;
}

const categoriesMax = 500;
const charWidth = 6.2;

/** The start and end of each bar, by series and category. */
function extents({ series, isStacked }: Bars): [number, number][][] {
  const sums: Record<string, number> = {};
  return series.map(({ values }) =>
    values.slice(0, categoriesMax).map((given, category) => {
      const value = Number.isFinite(given) ? given : 0;
      const key = `${category} ${value < 0}`;
      const start = isStacked ? (sums[key] ?? 0) : 0;
      sums[key] = start + value;
      return [start, start + value];
    }),
  );
}

function ticksOf(ends: number[], count: number, isBinary = false): number[] {
  const [low, high] = [ends.reduce((a, b) => Math.min(a, b), 0), ends.reduce((a, b) => Math.max(a, b), 0)];
  const exact = (high - low || 1) / Math.max(1, count);
  const power = 10 ** Math.floor(Math.log10(exact));
  const step = isBinary
    ? 2 ** Math.ceil(Math.log2(exact))
    : power * ([1, 2, 5].find((factor) => factor * power >= exact) ?? 10);
  const first = Math.floor(low / step);
  return Array.from(
    { length: Math.max(2, Math.ceil(high / step) - first + 1) },
    (_, i) => (first + i) * step,
  );
}

function BarPlot({ bars, width, height }: { bars: Bars; width: number; height: number }) {
  const { series, isStacked, isHorizontal } = bars;
  const categories = bars.categories
    .slice(0, categoriesMax)
    .map((name) => (name.length > 24 ? `${name.slice(0, 23)}…` : name));
  const all = extents(bars);
  const ticks = ticksOf(all.flat(2), isHorizontal ? width / 120 : height / 45, bars.isBinary);
  const tickText = (tick: number) => series[0]?.text(tick) ?? '';
  const widest = (texts: string[]) => 10 + charWidth * Math.max(0, ...texts.map(({ length }) => length));
  const [left, bottom] = [widest(isHorizontal ? categories : ticks.map(tickText)), height - 20];
  const [low = 0, high = 1] = [ticks[0], ticks.at(-1)];
  const along = (value: number) => {
    const share = (value - low) / (high - low);
    return isHorizontal ? left + share * (width - left - 24) : bottom - share * (bottom - 8);
  };
  const band = Math.max(0, isHorizontal ? bottom : width - left - 8) / categories.length;
  const across = (category: number) => (isHorizontal ? 0 : left) + category * band;
  const thickness = (0.8 * band) / (isStacked ? 1 : series.length);
  const every = Math.ceil((isHorizontal ? 14 : widest(categories)) / band);
  const label = (key: string, isLeft: boolean, position: number, text: string) => (
    <text
      key={key}
      x={isLeft ? left - 5 : position}
      y={isLeft ? position + 4 : height - 5}
      textAnchor={isLeft ? 'end' : 'middle'}
    >
      {text}
    </text>
  );
  return (
    <svg className="bar-plot" width={width} height={height} role="img" aria-label="Bar chart">
      {ticks.map((tick) => (
        <path
          key={tick}
          d={isHorizontal ? `M${along(tick)} 0V${bottom}` : `M${left} ${along(tick)}H${width - 8}`}
        />
      ))}
      {ticks.map((tick) => label(`t${tick}`, !isHorizontal, along(tick), tickText(tick)))}
      {categories.map(
        (name, index) => index % every === 0 && label(`c${index}`, isHorizontal, across(index + 0.5), name),
      )}
      {series.map(({ name, values, color, text }, index) =>
        all[index]?.map(([start, end], category) => {
          const offset = across(category + 0.1) + (isStacked ? 0 : index * thickness);
          const [from, length] = [Math.min(along(start), along(end)), Math.abs(along(end) - along(start))];
          const box = isHorizontal
            ? { x: from, y: offset, width: length, height: thickness }
            : { x: offset, y: from, width: thickness, height: length };
          return (
            start !== end && (
              <rect key={`${index} ${category}`} {...box} fill={color(values[category])}>
                <title>{`${bars.categories[category]}\n${name}: ${text(values[category] ?? 0)}`}</title>
              </rect>
            )
          );
        }),
      )}
    </svg>
  );
}

function BarsWithLegend({ bars, panel, width }: PanelProps & { bars: Bars }) {
  const size = useElementSize<HTMLDivElement>();
  const isolation = useIsolation(bars.series.map(({ name }) => name));
  const series = bars.series.filter(({ name }) => isolation.selected?.includes(name) ?? true);
  const entries = bars.series.map(({ name, color }) => ({ name, color: color(), cells: [] }));
  return (
    <WithLegend {...isolation} options={panel.options} width={width} columns={[]} entries={entries}>
      <div ref={size.ref} className="time-plot">
        <div>
          {size.height > 30 && <BarPlot bars={{ ...bars, series }} width={size.width} height={size.height} />}
        </div>
      </div>
      {bars.categories.length > categoriesMax && (
        <small className="panel-limit toned" data-tone="warn">
          Showing the first {categoriesMax} bars
        </small>
      )}
    </WithLegend>
  );
}

const numericFields = (frames: DataFrame[]) =>
  frames.flatMap(({ fields }) => fields).filter(({ type }) => type === FieldType.number);

export function BarChart(props: PanelProps) {
  const { panel, frames, theme } = props;
  const { xField, stacking = 'none', orientation } = panel.options;
  const fields = frames[0]?.fields ?? [];
  const category =
    fields.find((field) => [field.name, nameOf(field)].includes(textOf(xField))) ??
    fields.find(({ type }) => type === FieldType.string);
  const asBars = (field: Field) => ({
    ...field,
    config: {
      ...field.config,
      custom: { ...field.config.custom, drawStyle: 'bars', fillOpacity: 80, stacking: { mode: stacking } },
    },
  });
  if (category === undefined || category.type === FieldType.time)
    return (
      <TimeSeries
        {...props}
        frames={frames.map((frame) => ({ ...frame, fields: frame.fields.map(asBars) }))}
      />
    );
  const shown = numericFields(frames.slice(0, 1)).filter((field) => field !== category);
  const total = (row: number) => shown.reduce((sum, { values }) => sum + Math.abs(values[row] || 0), 0);
  const series = shown.map(
    (field): BarSeries => ({
      name: nameOf(field),
      values: stacking === 'percent' ? field.values.map((value, row) => value / total(row)) : field.values,
      color: (value) =>
        value === undefined || stacking === 'percent'
          ? lineColor(field, theme)
          : displayOf(field, value).color,
      text: (value) => (stacking === 'percent' ? `${Math.round(100 * value)}%` : formatted(field, value, 2)),
    }),
  );
  if (series.length === 0) return <Placeholder>The result has no numeric field</Placeholder>;
  const categories = category.values.map((value) => formatted(category, value));
  return (
    <BarsWithLegend
      {...props}
      bars={{
        categories,
        series,
        isStacked: stacking !== 'none',
        isBinary: stacking !== 'percent' && isBinaryUnit(shown[0]?.config.unit),
        isHorizontal: orientation === 'horizontal',
      }}
    />
  );
}

export function Histogram(props: PanelProps) {
  const { panel, frames, theme } = props;
  const bars = useMemo((): Bars | undefined => {
    const fields = numericFields(frames).filter(({ values }) => values.some(Number.isFinite));
    const [first] = fields;
    const text = (count: number) => formatValue(count);
    const common = { isStacked: true, isHorizontal: false };
    if (first === undefined) return undefined;
    // Buckets that Prometheus has counted already.
    if (fields.every((field) => field.labels?.['le'] === nameOf(field))) {
      const series = [
        {
          name: 'Count',
          values: fields.map(({ values }) => values.at(-1)),
          color: () => lineColor(first, theme),
          text,
        },
      ];
      return { ...common, categories: fields.map((field) => `≤ ${nameOf(field)}`), series };
    }
    const { bucketSize, bucketCount, combine } = panel.options;
    const options = {
      bucketSize: numberOf(bucketSize),
      bucketCount: numberOf(bucketCount),
      combine: combine === true,
    };
    const built = buildHistogram([{ length: 0, fields }], options, theme);
    if (!built) return undefined;
    const starts: number[] = built.xMin.values;
    const [start = 0, size] = [starts[0], built.xMax.values[0] - (starts[0] ?? 0) || 1];
    // The library leaves out empty buckets.
    const rows = new Map(starts.map((value, row) => [Math.round((value - start) / size), row]));
    const slots = Array.from(
      { length: Math.min(categoriesMax + 1, Math.max(...rows.keys()) + 1) || 1 },
      (_, slot) => slot,
    );
    const series = built.counts.map((counts, index) => ({
      name: nameOf(counts),
      values: slots.map((slot) => counts.values[rows.get(slot) ?? -1] ?? 0),
      color: () => lineColor(fields[index] ?? first, theme),
      text,
    }));
    return { ...common, categories: slots.map((slot) => formatted(first, start + slot * size, 2)), series };
  }, [frames, panel, theme]);
  return bars ? <BarsWithLegend {...props} bars={bars} /> : <NoData />;
}
