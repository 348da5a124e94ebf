/**
 * Finds the metrics that a query names. It only splits the text into tokens, because it runs on the control thread, and
 * because a dashboard's query with variables does not parse.
 */

/** Metric names, and regular expressions for names with `~` before them. */
export type MetricKey = string;

const variable = String.raw`\$\{[^{}]*\}|\$\w+`;
const variables = new RegExp(variable, 'g');
const tokenPattern = new RegExp(
  [
    String.raw`"[^"\\]*(?:\\.[^"\\]*)*"?`,
    String.raw`'[^'\\]*(?:\\.[^'\\]*)*'?`,
    '`[^`]*`?',
    '#.*',
    String.raw`(?:[\p{L}\w:.]+|${variable})+`,
    String.raw`[=!]~|!=|\S`,
  ].join('|'),
  'gu',
);
const beforeLabelList = new Set(['by', 'without', 'on', 'ignoring', 'group_left', 'group_right']);
const keywords = new Set([
  ...beforeLabelList,
  'and',
  'or',
  'unless',
  'atan2',
  'bitand',
  'bitor',
  'bitxor',
  'bool',
  'offset',
  'anchored',
  'smoothed',
  'inf',
  'nan',
]);

const isString = (token: string): boolean => /^["'`]/.test(token);

function unquoted(token: string): string {
  const text = token.slice(1, -1);
  return token.startsWith('`') ? text : text.replace(/\\(["'\\])/g, '$1');
}

/** A variable may stand for any text. */
function keyOf(text: string, isRegex: boolean): MetricKey {
  const open = text.replace(variables, '.*');
  return isRegex || open !== text ? `~${open}` : text;
}

/** Selectors without a name, and those that match any name, are left out: they do not show that a metric is needed. */
export function namedMetrics(query: string): Set<MetricKey> {
  const tokens = (query.match(tokenPattern) ?? []).filter((token) => !token.startsWith('#'));
  const keys = new Set<MetricKey>();
  /** The bracket that ends a part without metric names outside quotes. */
  let closer = '';
  for (const [at, token] of tokens.entries()) {
    const [before = '', next = ''] = [tokens[at - 1], tokens[at + 1]];
    if (token === closer) closer = '';
    else if (closer === '}' && isString(token)) {
      const isName =
        /^["'`]?__name__["'`]?$/.test(tokens[at - 2] ?? '') && (before === '=' || before === '=~');
      const isAlone = (before === '{' || before === ',') && (next === '}' || next === ',');
      if (isName || isAlone) keys.add(keyOf(unquoted(token), before === '=~'));
    } else if (closer !== '') continue;
    else if (token === '{') closer = '}';
    else if (token === '[') closer = ']';
    else if (token === '(' && beforeLabelList.has(before.toLowerCase())) closer = ')';
    else if (
      /^[\p{L}_:$]/u.test(token) &&
      !keywords.has(token.toLowerCase()) &&
      !/^(\(|by|without)$/i.test(next)
    ) {
      keys.add(keyOf(token, false));
    }
  }
  for (const key of keys) if (key.startsWith('~') && !/\w/.test(key)) keys.delete(key);
  return keys;
}

/** Every query and query variable of a Grafana dashboard, in any of its schemas. */
export function dashboardQueries(json: unknown, found: string[] = []): string[] {
  if (typeof json !== 'object' || json === null) return found;
  const { expr, query } = json as Record<string, unknown>;
  for (const text of [expr, query]) if (typeof text === 'string' && text !== '') found.push(text);
  for (const value of Object.values(json)) dashboardQueries(value, found);
  return found;
}

export const metricsOfQueries = (queries: readonly string[]): MetricKey[] => [
  ...new Set([...new Set(queries)].flatMap((query) => [...namedMetrics(query)])),
];
