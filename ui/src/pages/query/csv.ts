import type { Series } from '../../api/types.ts';
import { labelValue } from '../../lib/matchers.ts';

/** Spreadsheets evaluate cells that start with = + - or @; a leading apostrophe keeps them text. */
function cell(text: string): string {
  const isNumber = /^(-?\d+(\.\d+)?(e[+-]?\d+)?|[+-]Inf(inity)?)$/i.test(text);
  const safe = !isNumber && /^(\s*[=+\-@]|[\t\r])/.test(text) ? `'${text}` : text;
  return /[",;\t\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}

/** All samples of a series in time order, whatever the result type. */
export function samplesOf({ value, values = [], histogram, histograms = [] }: Series) {
  return [value, histogram, ...values, ...histograms]
    .filter((sample) => sample !== undefined)
    .sort((a, b) => a[0] - b[0]);
}

/** Python, R, Go and JavaScript all read this spelling. */
const numberText = (text: string) => text.replace(/^\+?(-?)Inf$/, '$1Infinity');

/** One row per sample and one column per label. Native histograms are written as JSON. */
export function toCsv(result: Series[]): string {
  const names = [...new Set(result.flatMap(({ metric }) => Object.keys(metric)))].sort();
  const own = [...(result[0]?.query ? ['query'] : []), 'timestamp', 'value'];
  const unused = (name: string): string => (names.includes(name) ? unused(`label_${name}`) : name);
  const headers = [...names.map((name) => (own.includes(name) ? unused(name) : name)), ...own];
  const lines = [headers.map(cell).join(',')];
  for (const series of result) {
    const cells = [
      ...names.map((name) => cell(labelValue(series.metric, name))),
      ...(series.query ? [series.query] : []),
    ];
    for (const [time, value] of samplesOf(series)) {
      const text = typeof value === 'string' ? numberText(value) : JSON.stringify(value);
      lines.push([...cells, new Date(Math.round(time * 1000)).toISOString(), cell(text)].join(','));
    }
  }
  return `${lines.join('\r\n')}\r\n`;
}
