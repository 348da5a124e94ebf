import type { Series } from '../../api/types.ts';
import { labelValue } from '../../lib/matchers.ts';

/** Spreadsheets evaluate cells that start with = + - or @; a leading apostrophe keeps them text. */
function cell(text: string): string {
  const isNumber = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(text);
  const safe = !isNumber && /^(\s*[=+\-@]|[\t\r])/.test(text) ? `'${text}` : text;
  return /[",;\t\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}

/** All samples of a series in time order, whatever the result type. */
export function samplesOf({ value, values = [], histogram, histograms = [] }: Series) {
  return [value, histogram, ...values, ...histograms]
    .filter((sample) => sample !== undefined)
    .sort((a, b) => a[0] - b[0]);
}

/** One row per sample and one column per label. Native histograms are written as JSON. */
export function toCsv(result: Series[]): string {
  const names = [...new Set(result.flatMap(({ metric }) => Object.keys(metric)))].sort();
  const lines = [[...names, 'timestamp', 'value'].map(cell).join(',')];
  for (const series of result) {
    const labels = names.map((name) => cell(labelValue(series.metric, name)));
    for (const [time, value] of samplesOf(series)) {
      const text = typeof value === 'string' ? value : JSON.stringify(value);
      lines.push([...labels, new Date(Math.round(time * 1000)).toISOString(), cell(text)].join(','));
    }
  }
  return `${lines.join('\r\n')}\r\n`;
}
