import { useQuery, useQueryClient } from '@tanstack/react-query';
import { type Envelope, HttpError, post } from '../../api/client.ts';
import type { Labels, QueryData, Series } from '../../api/types.ts';
import type { Exemplar } from './chart_data.ts';
import { isInstant, type Panel, queriesOf, queryName, type TimeGrid, timeGrid } from './panel_state.ts';
import { useBuiltIns } from './variables.ts';

export interface PanelProps {
  panel: Panel;
  onChange: (change: Partial<Panel>) => void;
}

export type PanelResult = Awaited<ReturnType<typeof execute>>;

function seriesOf(data: QueryData): Series[] {
  switch (data.resultType) {
    case 'scalar':
    case 'string':
      return [{ metric: { __name__: data.resultType }, value: data.result }];
    default:
      return data.result;
  }
}

async function fetchExemplars(
  query: string,
  { start, end }: TimeGrid,
  signal: AbortSignal,
): Promise<Exemplar[]> {
  type Found = { seriesLabels: Labels; exemplars: Omit<Exemplar, 'seriesLabels'>[] }[];
  // The response has no body when the expression has no selector.
  const response = await post<Found>('query_exemplars', { query, start, end }, signal);
  return (response?.data ?? []).flatMap(({ seriesLabels, exemplars }) =>
    exemplars.map((exemplar) => ({ ...exemplar, seriesLabels })),
  );
}

/** One query of a panel, with its response or its error. */
export interface Outcome extends Partial<Envelope<QueryData>> {
  /** The position of its editor. */
  at: number;
  /** A panel's only query has no name. */
  name?: string;
  /** The expression as it was sent, with its variables replaced. */
  expr: string;
  series: Series[];
  exemplars: Exemplar[];
  error?: string;
}

/** A query that fails does not hide the results of the others. */
async function execute(panel: Panel, withBuiltIns: ReturnType<typeof useBuiltIns>, signal: AbortSignal) {
  const { tab, endMs } = panel;
  const startedMs = performance.now();
  const grid = timeGrid(panel, Date.now());
  const queries = queriesOf(panel);
  const explain = tab === 'explain' ? { explain: 'true', stats: 'true' } : {};
  const run = async ({ text, at }: (typeof queries)[number]): Promise<Outcome> => {
    const expr = await withBuiltIns(text, grid);
    const name = queries.length > 1 ? queryName(at) : undefined;
    try {
      const [response, exemplars] = await Promise.all([
        isInstant(panel)
          ? post<QueryData>('query', { query: expr, time: endMs && endMs / 1000, ...explain }, signal)
          : post<QueryData>('query_range', { query: expr, ...grid, ...explain }, signal),
        tab === 'graph' && panel.showExemplars ? fetchExemplars(expr, grid, signal) : [],
      ]);
      const series = seriesOf(response.data);
      if (name) for (const one of series) one.query = name;
      return { ...response, at, name, expr, series, exemplars };
    } catch (error) {
      // If the only query fails or the node is unreachable, a refresh keeps the previous result.
      if (!name || !(error instanceof HttpError)) throw error;
      return { at, name, expr, series: [], exemplars: [], error: error.message };
    }
  };
  const outcomes = await Promise.all(queries.map(run));
  const series = outcomes.flatMap((one) => one.series);
  return {
    outcomes,
    warnings: [...new Set(outcomes.flatMap(({ warnings = [] }) => warnings))],
    infos: [...new Set(outcomes.flatMap(({ infos = [] }) => infos))],
    exprs: outcomes.map(({ expr }) => expr),
    subject: subjectOf(panel),
    grid,
    /** An instant query without a time is evaluated by the node's clock. */
    instant: isInstant(panel) ? (series[0]?.value?.[0] ?? grid.end) : undefined,
    exemplars: outcomes.flatMap(({ exemplars }) => exemplars),
    series,
    seconds: (performance.now() - startedMs) / 1000,
  };
}

/** A result stays on screen while one with the same subject loads for another time. */
const subjectOf = (panel: Panel) => JSON.stringify([queriesOf(panel), panel.tab]);

export function usePanelQuery(panel: Panel, refreshMs?: number) {
  const { rangeMs, endMs, stepMs, showExemplars } = panel;
  const client = useQueryClient();
  const withBuiltIns = useBuiltIns();
  const subject = subjectOf(panel);
  const queryKey = ['panel', subject, rangeMs, endMs, stepMs, showExemplars, isInstant(panel)];
  const query = useQuery<PanelResult>({
    queryKey,
    queryFn: ({ signal }) => execute(panel, withBuiltIns, signal),
    enabled: queriesOf(panel).length > 0,
    refetchInterval: refreshMs,
    gcTime: 0,
    placeholderData: (previous) => (previous?.subject === subject ? previous : undefined),
  });
  const isCanceled = query.isEnabled && !query.isFetching && (query.isPending || query.isPlaceholderData);
  return { query, isCanceled, cancel: () => client.cancelQueries({ queryKey }) };
}
