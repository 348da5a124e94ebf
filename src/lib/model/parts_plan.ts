/** What a storage must know of a query to divide its series into parts. */
import type { Matcher } from './matcher.ts';

export interface PartsPlan {
  /** The matchers of each selector. */
  readonly selections: readonly (readonly Matcher[])[];
  /** The longest time range of samples that a series comes with. */
  readonly spanMs: number;
  /** A part with fewer series is not worth the work that each part takes. */
  readonly seriesMin?: number;
}
