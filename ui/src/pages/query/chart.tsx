import { useComputedColorScheme } from '@mantine/core';
import { type CSSProperties, useEffect, useEffectEvent, useRef, useState } from 'react';
import uPlot from 'uplot';
import { LabelChips } from '../../components/values.tsx';
import { formatTime } from '../../lib/time.ts';
import { useTimeZone } from '../../lib/url_state.ts';
import { type PlotContent, type PlotPoint, plotData, plotOptions, pointAtCursor } from './plot.ts';

/** Beside the cursor, on the side with more room. */
function tooltipPosition({ cursor: { left = 0, top = 0 }, over, width }: uPlot): CSSProperties {
  const x = left + over.offsetLeft;
  return x < width / 2 ? { top, left: x + 14 } : { top, right: width - x + 14 };
}

export function Chart({
  content,
  onZoom,
  onPick,
}: {
  content: PlotContent;
  onZoom?: (fromMs: number, toMs: number) => void;
  /** Called with the value at a click, and the height of one pixel there. */
  onPick?: (value: number, precision: number) => void;
}) {
  const container = useRef<HTMLDivElement>(null);
  const [zone] = useTimeZone();
  const isDark = useComputedColorScheme('light', { getInitialValueInEffect: false }) === 'dark';
  const [hover, setHover] = useState<PlotPoint & { position: CSSProperties }>();
  const zoom = useEffectEvent((plot: uPlot) => {
    const { left, width } = plot.select;
    if (width > 0)
      onZoom?.(
        Math.floor(plot.posToVal(left, 'x')) * 1000,
        Math.ceil(plot.posToVal(left + width, 'x')) * 1000,
      );
  });
  const pick = useEffectEvent((plot: uPlot) => {
    const valueAt = (offset: number) => plot.posToVal((plot.cursor.top ?? 0) + offset, 'y');
    onPick?.(valueAt(0), valueAt(0) - valueAt(1));
  });
  useEffect(() => {
    const element = container.current;
    if (!element) return undefined;
    const size = () => ({ width: element.clientWidth, height: element.clientHeight });
    const showTooltip = (self: uPlot) => {
      const point = pointAtCursor(self, content);
      setHover(point && { ...point, position: tooltipPosition(self) });
    };
    const hooks = { setSelect: [zoom], setCursor: [showTooltip] };
    const plot = new uPlot(
      { ...plotOptions(content, zone, isDark), ...size(), hooks },
      plotData(content),
      element,
    );
    plot.over.addEventListener('click', () => pick(plot));
    const observer = new ResizeObserver(() => element.clientWidth !== plot.width && plot.setSize(size()));
    observer.observe(element);
    return () => {
      observer.disconnect();
      plot.destroy();
    };
  }, [content, zone, isDark]);
  return (
    <div className="chart">
      <div
        ref={container}
        style={{ height: '100%' }}
        role="img"
        aria-label={content.heatmap ? 'Heatmap' : `Graph of ${content.lines.length} series`}
      />
      {hover && (
        <div className="card chart-tooltip" role="tooltip" style={hover.position}>
          <span className="muted">{formatTime(hover.time * 1000, zone)}</span>
          <b className="toolbar">
            <span className="swatch" style={{ background: hover.color }} />
            {hover.value}
          </b>
          <LabelChips labels={hover.labels} />
        </div>
      )}
    </div>
  );
}
