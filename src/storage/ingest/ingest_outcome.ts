/** The summed outcome of batches. */
import {
  type AppendOutcome,
  emptyOutcome as emptyAppendOutcome,
  SampleVerdict,
  whileDividing,
} from '../tsdb/index.ts';
import { noVerdict } from './batch_split.ts';

export function emptyOutcome(): IngestOutcome {
  return { ...emptyAppendOutcome(), unavailable: 0 };
}

/** Adds all but the verdicts, whose places only the caller knows. */
export function addOutcome(sum: IngestOutcome, one: AppendOutcome & Partial<IngestOutcome>): void {
  // The message of a limit names its remedy, so it goes before other errors.
  if (one.limited > 0 && sum.limited === 0 && one.firstError !== undefined) sum.firstError = one.firstError;
  sum.appended += one.appended;
  sum.duplicates += one.duplicates;
  sum.outOfOrder += one.outOfOrder;
  sum.tooOld += one.tooOld;
  sum.tooFarInFuture += one.tooFarInFuture;
  sum.conflicts += one.conflicts;
  sum.limited += one.limited;
  sum.exemplarsRefused += one.exemplarsRefused;
  sum.exemplarsOutOfOrder += one.exemplarsOutOfOrder;
  sum.unavailable += one.unavailable ?? 0;
  if (one.firstError !== undefined) sum.firstError ??= one.firstError;
  if (one.unavailableReason !== undefined) sum.unavailableReason = one.unavailableReason;
  if (one.isHeld === true) sum.isHeld = true;
  if (one.isDeferred === true) sum.isDeferred = true;
  if (one.needsRetry === true) sum.needsRetry = true;
}

/** The sender has to repeat the deferred samples, like those whose shard is unavailable. */
export function countDeferredAsUnavailable(outcome: IngestOutcome): void {
  const { verdicts, limited } = outcome;
  if (verdicts === undefined || limited === 0) return;
  for (let at = 0; at < verdicts.length; at++) {
    if (verdicts[at] !== SampleVerdict.deferred) continue;
    verdicts[at] = noVerdict;
    outcome.limited--;
    outcome.unavailable++;
  }
  if (outcome.limited < limited) [outcome.isDeferred, outcome.unavailableReason] = [true, whileDividing()];
}

/** The outcome of routing a batch to the owners of its series. */
export interface IngestOutcome extends AppendOutcome {
  /** Samples whose owner could not be reached in time: to be sent again. */
  unavailable: number;
  unavailableReason?: string;
  /** Some of the unavailable samples only wait until the nodes have divided a series limit. */
  isDeferred?: true;
  /** One SampleVerdict per sample of the batch, 255 for a sample whose shard gave none; absent when all are ok. */
  verdicts?: Uint8Array;
  /** An append that timed out may still read the batch, so its columns must not be reused. */
  isHeld?: true;
  /** Set for a forwarded write, which is not retried here, if another attempt may succeed. */
  needsRetry?: true;
}
