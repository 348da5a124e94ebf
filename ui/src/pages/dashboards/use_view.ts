/** A dashboard's time range, refreshes and variables, all kept in Grafana's URL parameters. */
import { keepPreviousData, useQuery, useQueryClient } from '@tanstack/react-query';
import { useEffect, useMemo, useState } from 'react';
import {
  builtIns,
  type Dashboard,
  intervalMs,
  layered,
  type Period,
  rawValue,
  roundStepMs,
  type Selection,
  type Values,
  VariableResolver,
  type VariableSource,
} from '../../../../src/server/dashboards/index.ts';
import { get, post } from '../../api/client.ts';
import { fittedRange } from '../../api/oldest_sample.ts';
import type { Labels, QueryData } from '../../api/types.ts';
import { updateUrl, useTimeZone, useUrlParams } from '../../lib/url_state.ts';
import { parseBound } from './data/time_range.ts';

export interface View {
  period: Period;
  isRelative: boolean;
  zone: string;
  /** The zone in which `now/d` begins. */
  calendarZone: string;
  variables: Dashboard['variables'];
  /** Changes with each refresh. */
  nowMs: number;
  values: Values;
  selections: ReadonlyMap<string, Selection>;
}

const refreshMsMin = 5_000;
/** Listing a variable's values is costlier than most panels, and they rarely change. */
const variablesStaleMs = 60_000;
/** The label API takes no POST, and proxies refuse long URLs, such as one with "All" of a thousand pods. */
const selectorLengthMax = 2_000;

export function setRange(from: string | number, to: string | number) {
  updateUrl((params) => {
    params.set('from', String(from));
    params.set('to', String(to));
  }, true);
}

/** Skips a refresh while the tab is hidden, the user is zooming, or the last one is still running. */
function useNow(refresh: string): [number, () => void] {
  const [nowMs, setNowMs] = useState(Date.now);
  const client = useQueryClient();
  useEffect(() => {
    const everyMs = refresh === 'auto' ? 30_000 : intervalMs(refresh);
    if (everyMs === undefined) return undefined;
    const tick = () => {
      const isDragging = document.querySelector('.time-plot:active') !== null;
      if (!document.hidden && !isDragging && client.isFetching({ queryKey: ['dashboard'] }) === 0)
        setNowMs(Date.now());
    };
    const timer = setInterval(tick, Math.min(2 ** 30, Math.max(refreshMsMin, everyMs)));
    document.addEventListener('visibilitychange', tick);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', tick);
    };
  }, [refresh, client]);
  return [nowMs, () => setNowMs(Date.now())];
}

/** A default range that begins long before `oldestMs` is shortened, and grows again with each refresh. */
export function useTimeRange(dashboard: Dashboard, scrapeIntervalMs: number, oldestMs: number) {
  const params = useUrlParams();
  const [zone] = useTimeZone();
  const to = params.get('to') ?? dashboard.to;
  const fitted = (usual: string) => (to === 'now' ? fittedRange(usual, oldestMs) : usual);
  const from = params.get('from') ?? dashboard.from.replace(/(?<=^now-)\d+[mhdwy]$/, fitted);
  const refresh = params.get('refresh') ?? dashboard.refresh;
  const [tickMs, refreshNow] = useNow(refresh);
  const calendarZone = dashboard.zone || zone;
  const delayMs = to === 'now' ? (intervalMs(dashboard.nowDelay) ?? 0) : 0;
  const range = useMemo(() => {
    const nowMs = Math.max(tickMs, Date.now());
    const zoneOf = (bound: string) => (bound.startsWith('now') ? calendarZone : zone);
    const startMs = parseBound(from, false, zoneOf(from), nowMs);
    const endMs = parseBound(to, true, zoneOf(to), nowMs - delayMs);
    const isValid = startMs !== undefined && endMs !== undefined && startMs < endMs;
    const bounds = isValid ? { startMs, endMs } : { startMs: nowMs - 3_600_000, endMs: nowMs };
    return {
      period: { ...bounds, scrapeIntervalMs },
      isValid,
      nowMs,
      zone,
      isRelative: to.startsWith('now'),
    };
  }, [from, to, zone, calendarZone, delayMs, tickMs, scrapeIntervalMs]);
  return { ...range, calendarZone, from, to, refresh, refreshNow };
}

