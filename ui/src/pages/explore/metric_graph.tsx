/** A graph that runs its queries once it is in view. */
import { Skeleton } from '@mantine/core';
import { useIntersection } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { type ReactNode, useMemo } from 'react';
import { post } from '../../api/client.ts';
import { gapIdOf } from '../../api/gaps.ts';
import type { Series } from '../../api/types.ts';
import { ErrorText } from '../../components/feedback.tsx';
import { seriesColor } from '../../lib/colors.ts';
import { Chart } from '../query/chart.tsx';
import { type Line, toLines } from '../query/chart_data.ts';
import { useEmptyReason } from '../query/empty_reason.tsx';
import type { TimeGrid } from '../query/panel_state.ts';
import type { Band } from '../query/plot.ts';
import { useBuiltIns } from '../query/variables.ts';
import { uncounted } from '../status/series_counts.ts';
import type { Drawing } from './metric_queries.ts';
import { zoomTo } from './use_selection.ts';

export const linesMax = 20;
/** For a job that is scraped less often than the global interval says. */
const longRateInterval = '10m';

export function useDrawing({ queries }: Drawing, grid: TimeGrid, { isGrouped = false, enabled = true } = {}) {
  const withBuiltIns = useBuiltIns();
  const run = async (texts: string[], signal: AbortSignal) => {
    const exprs = await Promise.all(texts.map((text) => withBuiltIns(text, grid)));
    const responses = await Promise.all(
      exprs.map((expr) => {
        const query = isGrouped ? `topk(${linesMax}, ${expr})` : expr;
        return post<{ result: Series[] }>('query_range', { query, ...grid, ...uncounted }, signal);
      }),
    );
    const series = Object.keys(queries).flatMap((name, at) =>
      (responses[at]?.data.result ?? []).map((one) =>
        name ? { ...one, metric: { percentile: name } } : one,
      ),
    );
    const all = toLines(series, grid);
    const lines = (isGrouped ? all.sort((a, b) => b.max - a.max).slice(0, linesMax) : all).map(
      (line, at) => ({
        ...line,
        color: seriesColor(at),
      }),
    );
    // Hide PromQL's own warnings, because the user did not write this query.
    const warnings = responses
      .flatMap(({ warnings = [] }) => warnings)
      .filter((text) => !text.startsWith('PromQL'));
    return { texts, exprs, lines, warnings: [...new Set(warnings)] };
  };
  return useQuery({
    queryKey: ['explore graph', queries, grid, isGrouped],
    queryFn: async ({ signal }) => {
      const texts = Object.values(queries);
      const first = await run(texts, signal);
      const longer = texts.map((text) => text.replaceAll('$__rate_interval', longRateInterval));
      return first.lines.length > 0 || String(longer) === String(texts) ? first : run(longer, signal);
    },
    staleTime: Infinity,
    enabled,
  });
}

interface Props {
  drawing: Drawing;
  grid: TimeGrid;
  isGrouped?: boolean;
  band?: Band;
  onZoom?: typeof zoomTo;
  /** Renders below the graph. */
  legend?: (lines: Line[]) => ReactNode;
}

export function MetricGraph({ drawing, grid, isGrouped, band, legend, onZoom = zoomTo }: Props) {
  const { ref, entry } = useIntersection();
  const { data, error, isFetching } = useDrawing(drawing, grid, {
    isGrouped,
    enabled: entry?.isIntersecting === true,
  });
  const { unit } = drawing;
  const content = useMemo(
    () =>
      data && {
        grid,
        unit,
        lines: data.lines,
        bands: band && [band],
        exemplars: [],
        isStacked: false,
        startsAtZero: false,
      },
    [data, grid, unit, band],
  );
  return (
    <div ref={ref} className="metric-graph" aria-busy={isFetching}>
      {content?.lines[0] ? (
        <Chart content={content} warnings={data?.warnings} onZoom={onZoom} />
      ) : (
        <div className="chart graph-placeholder">
          {data ? (
            <NoData expr={data.exprs[0] ?? ''} grid={grid} />
          ) : error ? (
            <ErrorText>{error.message}</ErrorText>
          ) : (
            <Skeleton h="100%" animate={isFetching} />
          )}
        </div>
      )}
      {data?.warnings.map((warning) => (
        <small
          key={warning}
          className="toned graph-warning"
          data-tone={gapIdOf(warning) ? 'warn' : 'bad'}
          title={warning}
        >
          {warning.replace(/^incomplete answer/, 'Incomplete')}
        </small>
      ))}
      {data && legend?.(data.lines)}
    </div>
  );
}

function NoData({ expr, grid }: { expr: string; grid: TimeGrid }) {
  return <p className="muted">No data. {useEmptyReason({ expr, times: grid }).message}</p>;
}
