import { Labels, type SeriesColumns } from '../../../lib/model/index.ts';
import { parseSelector } from '../../promql/index.ts';

interface Timing {
  readonly endMs: number;
  readonly intervalMs?: number;
  readonly minutes?: number;
}

/** `valueAt` takes the minutes before the end, and returns undefined where the series has no sample. */
export function seriesOf(
  selector: string,
  valueAt: (minutesAgo: number) => number | undefined,
  { endMs, intervalMs = 15_000, minutes = 90 }: Timing,
): SeriesColumns {
  const samples: [number, number][] = [];
  for (let agoMs = minutes * 60_000; agoMs >= 0; agoMs -= intervalMs) {
    const value = valueAt(agoMs / 60_000);
    if (value !== undefined) samples.push([endMs - agoMs, value]);
  }
  return {
    labels: Labels.fromPairs(parseSelector(selector).map(({ name, value }) => [name, value] as const)),
    timestamps: Float64Array.from(samples, ([time]) => time),
    values: Float64Array.from(samples, ([, value]) => value),
  };
}

/** A counter that grows by `before` each second, and by `after` in the last `minutes`. */
export const counter =
  (before: number, after: number = before, minutes = 10): ((minutesAgo: number) => number) =>
  (ago) =>
    60 * (before * (1_000 - Math.max(ago, minutes)) + after * Math.max(0, minutes - ago));
