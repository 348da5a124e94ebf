import { useQuery } from '@tanstack/react-query';
import { get } from '../../api/client.ts';
import { useApi } from '../../api/hooks.ts';
import type { Metadata } from './expression.ts';

const metricsMax = 8;

export const useAllMetadata = (enabled = true) =>
  useApi<Metadata>('metadata', { limit_per_metric: 1 }, { enabled });

/** The metadata of a few metrics and of their families; undefined while it loads. */
export function useMetadata(metrics: string[]): Metadata | undefined {
  const names = [
    ...new Set(
      metrics.slice(0, metricsMax).flatMap((name) => [name, name.replace(/_(bucket|count|sum|total)$/, '')]),
    ),
  ];
  return useQuery({
    queryKey: ['metadata', names],
    queryFn: async ({ signal }): Promise<Metadata> => {
      const found = await Promise.all(
        names.map((metric) => get<Metadata>('metadata', { metric, limit_per_metric: 1 }, signal)),
      );
      return Object.assign({}, ...found.map(({ data }) => data));
    },
    staleTime: 60_000,
  }).data;
}
