import type { Rule } from './rule.ts';
import type { Round, VectorSample } from './types.ts';

/** One evaluation of a group. */
export interface Step {
  readonly slotMs: number;
  /** Only a retry of held rules has this: the evaluation that it repeats. Its own `slotMs` is the time of the retry. */
  readonly retriedSlotMs?: number | undefined;
  /** On the monotonic clock. */
  readonly startMs: number;
  readonly signal: AbortSignal;
  readonly round: Round;
  readonly sends: Promise<unknown>[];
  /** The rules whose results wait to be written. */
  readonly unwritten: RuleRun[];
  samplesWritten: number;
  /** Only the step of a large rule has this. Resolves when its results are stored, or it has failed. */
  readonly stored?: Promise<void>;
}

/** One rule's part in a step. */
export interface RuleRun {
  readonly index: number;
  readonly rule: Rule;
  readonly wasFailing: boolean;
  /** On the monotonic clock. */
  readonly startMs: number;
  samples: readonly VectorSample[];
  durationMs: number;
  /** The rule is held, and writes its alerts only because some of them may have started or fired. */
  readonly isHeld?: true;
}
