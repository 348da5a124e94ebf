import type { Rule } from './rule.ts';
import type { Round, VectorSample } from './types.ts';

/** One evaluation of a group. */
export interface Step {
  readonly slotMs: number;
  /** On the monotonic clock. */
  readonly startMs: number;
  readonly signal: AbortSignal;
  readonly round: Round;
  readonly sends: Promise<unknown>[];
  /** The rules whose results wait to be written. */
  readonly unwritten: RuleRun[];
  samplesWritten: number;
}

/** One rule's part in a step. */
export interface RuleRun {
  readonly index: number;
  readonly rule: Rule;
  readonly wasFailing: boolean;
  /** When its query began, on the monotonic clock and on the wall clock. */
  readonly startMs: number;
  readonly beganMs: number;
  samples: readonly VectorSample[];
  durationMs: number;
}
