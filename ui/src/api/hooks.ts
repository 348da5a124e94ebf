import { keepPreviousData, useQuery } from '@tanstack/react-query';
import {
  alertmanagerPath,
  type Envelope,
  encodeParams,
  get,
  isAlertmanagerOnly,
  type Params,
  request,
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

/** A GET request to the Alertmanager API, wrapped in Prometheus' envelope. */
export function useAlertmanager<T>(
  endpoint: string,
  params: Params = {},
  { refreshMs = 5_000, enabled, keepPrevious }: Options = {},
) {
  return useQuery({
    queryKey: ['alertmanager', endpoint, params],
    queryFn: async ({ signal }): Promise<Envelope<T>> => {
      const read = (more: Params): Promise<T> =>
        request(`${alertmanagerPath}/${endpoint}?${encodeParams({ ...params, ...more })}`, { signal });
      try {
        return { data: await read({}) };
      } catch (error) {
        // Without a leader, a node lists its own copy of silences and notifications only with
        // partial_response=true.
        if (endpoint !== 'silences' && endpoint !== 'notifications') throw error;
        const warnings = [`This list may be out of date: ${(error as Error).message}`];
        return { data: await read({ partial_response: 'true' }), warnings };
      }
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

/** Whether the built-in Alertmanager is configured; undefined until the flags have loaded. */
export function useHasAlertmanager(): boolean | undefined {
  const { data, isFetched } = useFlags();
  const mayReadFlags = useMay('unrestricted');
  if (data) return data.data['alertmanager.config.file'] !== '';
  return isAlertmanagerOnly || isFetched || !mayReadFlags ? true : undefined;
}
