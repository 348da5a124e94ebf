/** Decides by its time whether and how a sample may be appended, as Prometheus' `appendable` does. Pure. */
import { deltaStartTime } from '../../../../lib/model/index.ts';
import { SampleVerdict } from './verdicts.ts';

export interface TimeRules {
  /** Past retention: samples older than this are refused. */
  readonly floorMs: number;
  /** Samples newer than this are refused. */
  readonly ceilingMs: number;
  /** How much older than the shard's newest a sample may be that comes after newer ones of its series; 0: none may. */
  readonly outOfOrderWindowMs: number;
  /** Already accepted by another node: merged at any age, never out of order. */
  readonly merge: boolean;
}

export interface Bounds {
  /** The oldest sample that is appended in order. */
  readonly minValidMs: number;
  /** The oldest sample in the out-of-order window. */
  readonly lateMs: number;
  /** Samples from here to `minValidMs` would be in order if the head had not been flushed early, so they are accepted. */
  readonly flushedEarlyMs: number;
}

/** The ways in which the head may take the sample, or the reason for refusing it. */
export function appendable(
  timeMs: number,
  startMs: number | undefined,
  rules: TimeRules,
  bounds: Bounds,
): 'inOrder' | 'anyOrder' | 'outOfOrder' | SampleVerdict {
  if (timeMs < rules.floorMs) return SampleVerdict.tooOld;
  if (timeMs > rules.ceilingMs) return SampleVerdict.tooFarInFuture;
  // See delta_totals.ts.
  if (startMs === deltaStartTime) return SampleVerdict.outOfOrder;
  const isInWindow = rules.merge || (rules.outOfOrderWindowMs > 0 && timeMs >= bounds.lateMs);
  if (timeMs >= bounds.minValidMs) return isInWindow ? 'anyOrder' : 'inOrder';
  return isInWindow || timeMs >= bounds.flushedEarlyMs ? 'outOfOrder' : SampleVerdict.tooOld;
}
