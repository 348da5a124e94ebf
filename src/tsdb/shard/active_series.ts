import { type Labels, type Matcher, setStaleNaN } from '../../model/index.ts';
import type { Pace } from '../block/pace.ts';
import type { HeadStore } from '../memory/head_store.ts';

const marker = new Float64Array(1);
setStaleNaN(marker, 0);

export interface ActiveSeriesRequest {
  readonly shard: number;
  readonly matchers: readonly Matcher[];
  readonly sinceMs: number;
  /** Takes a sample: one of about this many series. */
  readonly stride?: number;
  readonly visit: (labels: Labels) => void;
}

/** Visits the series whose newest sample is from `sinceMs` on and no staleness marker. */
export async function visitActiveSeries(
  head: HeadStore,
  { shard, matchers, sinceMs, stride = 1, visit }: ActiveSeriesRequest,
  pace: Pace,
): Promise<void> {
  const refs = head.churn.recentRefs(shard, matchers, sinceMs);
  for (let at = 0; at < refs.length; at += stride) {
    // The offset varies, because the labels of a target's series repeat in cycles.
    const ref = refs[at + (((at / stride) * 7919) % stride)] ?? -1;
    const newest = head.sample(ref);
    const hasEnded =
      newest === undefined || (Number.isNaN(newest.value) && head.holds(ref, newest.timeMs, marker, 0, null));
    if (!hasEnded) visit(head.labelsOf(ref) as Labels);
    const rest = pace.pause();
    if (rest !== undefined) await rest;
  }
}
