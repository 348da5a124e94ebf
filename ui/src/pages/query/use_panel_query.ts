import { useQuery, useQueryClient } from '@tanstack/react-query';
import { post } from '../../api/client.ts';
import type { Labels, QueryData, Series } from '../../api/types.ts';
import type { Exemplar } from './chart_data.ts';
import { expressionsOf, isInstant, type Panel, type TimeGrid, timeGrid } from './panel_state.ts';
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

async function execute(panel: Panel, withBuiltIns: ReturnType<typeof useBuiltIns>, signal: AbortSignal) {
  const { expr: query, tab, endMs } = panel;
  const startedMs = performance.now();
  const grid = timeGrid(panel, Date.now());
  const exprs = await Promise.all(expressionsOf(panel).map((text) => withBuiltIns(text, grid)));
  const [first = '', ...more] = exprs;
  const explain = tab === 'explain' ? { explain: 'true', stats: 'true' } : {};
  const run = (text: string) =>
    isInstant(panel)
      ? post<QueryData>('query', { query: text, time: endMs && endMs / 1000, ...explain }, signal)
      : post<QueryData>('query_range', { query: text, ...grid, ...explain }, signal);
  const [response, others, exemplars] = await Promise.all([
    run(first),
    Promise.all(tab === 'explain' ? [] : more.map(run)),
    tab === 'graph' && panel.showExemplars ? fetchExemplars(first, grid, signal) : [],
  ]);
  const all = [response, ...others];
  // Several expressions may return the same labels, so each series names its own.
  const tagged = (one: Series, at: number) => ({
    ...one,
    metric: { ...one.metric, __query__: String(at + 1) },
  });
  return {
    ...response,
    warnings: [...new Set(all.flatMap(({ warnings = [] }) => warnings))],
    infos: [...new Set(all.flatMap(({ infos = [] }) => infos))],
    query,
    /** The expressions as they were sent, with their variables replaced. */
    exprs,
    tab,
    grid,
    exemplars,
    series: all.flatMap(({ data }, at) =>
      others.length === 0 ? seriesOf(data) : seriesOf(data).map((one) => tagged(one, at)),
    ),
    seconds: (performance.now() - startedMs) / 1000,
  };
}

export function usePanelQuery(panel: Panel, refreshMs?: number) {
  const { expr, tab, rangeMs, endMs, stepMs, showExemplars } = panel;
  const client = useQueryClient();
  const withBuiltIns = useBuiltIns();
  const queryKey = [
    'panel',
    expressionsOf(panel),
    tab,
    rangeMs,
    endMs,
    stepMs,
    showExemplars,
    isInstant(panel),
  ];
  const query = useQuery<PanelResult>({
    queryKey,
    queryFn: ({ signal }) => execute(panel, withBuiltIns, signal),
    enabled: expr.trim() !== '',
    refetchInterval: refreshMs,
    gcTime: 0,
    placeholderData: (previous) => (previous?.query === expr && previous.tab === tab ? previous : undefined),
  });
  return { query, cancel: () => client.cancelQueries({ queryKey }) };
}
