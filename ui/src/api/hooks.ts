import { keepPreviousData, useQuery } from '@tanstack/react-query';
import {
  alertmanagerPath,
  type Envelope,
  encodeParams,
  get,
  isAlertmanagerOnly,
  type Params,
  requestWithHeaders,
  warningOf,
} from './client.ts';
import { useMay } from './session.ts';
import type { Cluster } from './types.ts';

interface Options {
  refreshMs?: number;
  enabled?: boolean;
  /** Keeps the last response on screen while one with other parameters loads. */
  keepPrevious?: boolean;
}

/** A GET request to the Prometheus API. */
export function useApi<T>(
  endpoint: string,
  params: Params = {},
  { refreshMs, enabled = true }: Options = {},
) {
  return useQuery({
    queryKey: ['prometheus', endpoint, params],
    queryFn: ({ signal }) => get<T>(endpoint, params, signal),
    refetchInterval: refreshMs,
    enabled: enabled && !isAlertmanagerOnly,
  });
}

/** Without a leader, a node can still list its own copy of these. */
const isCopy = (endpoint: string) => endpoint === 'silences' || endpoint === 'notifications';

/** A GET request to the Alertmanager API, wrapped in Prometheus' envelope. */
export function useAlertmanager<T>(
  endpoint: string,
  params: Params = {},
  { refreshMs = 5_000, enabled, keepPrevious }: Options = {},
) {
  return useQuery({
    queryKey: ['alertmanager', endpoint, params],
    queryFn: async ({ signal }): Promise<Envelope<T>> => {
      const query = encodeParams({ ...params, ...(isCopy(endpoint) && { partial_response: 'true' }) });
      const { body, headers } = await requestWithHeaders<T>(`${alertmanagerPath}/${endpoint}?${query}`, {
        signal,
      });
      const warning = warningOf(headers);
      return { data: body, ...(warning && { warnings: [`This list may be out of date: ${warning}`] }) };
    },
    refetchInterval: refreshMs,
    placeholderData: keepPrevious ? keepPreviousData : undefined,
    enabled,
  });
}

export const useFlags = () =>
  useApi<Record<string, string>>('status/flags', {}, { enabled: useMay('unrestricted') });
export const useCluster = (refreshMs = 10_000) =>
  useApi<Cluster>('cluster', {}, { refreshMs, enabled: useMay('unrestricted') });

type Feature = 'alertmanager' | 'dashboards_api' | 'rules_api' | 'team_routing';

/** Unlike the flags, these are open to every user. */
export const useFeatures = () => useApi<{ api?: Partial<Record<Feature, boolean>> }>('features');

/** Whether the built-in Alertmanager is configured; undefined until the features have loaded. */
export function useHasAlertmanager(): boolean | undefined {
  const { data, isFetched } = useFeatures();
  return isAlertmanagerOnly || isFetched ? data?.data.api?.alertmanager !== false : undefined;
}
