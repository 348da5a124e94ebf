/**
 * What the source's label API says about its history. These requests read only the index, and cover short ranges:
 * Mimir silently ignores all but the last `max_labels_query_length` of a range, and other servers refuse a long one.
 */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { escapeName, metricNameLabel } from '../../../../lib/model/index.ts';
import { dayMs } from '../source.ts';
import { secondsOf, wholeResultParameters } from './protocol.ts';
import { SourceError } from './source_error.ts';
import { completeData, parseEnvelope, type SourceServer, wholeBody } from './source_server.ts';

/** The precision with which the ends of the history are found. */
const precisionMs = 3_600_000;
/** VictoriaMetrics takes a start of 0 for a missing one. */
const earliestMs = 1000;
/** VictoriaMetrics cuts a list to this length without a warning, unless its -search.maxTagValues is raised. */
const silentLimit = 100_000;

const monthMs = 30 * dayMs;
/** A search for the start of the history goes by month, and one for its end by day. After this many, one request covers the rest. */
const windowsMax = { months: 120, days: 400 } as const;

/** Divides `range` into windows of `lengthMs`, newest first. If there would be more than `countMax`, the last one is longer. */
function windowsOf(range: TimeRange, lengthMs: number, countMax = Infinity): TimeRange[] {
  const length = Math.min(countMax, Math.ceil((range.maxMs + 1 - range.minMs) / lengthMs));
  return Array.from({ length }, (_, i) => {
    const maxMs = range.maxMs - i * lengthMs;
    return { minMs: i === length - 1 ? range.minMs : maxMs + 1 - lengthMs, maxMs };
  });
}

const pathOf = (label: string): string => `/api/v1/label/${escapeName(label, 'values')}/values`;

/** Servers round times in different ways, so the range is a second wider. */
const parametersOf = ({ minMs, maxMs }: TimeRange): Record<string, string> => ({
  start: secondsOf(Math.max(earliestMs, minMs - 1000)),
  end: secondsOf(maxMs + 1000),
  ...wholeResultParameters,
});

/** All values of the label in the range, and perhaps some from shortly before or after it. */
export async function labelValues(
  server: SourceServer,
  label: string,
  range: TimeRange,
  signal: AbortSignal,
  selector?: string,
): Promise<string[]> {
  const parameters = { ...parametersOf(range), ...(selector !== undefined && { 'match[]': selector }) };
  const values = (await server.data(pathOf(label), parameters, signal)) ?? [];
  if (!Array.isArray(values) || values.some((value) => typeof value !== 'string'))
    throw new SourceError('fatal', `${server.url}${pathOf(label)} did not return a list of values`);
  if (values.length === silentLimit && label === metricNameLabel)
    throw new SourceError(
      'fatal',
      `${server.url} lists only ${silentLimit} metric names; raise its -search.maxTagValues`,
    );
  return values;
}

/** All metric names in the range, sorted. It lists each day by itself. */
export async function metricNames(
  server: SourceServer,
  range: TimeRange,
  signal: AbortSignal,
): Promise<string[]> {
  const names = new Set<string>();
  for (const day of windowsOf(range, dayMs))
    for (const name of await labelValues(server, metricNameLabel, day, signal)) names.add(name);
  return [...names].sort();
}

function hasSeries(server: SourceServer, range: TimeRange, signal: AbortSignal): Promise<boolean> {
  const query = new URLSearchParams({ ...parametersOf(range), limit: '1' });
  const read = (body: Buffer): boolean => {
    const envelope = parseEnvelope(body);
    // The limit causes a warning, which matters only if nothing was found.
    if (Array.isArray(envelope.data) && envelope.data.length > 0) return true;
    completeData(envelope);
    return false;
  };
  return server.request({ path: `${pathOf(metricNameLabel)}?${query}` }, () => wholeBody(read), signal);
}

/** A time at or shortly before the server's oldest sample in `range`. Undefined if there is none. */
export async function oldestWithin(
  server: SourceServer,
  range: TimeRange,
  signal: AbortSignal,
): Promise<number | undefined> {
  if (range.minMs > range.maxMs) return undefined;
  for (const month of windowsOf(range, monthMs, windowsMax.months).reverse()) {
    const hasUntil = (maxMs: number): Promise<boolean> => hasSeries(server, { ...month, maxMs }, signal);
    if (await hasUntil(month.maxMs)) return bisect(month.minMs, month.maxMs, hasUntil);
  }
  return undefined;
}

/** A part of `range` that includes all the server's samples in it. Undefined if there are none. */
export async function historyWithin(
  server: SourceServer,
  range: TimeRange,
  signal: AbortSignal,
): Promise<TimeRange | undefined> {
  if (range.minMs > range.maxMs) return undefined;
  if (range.maxMs - range.minMs <= precisionMs) return range;
  const minMs = await oldestWithin(server, range, signal);
  if (minMs === undefined) return undefined;
  for (const day of windowsOf({ ...range, minMs }, dayMs, windowsMax.days)) {
    const hasFrom = (fromMs: number): Promise<boolean> =>
      hasSeries(server, { ...day, minMs: fromMs }, signal);
    if (await hasFrom(day.minMs)) return { minMs, maxMs: await bisect(day.maxMs, day.minMs, hasFrom) };
  }
  return { ...range, minMs };
}

/**
 * Moves `outerMs` towards `innerMs` as far as `hasBeyond` is false. It tries times close to `innerMs` first, at doubling
 * distances, because the history is usually much shorter than the range.
 */
async function bisect(
  outerMs: number,
  innerMs: number,
  hasBeyond: (timeMs: number) => Promise<boolean>,
): Promise<number> {
  let [outer, inner] = [outerMs, innerMs];
  for (let stepMs = dayMs; Math.abs(outer - inner) > precisionMs; stepMs *= 2) {
    const timeMs =
      inner + Math.sign(outer - inner) * Math.min(stepMs, Math.floor(Math.abs(outer - inner) / 2));
    if (await hasBeyond(timeMs)) inner = timeMs;
    else outer = timeMs;
  }
  return outer;
}
