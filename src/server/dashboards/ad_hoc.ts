/** Ad hoc filters: label matchers that are added to every selector of a query. */
import { quoteMeta } from '../../lib/model/browser.ts';
import { type Fields, textOf } from './json.ts';

const escapes = { '|': '__gfp__', ',': '__gfc__', '#': '__gfh__' };
const escaped = (text: string): string =>
  Object.entries(escapes).reduce((all, [char, code]) => all.replaceAll(char, code), text);
const unescaped = (text: string): string =>
  Object.entries(escapes).reduce((all, [char, code]) => all.replaceAll(code, char), text);

/** A filter as Grafana's `var-NAME` parameter holds it, such as `job|=|node`. */
export function filterParameter({ key, operator, value, values }: Fields): string {
  const isList = textOf(operator).endsWith('|') && Array.isArray(values);
  return [key, operator || '=', ...(isList ? values : [value])]
    .map((part) => escaped(textOf(part)))
    .join('|');
}

/** A comma starts a part's display text, and `#` the filter's origin. */
const partsOf = (parameter: string): string[] =>
  parameter
    .replace(/#.*/s, '')
    .split('|')
    .map((part) => unescaped(part.replace(/,.*/s, '')));

/** The inverse of `filterParameter`. */
export function filterOf(parameter: string): Fields {
  const [key, operator = '', ...values] = partsOf(parameter);
  return { key, operator, value: values[0], ...(operator.endsWith('|') && { values }) };
}

/** The PromQL matcher for a filter's parameter. An operator that PromQL lacks is kept, so that the query fails. */
export function filterMatcher(parameter: string): string {
  const [key = '', operator = '', ...values] = partsOf(parameter);
  const name = /^[a-z_]\w*$/i.test(key) ? key : JSON.stringify(key);
  if (operator !== '=|' && operator !== '!=|') return name + operator + JSON.stringify(values[0] ?? '');
  return `${name}${operator[0]}~${JSON.stringify(values.map(quoteMeta).join('|'))}`;
}

const tokenPattern = /"(?:[^"\\]|\\.)*"?|'(?:[^'\\]|\\.)*'?|`[^`]*`?|#.*|[\p{L}\w:.$]+|\S/gu;
const beforeLabelList = /^(by|without|on|ignoring|group_left|group_right)$/i;
const keyword =
  /^(and|or|unless|atan2|bitand|bitor|bitxor|bool|offset|group_left|group_right|anchored|smoothed)$/i;

function isMetricName(before: string, token: string, next: string): boolean {
  if (!/^[\p{L}_:]/u.test(token) || /^(inf|nan)$/i.test(token) || /^(\(|\{|by|without)$/i.test(next))
    return false;
  return !keyword.test(token) || /^[(,]?$/.test(before);
}

/** Works on tokens, because the browser and the commands share this module but no PromQL parser. */
export function withMatchers(expr: string, matchers: string): string {
  if (matchers === '') return expr;
  const tokens = [...expr.matchAll(tokenPattern)].filter(([text]) => !text.startsWith('#'));
  /** `closer` ends a part that holds no selector. */
  let [result, copied, closer] = ['', 0, ''];
  const insert = (at: number, text: string): void => {
    result += expr.slice(copied, at) + text;
    copied = at;
  };
  for (const [position, { 0: token, index }] of tokens.entries()) {
    const [before = '', next = ''] = [tokens[position - 1]?.[0], tokens[position + 1]?.[0]];
    if (token === closer) {
      if (closer === '}') insert(index, before === '{' || before === ',' ? matchers : `, ${matchers}`);
      closer = '';
    } else if (closer !== '') continue;
    else if (token === '{') closer = '}';
    else if (token === '[') closer = ']';
    else if (token === '(' && beforeLabelList.test(before)) closer = ')';
    else if (isMetricName(before, token, next)) insert(index + token.length, `{${matchers}}`);
  }
  return result + expr.slice(copied);
}
