import type { Labels } from '../../lib/model/index.ts';
import { SeriesApartError } from '../../lib/promql/index.ts';
import type { Storage } from './types.ts';

/** A storage whose selections, and those of all its parts, go through `select`. */
export function wrappedStorage(
  inner: Storage,
  select: (inner: Storage, ...args: Parameters<Storage['select']>) => ReturnType<Storage['select']>,
): Required<Storage> {
  const wrap = (part: Storage): Storage => wrappedStorage(part, select);
  return {
    select: (request, signal) => select(inner, request, signal),
    parts: (plan) => (inner.parts?.(plan) ?? []).map(wrap),
    split: async (plan) => ((await inner.split?.(plan)) ?? []).map(wrap),
  };
}

/** A storage that rejects with SeriesApartError when it reads a series that the fragment cannot evaluate per shard. */
export function refusingStorage(storage: Storage, isRefused: (labels: Labels) => boolean): Required<Storage> {
  return wrappedStorage(storage, async (inner, request, signal) => {
    const series = await inner.select(request, signal);
    if (series.some(({ labels }) => isRefused(labels))) throw new SeriesApartError();
    return series;
  });
}