export type TimeRange = ReturnType<typeof useTimeRange>;

function useVariableSource({ from, to, period }: TimeRange): VariableSource {
  const client = useQueryClient();
  const cached = <T>(key: string[], queryFn: () => Promise<{ data: T }>) =>
    client
      .fetchQuery({
        queryKey: ['dashboard', 'options', from, to, ...key],
        queryFn,
        staleTime: variablesStaleMs,
      })
      .then((response) => {
        // An empty list is what a node that has just started returns.
        if (Array.isArray(response.data) && response.data.length === 0)
          client.removeQueries({ queryKey: ['dashboard', 'options', from, to, ...key] });
        return response.data;
      });
  const range = { start: period.startMs / 1000, end: period.endMs / 1000 };
  const list = (endpoint: string, selector: string) =>
    cached([endpoint, selector], () =>
      get<string[]>(endpoint, { ...range, 'match[]': selector || undefined }),
    );
  return {
    labelNames: (selector) => list('labels', selector),
    async labelValues(label, selector) {
      if (selector.length <= selectorLengthMax)
        return list(`label/${encodeURIComponent(label)}/values`, selector);
      const series = await cached(['series', selector], () =>
        post<Labels[]>('series', { ...range, 'match[]': selector }),
      );
      return [...new Set(series.flatMap((labels) => labels[label] ?? []))].sort();
    },
    async query(query) {
      const data = await cached([query], () => post<QueryData>('query', { query, time: range.end }));
      if (data.resultType === 'scalar' || data.resultType === 'string')
        return [{ metric: {}, value: data.result[1] }];
      return data.resultType === 'vector'
        ? data.result.map(({ metric, value }) => ({ metric, value: value?.[1] ?? '' }))
        : [];
    },
  };
}

/** The range and the variables change together, so that panels query once. The view is undefined until the first variables have loaded. */
export function useView(dashboard: Dashboard, range: TimeRange): { view?: View; isOutdated: boolean } {
  const { period, isRelative, zone, calendarZone, nowMs, from, to } = range;
  const source = useVariableSource(range);
  const params = useUrlParams();
  const given = [...params].filter(([name]) => name.startsWith('var-'));
  const queryFn = async (): Promise<View> => {
    const fixed = builtIns({ ...period, stepMs: roundStepMs(period, 1000) })
      .set('__dashboard', rawValue(dashboard.title))
      .set('__dashboard.uid', rawValue(dashboard.uid))
      .set('__url_time_range', rawValue(String(new URLSearchParams({ from, to }))));
    const chosen = new Map(given.map(([name]) => [name.slice(4), params.getAll(name)]));
    const resolver = new VariableResolver(dashboard.variables, { source, period, fixed, chosen });
    await resolver.resolve(dashboard.variables.map(({ name }) => name));
    const { selections } = resolver;
    const all = dashboard.variables
      .filter(({ type }) => type !== 'constant')
      .flatMap(({ name }) => (selections.get(name)?.selected ?? []).map((value) => [`var-${name}`, value]));
    const links = new Map([['__all_variables', rawValue(String(new URLSearchParams(all)))]]);
    return {
      period,
      isRelative,
      zone,
      calendarZone,
      nowMs,
      variables: dashboard.variables,
      selections,
      values: layered(resolver.values, links),
    };
  };
  const queryKey = ['dashboard', 'view', dashboard.uid, period, nowMs, zone, given];
  const { data, isPlaceholderData } = useQuery({
    queryKey,
    queryFn,
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
  return { view: data, isOutdated: isPlaceholderData };
}
