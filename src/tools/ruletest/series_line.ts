/**
 * One line of a promqltest script that describes a series: labels, then points in the expanding notation.
 */
import {
  CounterResetHint,
  FloatHistogram,
  Labels,
  parseFloatText,
  parseSignedDuration,
  RowBuilder,
} from '../../lib/model/index.ts';

/** A float, a histogram, a staleness marker, or nothing at this place. */
export type Point =
  | { readonly kind: 'float'; readonly value: number }
  | { readonly kind: 'histogram'; readonly histogram: FloatHistogram; readonly hintNamed: boolean }
  | { readonly kind: 'stale' }
  | { readonly kind: 'none' };

export interface SeriesLine {
  readonly labels: Labels;
  readonly points: readonly Point[];
  /** Milliseconds from a sample's time to its start time, NaN where it has none. */
  readonly startOffsets?: readonly number[];
}

/** The limit of `parsePoints`. */
const pointsMax = 1_000_000;

export class ScriptError extends Error {
  override readonly name = 'ScriptError';
}

const labelPattern =
  /\s*(?:([\p{L}_][\p{L}\w.]*)|("(?:[^"\\]|\\.)*"))\s*(?:=\s*("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`))?\s*(,|\})/uy;

/** Reads `name{a="b"}`; gives the rest of the line too. */
export function parseMetric(text: string): { labels: Labels; rest: string } {
  const name = /^[\p{L}_:][\p{L}\w:.]*/u.exec(text)?.[0] ?? '';
  let at = name.length;
  const pairs: [string, string][] = name === '' ? [] : [['__name__', name]];
  if (text[at] !== '{') return { labels: Labels.fromPairs(pairs), rest: text.slice(at) };
  at++;
  const closed = /^\s*\}/.exec(text.slice(at));
  if (closed !== null) return { labels: Labels.fromPairs(pairs), rest: text.slice(at + closed[0].length) };
  for (;;) {
    labelPattern.lastIndex = at;
    const match = labelPattern.exec(text);
    if (match === null) throw new ScriptError(`bad labels in ${text}`);
    const [whole, plain, quoted, value, end] = match;
    if (value === undefined) pairs.push(['__name__', unquote(quoted ?? '')]);
    else pairs.push([plain ?? unquote(quoted ?? ''), unquote(value)]);
    at += whole.length;
    if (end === '}') break;
    const trailing = /^\s*\}/.exec(text.slice(at));
    if (trailing !== null) {
      at += trailing[0].length;
      break;
    }
  }
  return { labels: Labels.fromPairs(pairs), rest: text.slice(at) };
}

function unquote(text: string): string {
  if (text.startsWith('`')) return text.slice(1, -1);
  const body = text.slice(1, -1);
  return text.startsWith("'") ? body : (JSON.parse(`"${body}"`) as string);
}

export function parseSeriesLine(text: string): SeriesLine {
  const { labels, rest } = parseMetric(text);
  return { labels, points: parsePoints(rest) };
}

export function parsePoints(text: string): Point[] {
  const points: Point[] = [];
  for (const point of parseSequence(text)) {
    points.push(point);
    if (points.length > pointsMax) throw new ScriptError(`more than ${pointsMax} points`);
  }
  return points;
}

/** Checks the whole text at once, and expands it only as far as it is iterated. */
export function parseSequence(text: string): Iterable<Point> {
  const runs = tokens(text).map(parseRun);
  return {
    *[Symbol.iterator]() {
      for (const { first, count, next } of runs) {
        for (let i = 0, point = first; i < count; i++) {
          if (i > 0 && next !== undefined) point = next(point);
          yield point;
        }
      }
    },
  };
}

/** Milliseconds in the expanding notation, NaN for `_`. */
export function parseDurations(text: string): number[] {
  const offsets: number[] = [];
  for (const token of text.trim().split(/\s+/)) {
    const gap = /^_(?:x(\d+))?$/.exec(token);
    if (gap !== null) {
      for (let i = 0; i < Number(gap[1] ?? 1); i++) offsets.push(Number.NaN);
      continue;
    }
    const match = /^([+-]?[0-9a-z]+?)(?:([+-][0-9a-z]+?))?(?:x(\d+))?$/.exec(token);
    if (match === null) throw new ScriptError(`bad start time ${token}`);
    const [, start = '', delta = '0', count = '0'] = match;
    const step = signedMs(delta);
    for (let i = 0; i <= Number(count); i++) offsets.push(signedMs(start) + i * step);
  }
  return offsets;
}

function signedMs(text: string): number {
  const plain = text.replace(/^\+/, '');
  return /^-?0+$/.test(plain) ? 0 : parseSignedDuration(plain);
}

