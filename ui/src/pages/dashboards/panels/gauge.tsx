import { type Field, formattedValueToString, type GrafanaTheme2 } from '@grafana/data';
import { panelReadings, shareOf } from '../data/reduce.ts';
import { colored, figureWidth, NoData, type PanelProps, tiles } from './common.tsx';

const sweep = (220 * Math.PI) / 180;

/** The part of the dial between two shares. */
function arc(radius: number, from: number, to: number): string {
  const point = (share: number) => {
    const angle = (share - 0.5) * sweep;
    return `${radius * Math.sin(angle)} ${-radius * Math.cos(angle)}`;
  };
  return `M${point(from)}A${radius} ${radius} 0 ${(to - from) * sweep > Math.PI ? 1 : 0} 1 ${point(to)}`;
}

function thresholdBands(field: Field, theme: GrafanaTheme2) {
  const { mode, steps = [] } = field.config.thresholds ?? {};
  const starts = steps.map(({ value }) =>
    mode === 'percentage' ? Math.min(1, Math.max(0, value / 100)) : shareOf(field, value),
  );
  return steps
    .map(({ color }, index) => ({
      color: theme.visualization.getColorByName(color),
      from: starts[index] ?? 0,
      to: starts[index + 1] ?? 1,
    }))
    .filter(({ from, to }) => to > from);
}

export function Gauge(props: PanelProps) {
  const { panel, theme } = props;
  const readings = panelReadings(props);
  if (readings.length === 0) return <NoData />;
  const { columns } = tiles(readings.length, { ...props, panel: { ...panel, options: {} } }, 1.2);
  const widest = Math.max(...readings.map(({ display }) => figureWidth(display)));
  return (
    <div className="tiles" style={{ gridTemplateColumns: `repeat(${columns}, minmax(0, 1fr))` }}>
      {readings.map(({ name, field, display, share }, index) => (
        <div key={index} className="gauge" style={colored(display.color)}>
          <svg viewBox="-52 -52 104 74" role="img" aria-label={`${name}: ${formattedValueToString(display)}`}>
            {panel.options['showThresholdMarkers'] !== false &&
              thresholdBands(field, theme).map(({ color, from, to }) => (
                <path key={from} d={arc(49.5, from, to)} stroke={color} strokeWidth={2} />
              ))}
            <path d={arc(42, 0, 1)} stroke="var(--inset)" strokeWidth={9} />
            <path d={arc(42, 0, share)} stroke={display.color} strokeWidth={9} />
            <text className="reading" y={7} fontSize={Math.min(22, 64 / widest)}>
              {display.prefix}
              {display.text}
              <tspan className="unit">{display.suffix}</tspan>
            </text>
          </svg>
          {(readings.length > 1 || field.config.displayName) && (
            <div className="reading-name" title={name}>
              {name}
            </div>
          )}
        </div>
      ))}
    </div>
  );
}
