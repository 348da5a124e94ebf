/** The labels, search words and time range that Explore shows. All of it is in the URL. */
import { useDebouncedValue } from '@mantine/hooks';
import { useMemo, useState } from 'react';
import { useApi } from '../../api/hooks.ts';
import type { Matcher } from '../../api/types.ts';
import { anchoredRegex, formatMatchers, parseFilter, withMatcher } from '../../lib/matchers.ts';
import { formatDuration, parseDuration, parseTime } from '../../lib/time.ts';
import { updateUrl, useUrlParams } from '../../lib/url_state.ts';
import { emptyPanel, type Panel, timeGrid } from '../query/panel_state.ts';
import { uncounted } from '../status/series_counts.ts';

const settleMs = 300;
/**
 * Finer steps make graphs look like stairs at usual scrape intervals, so only the shortest ranges use them.
 */
const stepMsMin = 15_000;

export type Selection = ReturnType<typeof useSelection>;

/** `recentMs` is the range if the URL names neither a range nor an end. */
export function useSelection(recentMs: number) {
  const params = useUrlParams();
  const [filter] = useDebouncedValue(params.get('filter') ?? '', settleMs);
  const endMs = parseTime(params.get('end') ?? '', 'UTC');
  const rangeMs =
    parseDuration(params.get('range') ?? '') ?? (endMs === undefined ? recentMs : emptyPanel.rangeMs);
  const [refreshedMs, setRefreshedMs] = useState(0);
  const time = useMemo(() => {
    const panel: Panel = { ...emptyPanel, tab: 'graph', rangeMs, endMs };
    const stepMs = rangeMs >= 40 * stepMsMin && rangeMs <= 360 * stepMsMin ? stepMsMin : undefined;
    return { panel, grid: timeGrid({ ...panel, stepMs }, Math.max(refreshedMs, Date.now())) };
  }, [rangeMs, endMs, refreshedMs]);
  const { matchers, words } = useMemo(() => parseFilter(filter), [filter]);
  return {
    ...time,
    matchers,
    words: words.map(({ text }) => text.toLowerCase()),
    refresh: () => setRefreshedMs(Date.now()),
  };
}

/** `push` adds an entry to the browser's history. Empty values are removed. */
export function go(changes: Record<string, string>, push = true) {
  updateUrl((params) => {
    for (const [name, value] of Object.entries(changes)) {
      if (value === '') params.delete(name);
      else params.set(name, value);
    }
  }, push);
}

export const timeParams = ({ rangeMs, endMs }: Pick<Panel, 'rangeMs' | 'endMs'>) => ({
  range: formatDuration(rangeMs),
  end: endMs === undefined ? '' : new Date(endMs).toISOString(),
});

export const zoomTo = (fromMs: number, endMs: number) => go(timeParams({ rangeMs: endMs - fromMs, endMs }));

export const currentFilter = () => new URLSearchParams(location.search).get('filter') ?? '';
export const filterWith = (name: string, value: string) => withMatcher(currentFilter(), name, value);

const matchesEmpty = ({ value, isEqual, isRegex }: Matcher) =>
  (isRegex ? anchoredRegex(value)?.test('') === true : value === '') === isEqual;

/**
 * Adds a matcher on the name if all others match the empty value, because the API refuses such a selector.
 */
export function selectorOfMatchers(matchers: Matcher[]): string | undefined {
  if (matchers.length === 0) return undefined;
  return `{${matchers.every(matchesEmpty) ? '__name__=~".+", ' : ''}${formatMatchers(matchers)}}`;
}

/** Label names, or with `label` its values, among the series of a selector in the selected time. */
export function useLabels(
  { grid: { start, end } }: Selection,
  selector: string | undefined,
  label = '',
  limit = 0,
) {
  const endpoint = label ? `label/${encodeURIComponent(label)}/values` : 'labels';
  return useApi<string[]>(endpoint, { 'match[]': selector, start, end, limit, ...uncounted });
}
