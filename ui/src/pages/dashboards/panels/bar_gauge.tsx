import type { CSSProperties } from 'react';
import { textOf } from '../../../../../src/server/dashboards/index.ts';
import { panelReadings } from '../data/reduce.ts';
import { colored, DataLink, Figure, NoData, type PanelProps } from './common.tsx';

export function Bar({ share, mode }: { share: number; mode: string }) {
  return (
    <div className="bar" data-mode={mode} style={{ '--share': `${100 * share}%` } as CSSProperties}>
      <div />
    </div>
  );
}

export function BarGauge(props: PanelProps) {
  const { panel, values, width, height } = props;
  const { orientation = 'auto', displayMode = 'gradient', valueMode = 'color' } = panel.options;
  const readings = panelReadings(props);
  if (readings.length === 0) return <NoData />;
  const isVertical =
    orientation === 'vertical' || (orientation !== 'horizontal' && width > height && readings.length > 1);
  const hasNames = readings.some(
    ({ name, field }) =>
      readings.length > 1 ||
      field.config.displayName ||
      (name !== field.name && (!field.labels || Object.keys(field.labels).length > 0)),
  );
  const layout = isVertical ? 'vertical' : height / readings.length >= 38 || !hasNames ? 'stacked' : 'inline';
  return (
    <div className="panel-scroll bar-gauges" data-layout={layout}>
      {readings.map((reading, index) => (
        <div
          key={index}
          style={colored(reading.display.color)}
          data-color={valueMode === 'color' ? 'value' : 'none'}
        >
          <div className="reading-name" title={reading.name}>
            {hasNames && reading.name}
          </div>
          <Bar share={reading.share} mode={textOf(displayMode)} />
          <div className="reading">
            <DataLink {...reading} values={values}>
              {valueMode !== 'hidden' && <Figure display={reading.display} />}
            </DataLink>
          </div>
        </div>
      ))}
    </div>
  );
}
