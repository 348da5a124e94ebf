/** A set of series given by selectors, as plain data: what a restricted user or a tenant may read or write. */
import type { Labels } from '../labels/labels.ts';
import { Matcher, matchesAll } from '../labels/matcher.ts';

export type MatcherSpec = Pick<Matcher, 'type' | 'name' | 'value'>;

/** The series that pass all matchers of at least one selector. */
export type SeriesScope = readonly (readonly MatcherSpec[])[];

export function compileScope(scope: SeriesScope): Matcher[][] {
  return scope.map((selector) => selector.map(({ type, name, value }) => Matcher.create(type, name, value)));
}

export function scopeTest(scope: SeriesScope): (labels: Labels) => boolean {
  const selectors = compileScope(scope);
  return (labels) => selectors.some((matchers) => matchesAll(matchers, labels));
}

/** For messages, such as `{team="shop"} or {namespace="shop"}`. */
export function scopeText(scope: SeriesScope): string {
  return compileScope(scope)
    .map((matchers) => `{${matchers.join(', ')}}`)
    .join(' or ');
}

/**
 * Whether every series that passes all `matchers` is in the scope. It errs on the side of false: one selector must
 * follow from them, each of its matchers from an equal one or from one with a finite set of values.
 */
export function isWithinScope(matchers: readonly Matcher[], scope: SeriesScope): boolean {
  const follows = (wanted: Matcher): boolean =>
    matchers.some(
      ({ name, type, value, setMatches }) =>
        name === wanted.name &&
        ((type === wanted.type && value === wanted.value) ||
          setMatches?.every((one) => wanted.matches(one)) === true),
    );
  return compileScope(scope).some((selector) => selector.every(follows));
}

/** Whether every series of `inner` is in `outer`. It errs on the side of false, like `isWithinScope`. */
export const isSubscope = (inner: SeriesScope, outer: SeriesScope): boolean =>
  compileScope(inner).every((matchers) => isWithinScope(matchers, outer));
