/** The times for which the cluster knows that samples are missing. */
import { useMemo } from 'react';
import { useApi } from './hooks.ts';
import type { Labels } from './types.ts';

export interface Gap {
  id: string;
  cause: string;
  description: string;
  /** Stored samples are gone, rather than never produced. */
  lost: boolean;
  /** In milliseconds. A `minTime` of 0 is an unknown start. */
  minTime: number;
  maxTime: number;
  /** Null: all. */
  shards: number[] | null;
  series: Labels[] | null;
}

export const gapColor = '#e5a50a';

export const useGaps = (enabled = true, refreshMs = 15_000) =>
  useApi<Gap[]>('cluster/gaps', {}, { enabled, refreshMs });

export const gapIdOf = (warning: string) => /see gap (\w+)$/.exec(warning)?.[1];

const none: Gap[] = [];

/** The gaps that a result warns of. The server knows which shards and series the query has read. */
export function useGapsOf(warnings: string[] = []): Gap[] {
  const ids = warnings.flatMap((warning) => gapIdOf(warning) ?? []).join();
  const gaps = useGaps(ids !== '').data?.data.filter(({ id }) => ids.split(',').includes(id));
  // Compared as text, so that a refresh of the list redraws no graph.
  const text = JSON.stringify(gaps ?? none);
  return useMemo(() => (text === '[]' ? none : JSON.parse(text)), [text]);
}
