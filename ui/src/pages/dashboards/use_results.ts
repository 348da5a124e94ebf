import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useContext } from 'react';
import type { Panel, PanelRequest, Period } from '../../../../src/server/dashboards/index.ts';
import { post } from '../../api/client.ts';
import type { QueryData } from '../../api/types.ts';
import type { QueryResult } from './data/frames.ts';
import { ShownDashboard } from './shown.ts';

export interface Results {
  results: QueryResult[];
  /** The period that was queried, which differs from the dashboard's while newer results load. */
  period: Period;
  errors: string[];
  warnings: string[];
}

const noData: QueryData = { resultType: 'vector', result: [] };

const hasHistograms = ({ result }: QueryData) =>
  result.some((one) => typeof one === 'object' && (one.histogram ?? one.histograms));

async function run(
  requests: PanelRequest[],
  period: Period,
  headers: Record<string, string>,
  signal: AbortSignal,
): Promise<Results> {
  const [errors, warnings] = [new Set<string>(), new Set<string>()];
  const results = await Promise.all(
    requests.map(async (request) => {
      const { expr: query, startMs, endMs, stepMs } = request;
      const times = stepMs
        ? { start: startMs / 1000, end: endMs / 1000, step: stepMs / 1000 }
        : { time: endMs / 1000 };
      try {
        const response = await post<QueryData>(
          stepMs ? 'query_range' : 'query',
          { query, ...times },
          signal,
          headers,
        );
        for (const warning of response.warnings ?? []) warnings.add(warning);
        if (request.format === 'table' && hasHistograms(response.data))
          warnings.add('Native histograms are left out of a query in table format');
        return { request, data: response.data };
      } catch (error) {
        signal.throwIfAborted();
        errors.add((error as Error).message);
        return { request, data: noData };
      }
    }),
  );
  return { results, period, errors: [...errors], warnings: [...warnings] };
}

const headerText = (text = '') => encodeURIComponent(text.slice(0, 100).toWellFormed());

/** A query that fails does not hide the results of the others. */
export function useResults(
  requests: PanelRequest[],
  period: Period,
  nowMs: number,
  enabled: boolean,
  panel?: Pick<Panel, 'id' | 'title'>,
) {
  const { uid, title } = useContext(ShownDashboard);
  // Grafana's headers, which Query activity shows.
  const headers = {
    'x-dashboard-uid': headerText(uid),
    'x-dashboard-title': headerText(title),
    'x-panel-id': headerText(panel?.id),
    'x-panel-title': headerText(panel?.title),
  };
  return useQuery({
    queryKey: ['dashboard', 'results', requests, period, nowMs],
    queryFn: ({ signal }) => run(requests, period, headers, signal),
    placeholderData: keepPreviousData,
    staleTime: Infinity,
    gcTime: 1_000,
    enabled,
  });
}
