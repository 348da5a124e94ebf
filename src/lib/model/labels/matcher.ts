/**
 * Label matchers: the four tests of a PromQL selector, also used by routes, silences and the series API. An
 * absent label counts as the empty value.
 */

import { AnchoredRegex } from '../regex/anchored_regex.ts';
import { quoteMeta } from '../regex/quote_meta.ts';
import { quoteGo } from '../text/quote.ts';
import { type Labels, metricNameLabel } from './labels.ts';
import { isValidLabelName } from './names.ts';

export const MatchType = { Equal: '=', NotEqual: '!=', Regexp: '=~', NotRegexp: '!~' } as const;
export type MatchType = (typeof MatchType)[keyof typeof MatchType];

type Pattern = Pick<AnchoredRegex, 'test' | 'setMatches'>;

export class Matcher {
  readonly name: string;
  readonly type: MatchType;
  readonly value: string;
  /** The finite set of values it can match, when that is known: for lookups in an index. */
  readonly setMatches: readonly string[] | undefined;
  readonly #regex: Pattern | undefined;
  #text: string | undefined;
  #dotMatchesNewline = true;

  private constructor(type: MatchType, name: string, value: string, regex: Pattern | undefined) {
    this.type = type;
    this.name = name;
    this.value = value;
    this.#regex = regex;
    if (type === MatchType.Equal) this.setMatches = [value];
    else this.setMatches = type === MatchType.Regexp ? regex?.setMatches : undefined;
  }

  /** Throws BadRegexError for a pattern that RE2 refuses. */
  static create(type: MatchType, name: string, value: string): Matcher {
    const isRegex = type === MatchType.Regexp || type === MatchType.NotRegexp;
    return new Matcher(type, name, value, isRegex ? AnchoredRegex.compile(value) : undefined);
  }

  /** Matches exactly these values, however many and long they are. */
  static oneOf(name: string, values: ReadonlySet<string>): Matcher {
    const setMatches = [...values];
    if (setMatches.length === 1) return new Matcher(MatchType.Equal, name, setMatches.join(), undefined);
    const pattern = setMatches.map(quoteMeta).join('|');
    return new Matcher(MatchType.Regexp, name, pattern, { setMatches, test: (value) => values.has(value) });
  }

  /** The values of a matcher from `oneOf`, whose pattern may be too long to compile. */
  get listed(): readonly string[] | undefined {
    return this.#regex instanceof AnchoredRegex ? undefined : this.#regex?.setMatches;
  }

  /** Like `create`, but `.` does not match a newline, as in Alertmanager. */
  static createSingleLine(type: MatchType, name: string, value: string): Matcher {
    const matcher = Matcher.create(type, name, value);
    matcher.#dotMatchesNewline = false;
    return matcher;
  }

  /** Values without a newline keep the fast paths, which a flag in the pattern would disable. */
  #regexFor(value: string): Pattern | undefined {
    return this.#dotMatchesNewline || !value.includes('\n')
      ? this.#regex
      : AnchoredRegex.compile(`(?-s)${this.value}`);
  }

  matches(value: string): boolean {
    switch (this.type) {
      case MatchType.Equal:
        return value === this.value;
      case MatchType.NotEqual:
        return value !== this.value;
      case MatchType.Regexp:
        return this.#regexFor(value)?.test(value) === true;
      case MatchType.NotRegexp:
        return this.#regexFor(value)?.test(value) === false;
    }
  }

  matchesLabels(labels: Labels): boolean {
    return this.matches(labels.get(this.name));
  }

  /** `name="value"`, the name quoted when it is not classic. */
  toString(): string {
    this.#text ??= this.#print();
    return this.#text;
  }

  #print(): string {
    const name = isValidLabelName(this.name, 'legacy') ? this.name : quoteGo(this.name);
    return `${name}${this.type}${quoteGo(this.value)}`;
  }
}

/** Whether the label set passes every matcher. */
export function matchesAll(matchers: readonly Matcher[], labels: Labels): boolean {
  for (const matcher of matchers) if (!matcher.matchesLabels(labels)) return false;
  return true;
}

/** Matchers for all these series. Mixes of their values match too, as do extra labels not in `otherNames`. */
export function matchersCovering(series: readonly Labels[], otherNames: Iterable<string> = []): Matcher[] {
  const names = new Set(otherNames);
  for (const { flat } of series) for (let i = 0; i < flat.length; i += 2) names.add(flat[i] as string);
  return Array.from(names, (name) => Matcher.oneOf(name, new Set(series.map((labels) => labels.get(name)))));
}

/** The metric name, if the matchers fix it. */
export const metricNameOf = (matchers: readonly Matcher[]): string | undefined =>
  matchers.find(({ type, name }) => type === MatchType.Equal && name === metricNameLabel)?.value;
