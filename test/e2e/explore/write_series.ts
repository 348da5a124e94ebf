import type { SeriesColumns, WriteBatch } from '../../../src/lib/model/index.ts';

/** The samples from `fromMs` until before `toMs`. */
export function batchOf(
  series: readonly SeriesColumns[],
  fromMs = 0,
  toMs: number = Number.POSITIVE_INFINITY,
): WriteBatch {
  const [refs, times, values]: [number[], number[], number[]] = [[], [], []];
  for (const [ref, one] of series.entries()) {
    for (let at = 0; at < one.timestamps.length; at++) {
      const time = one.timestamps[at] as number;
      if (time < fromMs || time >= toMs) continue;
      refs.push(ref);
      times.push(time);
      values.push(one.values[at] as number);
    }
  }
  return {
    series: series.map(({ labels }) => labels),
    refs: Uint32Array.from(refs),
    timestamps: Float64Array.from(times),
    values: Float64Array.from(values),
  };
}
