/** What storage needs to know about a query to divide its series into parts. */
import type { Matcher } from '../labels/matcher.ts';

export interface PartsPlan {
  /** The matchers of each selector. */
  readonly selections: readonly (readonly Matcher[])[];
  /** The longest time range that is read for one series. */
  readonly spanMs: number;
  /** The fewest series that justify the overhead of a part. */
  readonly seriesMin?: number;
}
