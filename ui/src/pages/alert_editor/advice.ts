/** What the stored data says about a draft: a first threshold, and ranges that hold too few samples. */
import type { Series } from '../../api/types.ts';
import { formatDuration, parseDuration } from '../../lib/time.ts';
import type { SelectorUse } from '../query/expression.ts';

/** The value without the digits that are finer than `precision`. */
export function roundTo(value: number, precision: number): string {
  const unit = 10 ** Math.ceil(Math.log10(precision));
  return String(Number((unit > 0 ? Math.round(value / unit) * unit : value).toPrecision(12)));
}

/** Halfway between the usual values and the most extreme one, or a tenth beyond if they are the same. */
export function suggestedThreshold(values: number[], operator: string): string {
  const sign = operator.startsWith('<') ? -1 : 1;
  const sorted = values.toSorted((a, b) => sign * (a - b));
  const [usual = 0, extreme = 0] = [sorted[Math.floor(0.95 * sorted.length)], sorted.at(-1)];
  const margin = Math.abs(extreme - usual) / 2 || Math.abs(usual) / 10;
  return roundTo(usual + sign * margin, margin / 10);
}

/** The median distance between raw samples, which also covers pushed series and jobs with their own interval. */
export function sampleIntervalMs(result: Series[]): number | undefined {
  const gaps = result.flatMap(({ values, histograms }) => {
    const times = (values ?? histograms ?? []).map(([time]) => time);
    return times.slice(1).map((time, at) => time - (times[at] ?? 0));
  });
  const median = gaps.sort((a, b) => a - b)[gaps.length >> 1];
  return median && 1000 * (Math.round(median) || median);
}

const needsTwoSamples =
  /^(i?rate|increase|i?delta|deriv|predict_linear|changes|resets|double_exponential_smoothing)$/;

export function rangeAdvice(
  { range, calls: [call = ''] }: SelectorUse,
  intervalMs: number,
): string | undefined {
  const samples = (parseDuration(range) ?? Number(range) * 1000) / intervalMs;
  const needed = needsTwoSamples.test(call) ? 2 : 1;
  if (!(samples < needed + 1)) return undefined;
  const effect = samples < needed ? 'the range often holds too few' : 'one missed scrape leaves too few';
  return `Samples are ${formatDuration(intervalMs)} apart and ${call}() needs ${needed}, so ${effect}. Use [${formatDuration(2 * needed * intervalMs)}] or more.`;
}
