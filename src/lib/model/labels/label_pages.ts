/** Results of series and label lookups, with estimates of their memory. */
import { endsStep, type PageOptions, SortedPage, type Steps } from '../../base/index.ts';
import { compareBytes, type Labels } from './labels.ts';

/** Excludes the strings, which label sets share. */
export const labelSetBytes = ({ size }: Labels): number => 150 + size * 16;

export const labelTextBytes = ({ length }: string): number => 48 + length;

export function seriesPage(
  options: PageOptions<Labels>,
  compare: (a: Labels, b: Labels) => number = (a, b) => a.compare(b),
): SortedPage<Labels> {
  return new SortedPage(compare, labelSetBytes, options);
}

/** Without surrogates, JavaScript's string order is byte order, and several times faster than `compareBytes`. */
const surrogate = /[\ud800-\udfff]/;

/** Label names or values in byte order. */
export function textPage(options: PageOptions<string>): Pick<SortedPage<string>, 'add' | 'sorted'> {
  let hasSurrogates = false;
  const compare = (a: string, b: string): number => {
    if (hasSurrogates) return compareBytes(a, b);
    return a < b ? -1 : Number(a !== b);
  };
  const page = new SortedPage(compare, labelTextBytes, options);
  return {
    *add(texts): Steps<void> {
      for (let i = 0; i < texts.length && !hasSurrogates; i++) {
        hasSurrogates = surrogate.test(texts[i] as string);
        if (endsStep(i)) yield;
      }
      yield* page.add(texts);
    },
    sorted: () => page.sorted(),
  };
}
