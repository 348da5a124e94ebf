import { useLocalStorage } from '@mantine/hooks';
import { useMemo } from 'react';
import { navigate, useSearch } from 'wouter/use-browser-location';
import { currentZoneName, formatTime } from './time.ts';

export function useUrlParams(): URLSearchParams {
  const search = useSearch();
  return useMemo(() => new URLSearchParams(search), [search]);
}

/** `push` adds an entry to the browser's history. */
export function updateUrl(change: (params: URLSearchParams) => void, push = false) {
  const params = new URLSearchParams(location.search);
  change(params);
  const search = params.size > 0 ? `?${params}` : '';
  if (search !== location.search) navigate(location.pathname + search, { replace: !push });
}

/** State that lives in one URL parameter, which is left out while it has the default value. */
export function useParam(
  name: string,
  fallback = '',
  { push = false } = {},
): [string, (value: string) => void] {
  const set = (value: string) =>
    updateUrl((params) => (value === fallback ? params.delete(name) : params.set(name, value)), push);
  return [useUrlParams().get(name) ?? fallback, set];
}

export const pageLink = (path: string, params: Record<string, string>) =>
  `${path}?${new URLSearchParams(params)}`;
export const queryLink = (expr: string, tab = 'graph') =>
  pageLink('/query', { 'g0.expr': expr, 'g0.tab': tab });
/** The editor starts with the first expression, and offers the others. */
export const alertEditorLink = (expressions: string[], title = '') =>
  `/alert-editor?${new URLSearchParams([...expressions.filter(Boolean).map((expr) => ['expr', expr]), ...(title ? [['title', title]] : [])])}`;

export const browserTimeZone = currentZoneName(Intl.DateTimeFormat().resolvedOptions().timeZone);

/** The zone in the URL, else the one chosen last, else the browser's. */
export function useTimeZone(): [string, (zone: string) => void] {
  const [stored, store] = useLocalStorage({
    key: 'torchring.timeZone',
    defaultValue: '',
    getInitialValueInEffect: false,
  });
  const [linked, link] = useParam('tz');
  const choose = (zone: string) => {
    store(zone);
    link(zone);
  };
  return [[linked, stored, browserTimeZone].filter(Boolean).find(isTimeZone) ?? 'UTC', choose];
}

function isTimeZone(zone: string): boolean {
  try {
    formatTime(0, zone);
    return true;
  } catch {
    return false;
  }
}
