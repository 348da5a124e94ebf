/** How long a rule was firing or pending, and the range that shows an alert well. */
import { formatDuration, parseDuration } from '../../lib/time.ts';

export const historyRanges = ['2m', '15m', '1h', '6h', '1d', '1w'];

/** The shortest range in which at least half of the graph is the time before the alert. */
export const rangeFor = (ageMs: number) =>
  historyRanges.find((range) => (parseDuration(range) ?? 0) >= 2 * ageMs) ?? '1w';

/** States are counted at this resolution, which is much finer than the graph's step. */
export const resolutionSeconds = (rangeMs: number) => Math.ceil(rangeMs / 1000 / 8_640);

export function stateTime(count: number, resolution: number): string {
  if (count === 0) return `less than ${formatDuration(resolution * 1000)}`;
  return `${resolution > 1 ? 'about ' : ''}${formatDuration(count * resolution * 1000, 2)}`;
}
