/** Replaces variables in queries, titles and links as Grafana does. */
import { quoteMeta } from '../../lib/model/browser.ts';

export interface Value {
  readonly values: readonly string[];
  /** How a query gets the values: `regex` if the variable allows several; `raw` for a custom "All" and built-in ones. */
  readonly escaping: 'string' | 'regex' | 'raw';
  /** What titles show, if not the values. */
  readonly texts?: readonly string[];
  /** What a `var-NAME` parameter holds, if not the values. */
  readonly selected?: readonly string[];
}

export interface Values {
  get(name: string): Value | undefined;
}

export const rawValue = (text: string | number): Value => ({ values: [String(text)], escaping: 'raw' });

/** Looks a name up in each of `layers` in turn. */
export const layered = (...layers: readonly Values[]): Values => ({
  get: (name) => layers.reduce<Value | undefined>((found, layer) => found ?? layer.get(name), undefined),
});

const reference = /\$(\w+)|\$\{(\w+(?:[.[][^:}]+)?)(?::([^}]+))?\}|\[\[(\w+)(?::(\w+))?\]\]/g;

export const referencesIn = (text: string): string[] =>
  Array.from(text.matchAll(reference), (match) => match[1] ?? match[2] ?? match[4] ?? '');

export const renameReferences = (text: string, names: ReadonlyMap<string, string>): string =>
  text.replace(reference, (whole) => whole.replace(/\w+/, (name) => names.get(name) ?? name));

const knownFormat =
  /^(text|html|queryparam|percentencode|raw|csv|pipe|regex|glob|json|doublequote|singlequote|date(:(iso|seconds|ms))?)$/;

export const unknownFormatsIn = (text: string): string[] =>
  Array.from(text.matchAll(reference), (match) => match[3] ?? match[5] ?? 'raw').filter(
    (format) => !knownFormat.test(format),
  );

const inString = (text: string): string => text.replace(/[\\"]/g, '\\$&');
const inUrl = (text: string): string => encodeURIComponent(text.toWellFormed());
const inHtml = (text: string): string => text.replace(/[&<>"']/g, (char) => `&#${char.charCodeAt(0)};`);
const anyOf = (texts: readonly string[]): string =>
  texts.length > 1 ? `(${texts.join('|')})` : (texts[0] ?? '');

function formatted(name: string, value: Value, format: string): string {
  const { values, escaping, texts = values, selected = values } = value;
  if (format === 'date:seconds') return String(Math.round(Number(values[0]) / 1000));
  if (format === 'date' || format === 'date:iso') return new Date(Number(values[0])).toJSON() ?? '';
  if (format === 'text') return texts.join(' + ');
  if (format === 'html') return inHtml(texts.join(', '));
  if (format === 'queryparam') return selected.map((one) => `var-${inUrl(name)}=${inUrl(one)}`).join('&');
  if (format === 'percentencode') return inUrl(values.join(','));
  if (format === 'link')
    return name.startsWith('__url') || name === '__all_variables'
      ? values.join('')
      : inUrl(selected.join(','));
  if (escaping === 'raw' || format === 'raw' || format === 'csv') return values.join(',');
  if (format === 'pipe') return values.join('|');
  if (format === 'regex') return anyOf(values.map(quoteMeta));
  if (format === 'glob') return values.length > 1 ? `{${values.join(',')}}` : values.join('');
  if (format === 'json') return JSON.stringify(escaping === 'regex' ? values : values[0]);
  if (format === 'doublequote') return values.map((one) => `"${inString(one)}"`).join(',');
  if (format === 'singlequote') return values.map((one) => `'${one.replaceAll("'", "\\'")}'`).join(',');
  return anyOf(values.map((one) => inString(escaping === 'regex' ? quoteMeta(one) : one)));
}

/** Variables that repeat each other grow exponentially. */
const filledLengthMax = 4_000_000;

/** `fallback` is the format of references that name none. Unknown names stay, such as `$1` in `label_replace`. */
export function interpolate(
  text: string,
  values: Values,
  fallback: 'promql' | 'text' | 'html' | 'regex' | 'link' | 'raw' = 'promql',
): string {
  let length = 0;
  return text.replace(reference, (whole, plain, braced, format, bracketed, bracketedFormat) => {
    const name = plain ?? braced ?? bracketed;
    const value = values.get(name);
    const filled =
      value === undefined ? whole : formatted(name, value, format ?? bracketedFormat ?? fallback);
    length += filled.length;
    if (length > filledLengthMax)
      throw new Error(
        `With $${name}, the variables of one text have more than ${filledLengthMax} characters`,
      );
    return filled;
  });
}
