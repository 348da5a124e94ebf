/** Results of series and label lookups, with estimates of their memory. */
import { type PageOptions, SortedPage } from '../base/index.ts';
import type { Labels } from './labels.ts';

/** Without the strings, which label sets share. */
export const labelSetBytes = ({ size }: Labels): number => 150 + size * 16;

export const labelTextBytes = ({ length }: string): number => 48 + length;

export function seriesPage(
  options: PageOptions<Labels>,
  compare: (a: Labels, b: Labels) => number = (a, b) => a.compare(b),
): SortedPage<Labels> {
  return new SortedPage(compare, labelSetBytes, options);
}
