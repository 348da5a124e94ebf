import { hash } from 'node:crypto';
import type { MatcherSpec } from './series_scope.ts';

/** An entry of the policy's `series_limits`, as plain JSON. */
export interface SeriesLimit {
  readonly match: readonly MatcherSpec[];
  /** Each combination of these labels' values has a limit of its own. */
  readonly per: readonly string[];
  /** Active series in the whole cluster, not counting replicas. */
  readonly maxSeries: number;
}

/** A group's key is this ID and the values of the `per` labels, each after a zero byte. */
export const limitId = ({ match, per }: SeriesLimit): string =>
  hash('sha256', JSON.stringify([match, per]), 'base64url').slice(0, 8);
