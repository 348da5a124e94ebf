/** 0.5.0 computes a gap's ID without `backfilled` and `metricFilter`, and widens a list of jobs to one that matches nothing. */
import { type KnownGap, metricNameLabel } from '../../../lib/model/index.ts';

/** A gap that covers this one, and that a node of 0.5.0 can change. */
export function gapFor05({ backfilled: _, metricFilter: _filter, series, ...gap }: KnownGap): KnownGap {
  return series?.every((labels) => metricNameLabel in labels) ? { ...gap, series } : gap;
}