/** Blank-separated, except inside `{{...}}`. */
function tokens(text: string): string[] {
  return text.match(/(?:\{\{.*?\}\}|\S)+/g) ?? [];
}

const none: Point = { kind: 'none' };
const stale: Point = { kind: 'stale' };

/** The points of one token. Without `next`, they are all the same. */
interface Run {
  readonly first: Point;
  readonly count: number;
  readonly next?: (previous: Point) => Point;
}

function parseRun(token: string): Run {
  const repeat = /^(_|stale)(?:x(\d+))?$/.exec(token);
  if (repeat !== null) return { first: repeat[1] === '_' ? none : stale, count: Number(repeat[2] ?? 1) };
  if (token.startsWith('{{')) return parseHistogramRun(token);
  const series = /^(.+?)(?:([+-])([0-9.a-zA-Z]+?(?:e[+-]?\d+)?))?x(\d+)$/.exec(token);
  if (series === null) return { first: { kind: 'float', value: float(token) }, count: 1 };
  const [, startText, sign, deltaText, countText] = series;
  const delta = deltaText === undefined ? 0 : float(deltaText) * (sign === '-' ? -1 : 1);
  return {
    first: { kind: 'float', value: float(startText ?? '') },
    count: Number(countText) + 1,
    next: (point) => (point.kind === 'float' ? { kind: 'float', value: point.value + delta } : point),
  };
}

function float(text: string): number {
  const value = parseFloatText(text);
  if (value === undefined) throw new ScriptError(`"${text}" is not a number`);
  return value;
}

function parseHistogramRun(token: string): Run {
  const match = /^\{\{(.*?)\}\}(?:([+-])\{\{(.*?)\}\})?(?:x(\d+))?$/.exec(token);
  if (match === null) throw new ScriptError(`bad histogram ${token}`);
  const [, startText = '', sign, deltaText, countText] = match;
  const hintNamed = startText.includes('counter_reset_hint');
  const first: Point = { kind: 'histogram', histogram: parseHistogram(startText), hintNamed };
  const count = Number(countText ?? 0) + 1;
  if (deltaText === undefined) return { first, count };
  const delta = new RowBuilder().load(parseHistogram(deltaText));
  const next = (point: Point): Point => {
    if (point.kind !== 'histogram') return point;
    const { histogram } = point;
    const sum = new RowBuilder().load(histogram).plus(delta, sign === '-' ? -1 : 1);
    return { ...point, histogram: sum.toHistogram().withHint(histogram.counterResetHint) };
  };
  // Add once now, so that incompatible histograms fail during parsing, where the line number is known.
  if (count > 1) next(first);
  return { first, count, next };
}

const hints: Readonly<Record<string, CounterResetHint>> = {
  unknown: CounterResetHint.Unknown,
  reset: CounterResetHint.Reset,
  not_reset: CounterResetHint.NotReset,
  gauge: CounterResetHint.Gauge,
};

const histogramField =
  /\b(schema|count|sum|z_bucket(?:_w)?|(?:n_)?(?:buckets|offset)|custom_values|counter_reset_hint):\s*(\[[^\]]*\]|\S+)/g;

/** The inside of `{{...}}`. */
function parseHistogram(text: string): FloatHistogram {
  const fields = new Map<string, string>();
  const unknown = text.replace(histogramField, '').trim();
  if (unknown !== '') throw new ScriptError(`unexpected "${unknown}" in a histogram`);
  for (const [, key = '', value = ''] of text.matchAll(histogramField)) fields.set(key, value);
  const number = (key: string): number => float(fields.get(key) ?? '0');
  const list = (key: string): Float64Array => {
    const inner = (fields.get(key) ?? '[]').slice(1, -1).trim();
    return Float64Array.from(inner === '' ? [] : inner.split(/\s+/).map(float));
  };
  const positiveBuckets = list('buckets');
  const negativeBuckets = list('n_buckets');
  const spans = (buckets: Float64Array, offset: number) =>
    buckets.length === 0 ? [] : [{ offset, length: buckets.length }];
  return new FloatHistogram({
    schema: number('schema'),
    count: number('count'),
    sum: number('sum'),
    zeroCount: number('z_bucket'),
    zeroThreshold: number('z_bucket_w'),
    positiveBuckets,
    positiveSpans: spans(positiveBuckets, number('offset')),
    negativeBuckets,
    negativeSpans: spans(negativeBuckets, number('n_offset')),
    customValues: list('custom_values'),
    counterResetHint: hints[fields.get('counter_reset_hint') ?? 'unknown'] ?? CounterResetHint.Unknown,
  });
}
