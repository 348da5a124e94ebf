/** Corrects a matcher that was meant to select several values. */

import { extendsText } from '../../../lib/base/index.ts';
import { Matcher, MatchType, quoteMeta } from '../../../lib/model/index.ts';

/** The matcher with `=~`, if the pattern is valid and matches one of the values. */
export function asPattern(label: string, pattern: string, values: readonly string[]): Matcher | undefined {
  try {
    const matcher = Matcher.create(MatchType.Regexp, label, pattern);
    return values.some((one) => matcher.matches(one)) ? matcher : undefined;
  } catch {
    return undefined;
  }
}

function* attempts(
  { type, value }: Matcher,
  values: readonly string[],
): Generator<[pattern: string, hint: string]> {
  if (type === MatchType.Equal) {
    yield [value, 'A regular expression needs =~ instead of =.'];
    const longer = values.filter((one) => extendsText(one, value));
    const beginnings = new Set(longer.map((one) => `${quoteMeta(one.slice(0, value.length + 1))}.*`));
    if (longer.length > 1) yield [[...beginnings].join('|'), `${longer.length} values begin with it.`];
  } else if (type === MatchType.Regexp) {
    const inner = value.includes('|') ? `(${value})` : value;
    for (const pattern of [`${inner}.*`, `.*${inner}`, `.*${inner}.*`])
      yield [
        pattern,
        'A regular expression is anchored: it must match the whole value, so add .* for the rest.',
      ];
  }
}

/** For a matcher that matches none of the values. */
export function withPattern(
  old: Matcher,
  values: readonly string[],
): { matcher: Matcher; hint: string } | undefined {
  for (const [pattern, hint] of old.matches('') ? [] : attempts(old, values)) {
    const matcher = asPattern(old.name, pattern, values);
    if (matcher !== undefined) return { matcher, hint };
  }
  return undefined;
}
