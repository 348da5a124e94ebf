/** The policy's `retention` and `downsampling`, as plain JSON. */
import type { MatcherSpec } from './series_scope.ts';

export interface RetentionRule {
  readonly match: readonly MatcherSpec[];
  readonly timeMs: number;
}

export interface DownsamplingRule {
  readonly match: readonly MatcherSpec[];
  readonly afterMs: number;
  /** Must divide a day evenly. */
  readonly resolutionMs: number;
}

export interface HistoryRules {
  /** The first entry that matches a series applies; other series follow the node's retention. */
  readonly retention?: readonly RetentionRule[] | undefined;
  readonly downsampling?: readonly DownsamplingRule[] | undefined;
}

/** The rules in force, with the grace period of their last change. */
export interface HistoryInForce extends HistoryRules {
  /** Until this time, no stored bytes are removed because of the rules. */
  readonly graceEndMs: number;
  /** The longest retention of the previous rules. It applies until the grace period ends. */
  readonly formerLongestMs: number;
}

/** 0 without entries. */
export function longestRetentionMs({ retention = [] }: HistoryRules): number {
  return Math.max(0, ...retention.map(({ timeMs }) => timeMs));
}

/** The longest time that a node keeps any series. 0 means no limit, for `nodeRetentionMs` and the result. */
export function keptMs(nodeRetentionMs: number, ...longestMs: readonly number[]): number {
  const longest = Math.max(nodeRetentionMs, ...longestMs);
  return nodeRetentionMs === 0 || longest >= Number.MAX_SAFE_INTEGER ? 0 : longest;
}
