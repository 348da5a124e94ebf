/** The days of a long block on which a series has no sample, between its first and last: a bit for each, from the block's first day. */
import { lowerBound } from '../../../../lib/model/index.ts';
import { compactedBlockRangeMs } from '../limits.ts';

export interface SeriesTimes {
  readonly minTimeMs: number;
  readonly maxTimeMs: number;
}

const dayOf = (timeMs: number): number => Math.floor(timeMs / compactedBlockRangeMs);

export function absentDaysOf(times: Float64Array, count: number, blockStartMs: number): number {
  let absent = 0;
  for (let day = dayOf(times[0] as number) + 1; day < dayOf(times[count - 1] as number); day++) {
    const next = times[lowerBound(times, 0, count, day * compactedBlockRangeMs)] as number;
    if (dayOf(next) > day) absent |= 1 << (day - dayOf(blockStartMs));
  }
  return absent;
}

/** The series' time without its absent days. */
export function presentTimes(
  { minTimeMs, maxTimeMs }: SeriesTimes,
  absent: number,
  blockStartMs: number,
): SeriesTimes[] {
  const spans: SeriesTimes[] = [];
  let fromMs = minTimeMs;
  for (let bit = 0; bit < 32 && absent >>> bit !== 0; bit++) {
    if ((absent & (1 << bit)) === 0) continue;
    const dayMs = (dayOf(blockStartMs) + bit) * compactedBlockRangeMs;
    if (fromMs < dayMs) spans.push({ minTimeMs: fromMs, maxTimeMs: dayMs - 1 });
    fromMs = dayMs + compactedBlockRangeMs;
  }
  return [...spans, { minTimeMs: fromMs, maxTimeMs }];
}
