import type { Pace } from '../../../../lib/base/index.ts';
import {
  type Labels,
  Matcher,
  MatchType,
  metricNameLabel,
  setStaleNaN,
} from '../../../../lib/model/index.ts';
import type { HeadStore } from '../../memory/head_store.ts';

const marker = new Float64Array(1);
setStaleNaN(marker, 0);
const up = [Matcher.create(MatchType.Equal, metricNameLabel, 'up')];

export interface ActiveSeriesRequest {
  readonly shard: number;
  readonly matchers: readonly Matcher[];
  readonly sinceMs: number;
  /** Takes a sample: one of about this many series. */
  readonly stride?: number;
  /** Also visits stale series whose target still exists, until two successful scrapes have lacked them. */
  readonly includesUnconfirmed?: boolean;
  /** Also visits all stale series. */
  readonly includesStale?: boolean;
  readonly visit: (labels: Labels) => void;
}

/** Visits the series whose newest sample is from `sinceMs` on and no staleness marker. */
export async function visitActiveSeries(
  head: HeadStore,
  {
    shard,
    matchers,
    sinceMs,
    stride = 1,
    includesUnconfirmed = false,
    includesStale = false,
    visit,
  }: ActiveSeriesRequest,
  pace: Pace,
): Promise<void> {
  const refs = head.churn.recentRefs(shard, matchers, sinceMs);
  let confirmed: Map<string, number> | undefined;
  const isUnconfirmed = (ref: number, markedMs: number): boolean => {
    confirmed ??= confirmedTimes(head, shard, sinceMs);
    return markedMs > (confirmed.get(targetOf(head.labelsOf(ref) as Labels)) ?? markedMs);
  };
  for (let at = 0; at < refs.length; at += stride) {
    // The offset varies, because the labels of a target's series repeat in cycles.
    const ref = refs[at + (((at / stride) * 7919) % stride)] ?? -1;
    const newest = includesStale ? undefined : head.sample(ref);
    const labels = includesStale ? head.labelsOf(ref) : undefined;
    if (labels !== undefined) visit(labels);
    if (newest !== undefined) {
      const isStale =
        newest.histogram?.isStale ??
        (Number.isNaN(newest.value) && head.holds(ref, newest.timeMs, marker, 0));
      head.endAppends();
      if (!isStale || (includesUnconfirmed && isUnconfirmed(ref, newest.timeMs)))
        visit(head.labelsOf(ref) as Labels);
    }
    const rest = pace.pauseIfDue();
    if (rest !== undefined) await rest;
  }
}

const targetOf = (labels: Labels): string => `${labels.get('job')}\0${labels.get('instance')}`;

/** For each target that still exists, the time of its last successful scrape but one. */
function confirmedTimes(head: HeadStore, shard: number, sinceMs: number): Map<string, number> {
  const times = new Map<string, number>();
  for (const { labels, timestamps, values } of head.select(shard, up, sinceMs, Number.MAX_SAFE_INTEGER)) {
    if (Number.isNaN(values.at(-1))) continue;
    const timeMs = timestamps.filter((_, i) => values[i] === 1).at(-2) ?? Number.NEGATIVE_INFINITY;
    const target = targetOf(labels);
    times.set(target, Math.min(timeMs, times.get(target) ?? timeMs));
  }
  return times;
}
