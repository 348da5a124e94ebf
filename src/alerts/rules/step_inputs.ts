/**
 * Decides whether the inputs of a missed step are complete. A sender may still hold a backlog for that time, and another
 * rule may have a gap there. The query would then look back to older samples, and record a wrong value for good.
 */
import { isStaleAt, type Matcher, type SeriesColumns } from '../../lib/model/index.ts';
import type { SeriesReader } from './types.ts';

/** A series that has been silent for this long before the first missed step, and before what the query reads, has ended. */
const silenceMs = 5 * 60_000;
/** A selector with more data than this is not checked, so its steps stay empty. */
export const readBytesMax: number = 64 << 20;
/** Two intervals between samples count as equal up to this ratio. */
const jitterMax = 1.1;

export interface PlannedRead {
  readonly matchers: readonly Matcher[];
  readonly fromMs: number;
  readonly toMs: number;
}

export interface StepInputs {
  /** What an instant query at this time selects. */
  readonly plannedReads: (expr: string, timeMs: number) => Promise<readonly PlannedRead[]>;
  /** Whether a gap between two samples of this metric may hide values: a rule writes it, or samples may arrive out of order. */
  readonly hasOpenGaps: (metricName: string) => boolean;
  /** When this node began to accept samples. */
  readonly servingSinceMs: () => number;
}

/** Whether the series has every sample up to `timeMs`. `last` is the index of its newest one by then. */
function isComplete(
  { timestamps }: SeriesColumns,
  last: number,
  timeMs: number,
  hasOpenGaps: boolean,
): boolean {
  const at = (index: number): number => timestamps[index] ?? Number.NaN;
  const hasNext = last + 1 < timestamps.length;
  // The samples of a series arrive in order.
  if (at(last) === timeMs || (hasNext && !hasOpenGaps)) return true;
  const gaps = [at(last) - at(last - 1), at(last - 1) - at(last - 2)];
  const intervalMs = Math.min(...gaps);
  if (!(Math.max(...gaps) <= intervalMs * jitterMax)) return false;
  // At its regular interval, the next sample is not due yet or has followed without a gap.
  return at(last) + intervalMs > timeMs || at(last + 1) - at(last) <= intervalMs * jitterMax;
}

/** A selector without any live series proves nothing: all of its series may be in a backlog. */
function areComplete(series: readonly SeriesColumns[], timeMs: number, inputs: StepInputs): boolean {
  let hasLive = false;
  for (const one of series) {
    const last = one.timestamps.findLastIndex((time) => time <= timeMs);
    if (last < 0 || isStaleAt(one, last)) continue;
    if (!isComplete(one, last, timeMs, inputs.hasOpenGaps(one.labels.metricName))) return false;
    hasLive = true;
  }
  return hasLive;
}

/** The times among `timesMs` at which `expr` has complete inputs. Rejects if they cannot be read. */
export async function completeTimes(
  expr: string,
  timesMs: readonly number[],
  inputs: StepInputs & { readonly readSeries: SeriesReader },
  signal: AbortSignal,
): Promise<Set<number>> {
  const complete = new Set(timesMs);
  const reads: (PlannedRead & { readonly timeMs: number })[] = [];
  for (const timeMs of timesMs) {
    const planned = await inputs.plannedReads(expr, timeMs);
    // A series that began while the node was down is known only to its sender.
    if (planned.length > 0 && timeMs < inputs.servingSinceMs()) complete.delete(timeMs);
    else reads.push(...planned.map((read) => ({ ...read, timeMs })));
  }
  const selectorOf = ({ matchers, toMs, timeMs }: (typeof reads)[number]): string =>
    `${matchers.join()} ${Math.round((timeMs - toMs) / silenceMs)}`;
  for (const same of Map.groupBy(reads, selectorOf).values()) {
    const needed = same.filter(({ timeMs }) => complete.has(timeMs));
    if (needed[0] === undefined) continue;
    const fromMs = Math.min(...needed.map((read) => Math.min(read.fromMs, read.toMs - silenceMs)));
    const toMs = Math.max(...needed.map((read) => read.toMs)) + silenceMs;
    const { series, incomplete } = await inputs.readSeries(
      needed[0].matchers,
      fromMs,
      toMs,
      signal,
      readBytesMax,
    );
    for (const read of needed)
      if (incomplete || !areComplete(series, read.toMs, inputs)) complete.delete(read.timeMs);
  }
  return complete;
}
