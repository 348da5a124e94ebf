import { formattedValueToString, getFieldSeriesColor } from '@grafana/data';
import { at, textsOf } from '../../../../../src/server/dashboards/index.ts';
import { readingsOf } from '../data/reduce.ts';
import { colored, NoData, type PanelProps } from './common.tsx';
import { useIsolation, WithLegend } from './legend.tsx';

const point = (radius: number, turn: number) => [
  radius * Math.sin(turn * 2 * Math.PI),
  -radius * Math.cos(turn * 2 * Math.PI),
];

function slicePath(from: number, share: number, inner: number): string {
  // An arc whose ends meet is not drawn.
  const to = from + Math.min(share, 0.99999);
  const large = share > 0.5 ? 1 : 0;
  return `M${point(50, from)}A50 50 0 ${large} 1 ${point(50, to)}L${point(inner, to)}A${inner} ${inner} 0 ${large} 0 ${point(inner, from)}z`;
}

const labelledShareMin = 0.06;

export function PieChart({ panel: { options }, frames, theme, width }: PanelProps) {
  const slices = readingsOf(frames, options)
    .map(({ name, field, display }, seriesIndex) => {
      const { color } = getFieldSeriesColor({ ...field, state: { ...field.state, seriesIndex } }, theme);
      const isPalette = field.config.color?.mode === 'palette-classic';
      return {
        name,
        color: isPalette ? color : display.color,
        amount: Math.max(0, display.numeric || 0),
        value: formattedValueToString(display),
      };
    })
    .sort((a, b) => b.amount - a.amount);
  const isolation = useIsolation(slices.map(({ name }) => name));
  const shown = slices.filter(({ name }) => isolation.selected?.includes(name) ?? true);
  const total = shown.reduce((sum, { amount }) => sum + amount, 0);
  if (slices.length === 0) return <NoData />;
  const textOf = (slice: (typeof slices)[number], part: string) => {
    if (part !== 'percent') return part === 'name' ? slice.name : slice.value;
    return shown.includes(slice) && total > 0 ? `${Number(((100 * slice.amount) / total).toFixed(1))}%` : '';
  };
  const parts = textsOf(at(options, 'legend.values'));
  const entries = slices.map((slice) => ({
    ...slice,
    cells: parts.map((part) => ({ text: textOf(slice, part), value: slice.amount })),
  }));
  const inner = options['pieType'] === 'donut' ? 28 : 0;
  const labels = textsOf(options['displayLabels']);
  let turn = 0;
  return (
    <WithLegend
      {...isolation}
      options={options}
      width={width}
      entries={entries}
      columns={parts.map((part) => (part === 'percent' ? 'Share' : 'Value'))}
    >
      <svg className="pie" viewBox="-52 -52 104 104" role="img" aria-label="Pie chart">
        {total === 0 && <path d={slicePath(0, 1, inner)} fill="var(--inset)" />}
        {shown
          .filter(({ amount }) => amount > 0)
          .map((slice, index) => {
            const [from, share] = [turn, slice.amount / total];
            turn += share;
            const [x, y = 0] = point(inner > 0 ? 39 : 32, from + share / 2);
            return (
              <g key={index} style={colored(slice.color)}>
                <title>{`${slice.name}: ${slice.value} (${textOf(slice, 'percent')})`}</title>
                <path d={slicePath(from, share, inner)} fill={slice.color} data-whole={share === 1} />
                {share >= labelledShareMin &&
                  labels.map((part, line) => (
                    <text key={part} x={x} y={y + 6 * (line - labels.length / 2) + 5}>
                      {textOf(slice, part)}
                    </text>
                  ))}
              </g>
            );
          })}
      </svg>
    </WithLegend>
  );
}
