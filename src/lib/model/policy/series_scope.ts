/** A set of series given by selectors, as plain data: what a restricted user or a tenant may read or write. */
import type { Labels } from '../labels/labels.ts';
import { Matcher, MatchType, matchesAll } from '../labels/matcher.ts';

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

/** Splits a regular expression at `|`. Returns undefined unless every `|` is certain to be at the top level. */
const alternativesOf = ({ type, value }: MatcherSpec): string[] | undefined =>
  type === MatchType.Regexp && !/[([\\]/.test(value) ? value.split('|') : undefined;

function hasAlternativesOf(wide: MatcherSpec, narrow: MatcherSpec): boolean {
  const all = new Set(alternativesOf(wide));
  return alternativesOf(narrow)?.every((one) => all.has(one)) === true;
}

/**
 * Whether every series that passes all `matchers` is in the scope. It errs on the side of false: one selector must
 * follow from them, each of its matchers from an equal one, or one with fewer alternatives or a finite set of values.
 */
export function isWithinScope(matchers: readonly Matcher[], scope: SeriesScope): boolean {
  const follows = (wanted: Matcher): boolean =>
    matchers.some(
      ({ name, type, value, setMatches }) =>
        name === wanted.name &&
        ((type === wanted.type && value === wanted.value) ||
          (setMatches?.every((one) => wanted.matches(one)) ??
            hasAlternativesOf(wanted, { name, type, value }))),
    );
  return compileScope(scope).some((selector) => selector.every(follows));
}

/** As `{team=~"a|b"}` is within `{team="a"} or {team="b"}`. Only one matcher is split, which bounds the work. */
const isWithinSeveral = (matchers: readonly Matcher[], scope: SeriesScope): boolean =>
  scope.length > 1 &&
  matchers.some((matcher, at) =>
    alternativesOf(matcher)?.every((one) =>
      isWithinScope(matchers.with(at, Matcher.create(matcher.type, matcher.name, one)), scope),
    ),
  );

/** Whether every series of `inner` is in `outer`. It errs on the side of false, like `isWithinScope`. */
export const isSubscope = (inner: SeriesScope, outer: SeriesScope): boolean =>
  compileScope(inner).every((matchers) => isWithinScope(matchers, outer) || isWithinSeveral(matchers, outer));

export const isSameScope = (a: SeriesScope, b: SeriesScope): boolean => isSubscope(a, b) && isSubscope(b, a);

/** A selector of another scope that a series can match without leaving its own. */
export interface Overlap {
  readonly selector: readonly Matcher[];
  /** Its matchers that follow from none of the own selectors. Never empty. */
  readonly foreign: readonly Matcher[];
}

/** Where `own` can reach into `other` by setting labels. It errs on the side of an overlap. */
export function overlapsOf(own: SeriesScope, other: SeriesScope): Overlap[] {
  const selectors = compileScope(own);
  const excludes = (a: Matcher, b: Matcher): boolean =>
    a.name === b.name && a.setMatches?.some((value) => b.matches(value)) === false;
  const areDisjoint = (one: readonly Matcher[], another: readonly Matcher[]): boolean =>
    one.some((a) => another.some((b) => excludes(a, b) || excludes(b, a)));
  return compileScope(other)
    .filter((selector) => !selectors.every((one) => areDisjoint(one, selector)))
    .map((selector) => ({
      selector,
      foreign: selector.filter((matcher) => !selectors.some((one) => isWithinScope(one, [[matcher]]))),
    }))
    .filter(({ foreign }) => foreign.length > 0);
}
