/** Parses and validates a metrics file, so that a broken one cannot fail the whole scrape. */
import { errorText } from '../../../lib/base/index.ts';
import { parseFloatText } from '../../../lib/model/index.ts';
import { Exposition, seriesText } from '../exposition.ts';

const types = ['counter', 'gauge', 'untyped', 'histogram', 'summary'];

function parseLabels(text: string): Record<string, string> {
  const labels: Record<string, string> = Object.create(null);
  const pair = /\s*([a-zA-Z_]\w*)\s*=\s*"((?:[^"\\]|\\[\\"n])*)"\s*(?:,|$)/y;
  while (pair.lastIndex < text.length) {
    const [, name, value = ''] = pair.exec(text) ?? [];
    if (name === undefined) throw new Error('invalid labels');
    if (name in labels || name.startsWith('__')) throw new Error(`duplicate or reserved label ${name}`);
    labels[name] = value.replace(/\\(.)/g, (_, character: string) => (character === 'n' ? '\n' : character));
  }
  return labels;
}

function parseSample(line: string) {
  const [, name, labels = '', text = '', rest] =
    /^([a-zA-Z_:][\w:]*)(?:\s*\{(.*)\}\s*|\s+)(\S+)(\s.*)?$/s.exec(line) ?? [];
  const value = parseFloatText(text);
  if (name === undefined || value === undefined) throw new Error('expected a metric name and a number');
  if (rest !== undefined) throw new Error('unexpected text after the value; timestamps are not supported');
  return { name, labels: parseLabels(labels.trim()), value };
}

/** Throws an error that names the line. */
export function parseTextFormat(text: string, file: string): Exposition {
  const out = new Exposition(file);
  const defaultHelp = `Metric read from ${file.replaceAll('\\', '\\\\').replaceAll('\n', '\\n')}`;
  const typeOf = new Map<string, string>();
  const helpOf = new Map<string, string>();
  const addComment = (line: string): void => {
    const [, keyword, name = '', rest = ''] = /^#\s*(HELP|TYPE)\s+(\S+)\s*(.*)$/s.exec(line) ?? [];
    if (keyword === 'HELP')
      helpOf.set(
        name,
        rest.replace(/\\[\\n]?/g, (found) => found.padEnd(2, '\\')),
      );
    if (keyword !== 'TYPE') return;
    if (typeOf.has(name)) throw new Error(`second TYPE line for ${name}, or TYPE after its samples`);
    if (!types.includes(rest.toLowerCase())) throw new Error(`unknown metric type "${rest}"`);
    typeOf.set(name, rest.toLowerCase());
  };
  const addSample = (line: string): void => {
    const { name, labels, value } = parseSample(line);
    const base = name.replace(/_(bucket|sum|count)$/, '');
    const family = ['histogram', 'summary'].includes(typeOf.get(base) ?? '') ? base : name;
    const type = typeOf.get(family) ?? 'untyped';
    typeOf.set(family, type);
    const samples = out.family(family, type, helpOf.get(family) || defaultHelp);
    const series = seriesText(name, labels);
    if (!samples.has(series)) samples.set(series, value);
  };
  const lines = text.split('\n').map((line) => line.trim());
  for (const [index, line] of lines.entries()) {
    try {
      if (line === '') continue;
      if (index === lines.length - 1) throw new Error('no final newline; the file may be incomplete');
      if (line.startsWith('#')) addComment(line);
      else addSample(line);
    } catch (error) {
      throw new Error(`line ${index + 1}: ${errorText(error)}`);
    }
  }
  return out;
}
