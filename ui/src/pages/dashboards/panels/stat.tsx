import type { DisplayValue, Field } from '@grafana/data';
import { textOf } from '../../../../../src/server/dashboards/index.ts';
import { panelReadings, type Reading } from '../data/reduce.ts';
import { colored, DataLink, Figure, figureWidth, NoData, type PanelProps, tiles } from './common.tsx';

export function Stat(props: PanelProps) {
  const { panel, values } = props;
  const { textMode = 'auto', colorMode = 'value', graphMode = 'area', prefix, postfix } = panel.options;
  const readings = panelReadings(props);
  if (readings.length === 0) return <NoData />;
  const hasNames =
    textMode === 'value_and_name' ||
    (textMode === 'auto' && (readings.length > 1 || Boolean(panel.defaults['displayName'])));
  const shown = ({ name, display }: Reading): DisplayValue => {
    if (textMode === 'name' || textMode === 'none')
      return { numeric: 0, text: textMode === 'name' ? name : '' };
    const text = display.text || 'No data';
    return {
      ...display,
      text,
      prefix: textOf(prefix) + (display.prefix ?? ''),
      suffix: (display.suffix ?? '') + textOf(postfix),
    };
  };
  const widest = Math.max(...readings.map((reading) => figureWidth(shown(reading))));
  const tile = tiles(readings.length, props, 2.2);
  const isInline = hasNames && tile.height < 48;
  const hasGraph =
    graphMode === 'area' &&
    tile.height >= 56 &&
    readings.some(({ frame }) => frame.length > 1) &&
    !(panel.options['reduceOptions'] as { values?: boolean })?.values;
  const heightLeft = (tile.height - (hasNames && !isInline ? 18 : 0)) * (hasGraph ? 0.5 : 0.72);
  const fontSize = Math.max(12, Math.min(52, heightLeft, ((isInline ? 0.5 : 1) * tile.width - 14) / widest));
  return (
    <div className="tiles" style={{ gridTemplateColumns: `repeat(${tile.columns}, minmax(0, 1fr))` }}>
      {readings.map((reading, index) => (
        <div
          key={index}
          className="stat"
          style={colored(reading.display.color)}
          data-color={textOf(colorMode).replace('_solid', '')}
          data-opaque={/^(#[\da-f]{6}$|rgb\()/i.test(reading.display.color ?? '')}
          data-inline={isInline}
          data-graph={hasGraph}
          title={reading.name}
        >
          {hasGraph && <Sparkline field={reading.field} />}
          {hasNames && <div className="reading-name">{reading.name}</div>}
          <div className="reading" style={{ fontSize }}>
            <DataLink {...reading} values={values}>
              <Figure display={shown(reading)} />
            </DataLink>
          </div>
        </div>
      ))}
    </div>
  );
}

function Sparkline({ field }: { field: Field }) {
  const values: number[] = field.values.filter(Number.isFinite);
  if (values.length < 2) return null;
  const low = field.config.min ?? values.reduce((a, b) => Math.min(a, b));
  const high = field.config.max ?? values.reduce((a, b) => Math.max(a, b));
  const y = (value: number) => (high > low ? 95 - (90 * (value - low)) / (high - low) : 70);
  const points = values.map((value, index) => `${index},${y(value).toFixed(1)}`).join(' ');
  return (
    <svg
      className="sparkline"
      viewBox={`0 0 ${values.length - 1} 100`}
      preserveAspectRatio="none"
      aria-hidden="true"
    >
      <polygon points={`0,100 ${points} ${values.length - 1},100`} />
      <polyline points={points} />
    </svg>
  );
}
