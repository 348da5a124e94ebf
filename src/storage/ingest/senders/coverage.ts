/** Whether the stored samples of a series cover the time of a sample from a sender's backlog. */
import { levelOf, type Sample } from './sample.ts';

/** Stored samples that are up to this many intervals apart cover the time between them. */
export const gapIntervals = 1.5;
/** The largest clock skew between senders that is compensated, or one interval if that is longer. */
export const skewMsMax = 5_000;

/** How long after its last sample a sender still counts as scraping the series. */
export const silenceMsMax = (intervalMs: number): number => 2 * intervalMs + 10_000;

export interface Surroundings {
  /** The nearest stored samples. */
  readonly before: Sample | undefined;
  readonly after: Sample | undefined;
  /** 0 if unknown. */
  readonly intervalMs: number;
  readonly mayBeCounter: boolean;
  /** `before` is from the sample's sender, so their order is certain. */
  readonly followsOwn: boolean;
}

export function isCovered(sample: Sample, around: Surroundings): boolean {
  const { before, after, intervalMs } = around;
  const sinceMs = before?.isStale === false ? sample.timeMs - before.timeMs : Number.POSITIVE_INFINITY;
  const untilMs = (after?.timeMs ?? Number.POSITIVE_INFINITY) - sample.timeMs;
  if (sinceMs + untilMs <= gapIntervals * intervalMs) return true;
  if (sample.isStale) {
    // A marker is stored only after a sample of its own sender, because the other sender's backlog may
    // continue.
    if (!around.followsOwn) return true;
    // A held marker is dropped too if the series continues this soon.
    return after?.isStale === false && untilMs <= silenceMsMax(intervalMs);
  }
  if (Math.min(sinceMs, after?.isStale ? sinceMs : untilMs) <= intervalMs / 2) return true;
  const otherSenderMs = around.followsOwn ? untilMs : Math.min(sinceMs, untilMs);
  const addsReset = falls(before, sample) + falls(sample, after) > falls(before, after);
  return around.mayBeCounter && addsReset && otherSenderMs < Math.max(intervalMs, skewMsMax);
}

const falls = (from: Sample | undefined, to: Sample | undefined): number =>
  Number(from !== undefined && to !== undefined && levelOf(to) < levelOf(from));
