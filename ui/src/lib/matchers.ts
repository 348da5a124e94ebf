import { quoteMeta } from '../../../src/lib/model/browser.ts';
import type { Labels, Matcher } from '../api/types.ts';

export const quoteName = (name: string) => (/^[a-zA-Z_]\w*$/.test(name) ? name : quote(name));

/** Uses only the escapes that PromQL and Alertmanager have in common. */
const quote = (text: string) => `"${text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;

const quoted = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`/.source;
const whollyQuoted = new RegExp(`^(?:${quoted})$`, 's');
const isQuoted = (text: string) => whollyQuoted.test(text);

function unquote(text: string): string {
  if (!isQuoted(text)) return text;
  if (text.startsWith('`')) return text.slice(1, -1);
  return text.slice(1, -1).replace(/\\(["'\\n])/g, (_, char) => (char === 'n' ? '\n' : char));
}

export const equals = (name: string, value: string): Matcher => ({
  name,
  value,
  isEqual: true,
  isRegex: false,
});
export const matchersOf = (labels: Labels) =>
  Object.entries(labels).map(([name, value]) => equals(name, value));

export function operatorOf({ isEqual, isRegex }: Matcher): string {
  const [positive, negative] = isRegex ? ['=~', '!~'] : ['=', '!='];
  return isEqual ? positive : negative;
}

export const formatMatcher = (matcher: Matcher) =>
  quoteName(matcher.name) + operatorOf(matcher) + quote(matcher.value);

export const formatMatchers = (matchers: Matcher[]) => matchers.map(formatMatcher).join(', ');

/** The series as a valid PromQL selector. */
export function seriesName({ __name__: name, ...labels }: Labels): string {
  const pairs = formatMatchers(matchersOf(labels));
  if (name === undefined) return `{${pairs}}`;
  if (/^[a-zA-Z_:][\w:]*$/.test(name)) return pairs ? `${name}{${pairs}}` : name;
  return `{${quote(name)}${pairs && `, ${pairs}`}}`;
}

const token = new RegExp(
  String.raw`(${quoted}|[^\s,{}=!~"']+)\s*(=~|!~|!=|=)\s*(${quoted}|[^\s,{}"'~=][^\s,{}"=]*)|${quoted}|[^\s,{}]+`,
  'gs',
);

/** A quoted phrase is one word. */
interface Word {
  text: string;
  isQuoted: boolean;
}

/** Splits text into label matchers and the words that are not matchers. Braces, commas and quotes are optional. */
export function parseFilter(text: string): { matchers: Matcher[]; words: Word[] } {
  const matchers: Matcher[] = [];
  const words: Word[] = [];
  for (const [word, name, operator = '', value = ''] of text.matchAll(token)) {
    if (name === undefined) words.push({ text: unquote(word), isQuoted: isQuoted(word) });
    else
      matchers.push({
        name: unquote(name),
        value: unquote(value),
        isEqual: operator[0] === '=',
        isRegex: operator[1] === '~',
      });
  }
  return { matchers, words };
}

/** A fully anchored pattern, or undefined if it is invalid. */
export function anchoredRegex(pattern: string): RegExp | undefined {
  const body = pattern.replace(/^\(\?i\)/, '');
  try {
    return new RegExp(`^(?:${body})$`, body === pattern ? 's' : 'si');
  } catch {
    return undefined;
  }
}

export const labelValue = (labels: Labels, name: string) =>
  Object.hasOwn(labels, name) ? (labels[name] ?? '') : '';

/** Every matcher must hold for the labels, and every word must occur in the labels or the extra text. */
export function compileFilter(text: string): (labels: Labels, extra?: string) => boolean {
  const { matchers, words } = parseFilter(text);
  const needles = words.map((word) => word.text.toLowerCase());
  const tests = matchers.map(({ name, value, isEqual, isRegex }) => {
    const regex = isRegex ? anchoredRegex(value) : undefined;
    return (labels: Labels) =>
      (regex?.test(labelValue(labels, name)) ?? labelValue(labels, name) === value) === isEqual;
  });
  return (labels, extra = '') => {
    if (!tests.every((test) => test(labels))) return false;
    if (needles.length === 0) return true;
    const haystack = `${Object.entries(labels)
      .map(([name, value]) => `${name}=${value}`)
      .join('\n')}\n${extra}`.toLowerCase();
    return needles.every((needle) => haystack.includes(needle));
  };
}

/** For texts without labels: the whole filter is one phrase, with or without quotes. */
export const containsPhrase = (text: string, filter: string) =>
  text.toLowerCase().includes(unquote(filter.trim()).toLowerCase());

export function withMatcher(filter: string, name: string, value: string): string {
  const matcher = formatMatcher(equals(name, value));
  const isPresent = parseFilter(filter).matchers.map(formatMatcher).includes(matcher);
  return isPresent ? filter : `${filter} ${matcher}`.trim();
}

/** The series of `match` that have `label`; either may be empty. Undefined if that is no selector. */
export function selectorOf(match: string, label: string): string | undefined {
  const { matchers, words } = parseFilter(match);
  if (label && matchers.every(({ name }) => name !== label))
    matchers.push({ ...equals(label, ''), isEqual: false });
  const isMetricName = (word: Word) => (word.isQuoted ? word.text !== '' : /^[\w:.]+$/.test(word.text));
  if (words.length > 1 || !words.every(isMetricName)) return undefined;
  const all = [...words.map(({ text }) => equals('__name__', text)), ...matchers];
  return all.length > 0 ? `{${formatMatchers(all)}}` : undefined;
}

export const isSubset = (part: Labels, whole: Labels) =>
  Object.entries(part).every(([name, value]) => labelValue(whole, name) === value);

export function oneOf(name: string, values: string[]): Matcher {
  if (values.length === 1) return equals(name, values[0] ?? '');
  const value = values.map(quoteMeta).join('|');
  return { name, value, isEqual: true, isRegex: true };
}
