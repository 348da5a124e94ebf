/** The first samples of a new cluster would be a speck on a graph of hours, so default ranges shrink to fit them. */
import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { parseDuration } from '../lib/time.ts';
import { type Envelope, request } from './client.ts';

/** A slow node must not delay the graphs. */
const deadlineMs = 2_000;
const shortRanges = '5m 15m 30m 1h 3h 6h 12h 24h'.split(' ');

/** The time of the cluster's oldest sample. It is 0 if that is unknown, and undefined while it loads. */
export function useOldestSampleMs(): number | undefined {
  return useQuery({
    queryKey: ['oldest sample'],
    queryFn: ({ signal }) =>
      request<Envelope<{ timeMs: number | null }>>(
        'api/v1/status/oldest_sample',
        { signal },
        deadlineMs,
      ).then(
        ({ data }) => data.timeMs ?? 0,
        () => 0,
      ),
    staleTime: 60_000,
  }).data;
}

/** The shortest of `ranges` that shows all samples, unless `usual` is shorter. */
export function fittedRange(usual: string, oldestMs: number, ranges = shortRanges): string {
  const fits = (rangeMs = 0) => rangeMs >= Date.now() - oldestMs && rangeMs < (parseDuration(usual) ?? 0);
  return ranges.find((range) => fits(parseDuration(range))) ?? usual;
}

/** The result stays the same while the page is open. It is undefined while it loads. */
export function useDefaultRange(usual: string, ranges?: string[]): string | undefined {
  const oldestMs = useOldestSampleMs();
  const [range, setRange] = useState<string>();
  if (range === undefined && oldestMs !== undefined) setRange(fittedRange(usual, oldestMs, ranges));
  return range;
}
