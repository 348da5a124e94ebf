/**
 * Parses a push in the text format. Pushgateway's grammar differs from a scraper's: it assembles summaries and
 * histograms, refuses a late TYPE line, and requires the final newline.
 */

import { isUtf8 } from 'node:buffer';
import { clearField, create } from '@bufbuild/protobuf';
import {
  BucketSchema,
  HistogramSchema,
  type Metric,
  MetricSchema,
  QuantileSchema,
  SummarySchema,
  ValueSchema,
} from '../../../proto/gen/io/prometheus/client/metrics_pb.ts';
import { InputBudget } from '../../lib/base/index.ts';
import { labelsMax, metricNameLabel, quoteGo, tooManyLabels } from '../../lib/model/index.ts';
import { PushError } from './errors.ts';
import {
  type LabelPairs,
  type MetricType,
  metricTypes,
  type ParsedFamily,
  sortLabels,
  suffixesOf,
} from './group.ts';
import type { Steps } from './steps.ts';
import { TextLine } from './text_line.ts';

interface OpenFamily {
  readonly name: string;
  help?: string;
  type?: MetricType;
  /** Summaries and histograms by their labels, others by position. */
  readonly metrics: Map<string | number, { labels: LabelPairs; values: Metric }>;
}
type Families = Map<string, OpenFamily>;

export const linesMax = 200_000;
/** The memory of parsing and validating a metric, and each byte of it. */
export const bytesOf = { metric: 700, byte: 12 } as const;

export function* parseText(body: Buffer, limit: number = linesMax): Steps<ParsedFamily[]> {
  const families: Families = new Map();
  const lines = lineCount(body);
  if (lines > limit) throw new PushError(413, `the body has more than ${limit} lines`);
  const budget = new InputBudget('the push');
  budget.expect(lines * bytesOf.metric + (body.length - lines) * bytesOf.byte);
  for (let at = 0, number = 1; at < body.length; number++) {
    const end = body.indexOf('\n', at);
    const bytes = body.subarray(at, end < 0 ? body.length : end);
    at += bytes.length + 1;
    budget.take(bytesOf.metric + bytes.length * bytesOf.byte);
    yield;
    const line = new TextLine(bytes.toString(), number);
    line.skipBlanks();
    if (line.isAtEnd) continue;
    if (end < 0) line.fail('unexpected end of input stream');
    if (line.take('#')) readComment(line, families);
    else if (isUtf8(bytes)) readSample(line, families);
    else line.fail('invalid UTF-8');
  }
  return [...families.values()]
    .filter(({ metrics }) => metrics.size > 0)
    .map(({ name, help, type = 'untyped', metrics }) => ({
      name,
      help,
      type,
      metrics: [...metrics.values()],
    }));
}

function lineCount(body: Buffer): number {
  let count = 0;
  for (let at = 0; at < body.length; count++) at = body.indexOf(0x0a, at) + 1 || body.length;
  return count;
}

function familyOf(name: string, families: Families): OpenFamily {
  const known = families.get(name);
  if (known !== undefined) return known;
  const cut = name.lastIndexOf('_');
  const parent = families.get(name.slice(0, cut));
  if (parent !== undefined && suffixesOf(parent.type).includes(name.slice(cut))) return parent;
  const family = { name, metrics: new Map() };
  families.set(name, family);
  return family;
}

function readComment(line: TextLine, families: Families): void {
  const keyword = line.word();
  if (keyword !== 'HELP' && keyword !== 'TYPE') return;
  const name = line.metricName();
  const isSeparated = line.skipBlanks();
  if (line.isAtEnd) return;
  if (!isSeparated) line.fail('invalid metric name in comment');
  const family = familyOf(name, families);
  const text = line.rest();
  const repeated = `second ${keyword} line for metric name ${quoteGo(family.name)}`;
  if (keyword === 'HELP') {
    if (family.help !== undefined) line.fail(repeated);
    family.help = line.unescape(text);
  } else {
    if (family.type !== undefined) line.fail(`${repeated}, or TYPE reported after samples`);
    family.type =
      metricTypes.find((type) => type === text.toLowerCase().replaceAll('\\', '')) ??
      line.fail(`unknown metric type ${quoteGo(text)}`);
  }
}

