import { useComputedColorScheme } from '@mantine/core';
import { type CSSProperties, useEffect, useEffectEvent, useMemo, useRef, useState } from 'react';
import uPlot from 'uplot';
import { gapColor, useGapsOf } from '../../api/gaps.ts';
import { LabelChips } from '../../components/values.tsx';
import { formatTime } from '../../lib/time.ts';
import { useTimeZone } from '../../lib/url_state.ts';
import { type PlotContent, type PlotPoint, plotData, plotOptions, pointAtCursor } from './plot.ts';

interface Hover {
  time: number;
  point?: PlotPoint;
  notes: string[];
  position: CSSProperties;
}

/** Beside the cursor, on the side with more room. */
function tooltipPosition({ cursor: { left = 0, top = 0 }, over, width }: uPlot): CSSProperties {
  const x = left + over.offsetLeft;
  return x < width / 2 ? { top, left: x + 14 } : { top, right: width - x + 14 };
}

export function Chart({
  content: given,
  warnings,
  onZoom,
  onPick,
}: {
  content: PlotContent;
  /** The result's warnings. The gaps that they name are shaded. */
  warnings?: string[];
  onZoom?: (fromMs: number, toMs: number) => void;
  /** Called with the value at a click, and the height of one pixel there. */
  onPick?: (value: number, precision: number) => void;
}) {
  const gaps = useGapsOf(warnings);
  const content = useMemo(() => {
    const bands = gaps.map(({ minTime, maxTime, description }) => ({
      start: Math.max(minTime / 1000, given.grid.start),
      end: maxTime / 1000,
      color: gapColor,
      text: `Gap: ${description}`,
    }));
    return { ...given, bands: [...(given.bands ?? []), ...bands] };
  }, [given, gaps]);
  const container = useRef<HTMLDivElement>(null);
  const [zone] = useTimeZone();
  const isDark = useComputedColorScheme('light', { getInitialValueInEffect: false }) === 'dark';
  const [hover, setHover] = useState<Hover>();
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
      const { left = -1 } = self.cursor;
      const point = pointAtCursor(self, content);
      const notes = content.bands
        .filter(
          ({ start, end }) =>
            left >= Math.max(0, self.valToPos(start, 'x') - 4) && left < self.valToPos(end, 'x') + 4,
        )
        .flatMap(({ text }) => text ?? []);
      const time = point?.time ?? self.posToVal(left, 'x');
      setHover(
        point || notes.length > 0 ? { time, point, notes, position: tooltipPosition(self) } : undefined,
      );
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
          {hover.point && (
            <>
              <b className="toolbar">
                <span className="swatch" style={{ background: hover.point.color }} />
                {hover.point.value}
              </b>
              <LabelChips labels={hover.point.labels} />
            </>
          )}
          {hover.notes.map((note, at) => (
            <span key={at} className="toned" data-tone="warn">
              {note}
            </span>
          ))}
        </div>
      )}
    </div>
  );
}