function readSeries(line: TextLine): { name: string; labels: Map<string, string> } {
  let name = line.metricName();
  const labels = new Map<string, string>();
  const hasBraces = line.take('{');
  while (hasBraces && !line.take('}')) {
    const label = line.labelName();
    if (label === '') line.fail(`invalid label name for metric ${quoteGo(name)}`);
    if (label === metricNameLabel) line.fail(`label name ${quoteGo(label)} is reserved`);
    if (line.take('=')) {
      if (labels.has(label)) line.fail(`duplicate label names for metric ${quoteGo(name)}`);
      if (!line.take('"')) line.fail(`expected '"' at start of label value, found '${line.next}'`);
      if (labels.size >= labelsMax) line.fail(tooManyLabels);
      labels.set(label, line.quoted('label value'));
    } else if (name === '') name = label;
    else line.fail(`expected '=' after label name, found '${line.next}'`);
    if (!line.take(',') && line.next !== '}')
      line.fail(`unexpected end of label value ${quoteGo(labels.get(label) ?? label)}`);
  }
  if (name === '') line.fail('invalid metric name');
  return { name, labels };
}

function readSample(line: TextLine, families: Families): void {
  const { name, labels } = readSeries(line);
  const family = familyOf(name, families);
  family.type ??= 'untyped';
  const { type, metrics } = family;
  const isCompound = type === 'summary' || type === 'histogram';
  const bound = isCompound ? takeBound(line, labels, type === 'summary' ? 'quantile' : 'le') : Number.NaN;
  const value = line.float(line.word(), 'value');
  const key = isCompound ? JSON.stringify(sortLabels(labels)) : metrics.size;
  const metric = metrics.get(key) ?? { labels: [...labels], values: create(MetricSchema) };
  metrics.set(key, metric);
  const part = { family: family.name, suffix: name.slice(family.name.length), bound, value };
  if (type === 'summary') addToSummary(line, metric.values, part);
  else if (type === 'histogram') addToHistogram(line, metric.values, part);
  else metric.values[type] = create(ValueSchema, { value });
  if (line.isAtEnd) return;
  const timestamp = line.word();
  if (!/^[+-]?\d{1,18}$/.test(timestamp))
    line.fail(`expected integer as timestamp, got ${quoteGo(timestamp)}`);
  if (!line.isAtEnd) line.fail(`spurious string after timestamp: ${quoteGo(line.rest())}`);
  metric.values.timestampMs = BigInt(timestamp);
}

/** NaN if the label is absent. */
function takeBound(line: TextLine, labels: Map<string, string>, name: string): number {
  const text = labels.get(name);
  labels.delete(name);
  return text === undefined ? Number.NaN : line.float(text, `value for '${name}' label`);
}

/** One line of a summary or histogram. */
interface Part {
  readonly family: string;
  readonly suffix: string;
  readonly bound: number;
  readonly value: number;
}

const isUint64 = (value: number): boolean => Number.isInteger(value) && value >= 0 && value < 2 ** 64;

/** Unlike a histogram, a summary has no field for a count that is not an unsigned integer. */
function addToSummary(line: TextLine, values: Metric, { family, suffix, bound, value }: Part): void {
  values.summary ??= create(SummarySchema);
  const { summary } = values;
  if (suffix === '_sum') summary.sampleSum = value;
  else if (suffix === '_count') {
    if (!isUint64(value)) line.fail(`count for summary ${quoteGo(family)} is not an unsigned 64-bit integer`);
    summary.sampleCount = BigInt(value);
  } else if (!Number.isNaN(bound)) summary.quantile.push(create(QuantileSchema, { quantile: bound, value }));
}

function addToHistogram(line: TextLine, values: Metric, { family, suffix, bound, value }: Part): void {
  values.histogram ??= create(HistogramSchema);
  const { histogram } = values;
  if (suffix === '_sum') histogram.sampleSum = value;
  else if (suffix === '_count') {
    if (value < 0) line.fail(`negative count for histogram ${quoteGo(family)}`);
    clearField(histogram, HistogramSchema.field.sampleCount);
    clearField(histogram, HistogramSchema.field.sampleCountFloat);
    if (isUint64(value)) histogram.sampleCount = BigInt(value);
    else histogram.sampleCountFloat = value;
  } else if (!Number.isNaN(bound)) {
    if (value < 0) line.fail(`negative bucket population for histogram ${quoteGo(family)}`);
    const count = isUint64(value) ? { cumulativeCount: BigInt(value) } : { cumulativeCountFloat: value };
    histogram.bucket.push(create(BucketSchema, { upperBound: bound, ...count }));
  }
}
