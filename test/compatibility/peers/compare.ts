/**
 * Normalizes the responses of two Prometheus APIs for comparison: sorted by labels where the order is undefined, with
 * numbers equal within a tolerance.
 */
import { waitMs } from '../../../src/lib/base/testing/until.ts';
import {
  type Engine,
  type EvaluationRange,
  QueryError,
  type Storage,
} from '../../../src/query/promql/index.ts';
import { resultToJson } from '../../../src/query/promql/testing/result_to_json.ts';

/** What is left of numbers that cancel each other out depends on the order of summing. */
const noiseFloor = 1e-8;

export interface ApiResponse {
  readonly status: string;
  readonly data?: unknown;
  readonly errorType?: string;
  readonly error?: string;
  readonly warnings?: readonly string[];
  readonly infos?: readonly string[];
}

export type LabelRecord = Readonly<Record<string, string>>;
type Point = readonly [atSeconds: number, value: string];

interface ResultSeries {
  readonly metric: LabelRecord;
  readonly value?: Point;
  readonly values?: readonly Point[];
  readonly histogram?: HistogramPoint;
  readonly histograms?: readonly HistogramPoint[];
}

type HistogramPoint = readonly [
  atSeconds: number,
  histogram: {
    readonly count: string;
    readonly sum: string;
    readonly buckets?: readonly (readonly [boundary: number, lower: string, upper: string, count: string])[];
  },
];

/** A histogram's numbers in a row: as many points of one time. */
function numbersOf([at, { count, sum, buckets = [] }]: HistogramPoint): Point[] {
  const all = [count, sum, ...buckets.flatMap((bucket) => bucket.map(String))];
  return all.map((text) => [at, text]);
}

function pointsOf({ value, values, histogram, histograms }: ResultSeries): readonly Point[] {
  const floats = values ?? (value === undefined ? [] : [value]);
  const others = histograms ?? (histogram === undefined ? [] : [histogram]);
  return others.length === 0 ? floats : [...floats, ...others.flatMap(numbersOf)];
}

/** GET of `/api/v1/<path>` with parameters. */
export async function api(
  url: string,
  path: string,
  parameters: Readonly<Record<string, string>> = {},
): Promise<ApiResponse> {
  const response = await fetch(`${url}/api/v1/${path}?${new URLSearchParams(parameters)}`, {
    signal: AbortSignal.timeout(waitMs),
  });
  return (await response.json()) as ApiResponse;
}

/** The API response of a single engine over all data. */
export async function engineResponse(
  engine: Engine,
  storage: Storage,
  query: string,
  range: EvaluationRange,
): Promise<ApiResponse> {
  try {
    const result = await engine.evaluate(query, range, { storage }, new AbortController().signal);
    const data: unknown = JSON.parse(resultToJson(result, range.instant));
    return { status: 'success', data, warnings: result.warnings, infos: result.infos };
  } catch (error) {
    if (error instanceof QueryError) return { status: 'error', errorType: error.code, error: error.message };
    throw error;
  }
}

/** Labels as text that is the same for equal label sets. */
export function labelText(labels: LabelRecord): string {
  return JSON.stringify(Object.entries(labels).sort(([a], [b]) => (a < b ? -1 : 1)));
}

export function numbersAgree(a: string, b: string, tolerance: number): boolean {
  if (a === b) return true;
  const [x, y] = [Number(a), Number(b)];
  return Math.abs(x - y) <= tolerance * Math.max(Math.abs(x), Math.abs(y), noiseFloor);
}

/** Whether our value is no further from the real one than that of one of the variants. */
function isWithin([at, ours]: Point, real: string, variants: readonly ResultSeries[]): boolean {
  const distance = (text: string): number => Math.abs(Number(text) - Number(real));
  return variants.flatMap(pointsOf).some(([time, value]) => time === at && distance(ours) <= distance(value));
}

function pointsDiffer(ours: ResultSeries, real: ResultSeries, options: CompareOptions): string | undefined {
  const variants = (options.variants ?? [])
    .flatMap(({ data }) => (data as { result: ResultSeries[] } | undefined)?.result ?? [])
    .filter(({ metric }) => labelText(metric) === labelText(real.metric));
  const agree = (a: Point, [at, value]: Point): boolean =>
    a[0] === at && (numbersAgree(a[1], value, options.tolerance) || isWithin(a, value, variants));
  const oursPoints = pointsOf(ours);
  const realPoints = pointsOf(real);
  const at = Math.max(oursPoints.length, realPoints.length);
  for (let i = 0; i < at; i++) {
    const [a, b] = [oursPoints[i], realPoints[i]];
    if (a === undefined || b === undefined || !agree(a, b)) {
      const counts = `${oursPoints.length} and ${realPoints.length} points`;
      return `point ${i}: ours ${JSON.stringify(a)}, real ${JSON.stringify(b)} (${counts})`;
    }
  }
  return undefined;
}

function seriesDiffer(
  ours: readonly ResultSeries[],
  real: readonly ResultSeries[],
  options: CompareOptions,
): string | undefined {
  const keyOf = ({ metric }: ResultSeries): string => labelText(metric);
  if (options.ordered) {
    const [a, b] = [ours.map(keyOf), real.map(keyOf)];
    const at = b.findIndex((key, i) => key !== a[i]);
    if (at >= 0) return `order: at ${at} ours ${a[at]}, real ${b[at]}`;
  }
  const left = new Map(ours.map((one) => [keyOf(one), one]));
  if (left.size !== ours.length) return 'ours has a label set twice';
  for (const one of real) {
    const key = keyOf(one);
    const same = left.get(key);
    if (same === undefined)
      return `ours lacks ${key} ${JSON.stringify(one.value)} (${ours.length} of ${real.length})`;
    left.delete(key);
    const difference = pointsDiffer(same, one, options);
    if (difference !== undefined) return `${key}: ${difference}`;
  }
  const [more] = left;
  return more === undefined ? undefined : `ours has ${more[0]} too (${ours.length}, not ${real.length})`;
}

export interface CompareOptions {
  /** Relative. */
  readonly tolerance: number;
  /** Whether the order of the series is part of the answer. */
  readonly ordered: boolean;
  /** Real responses to the query's `roundingVariants`, which show how far rounding can move each value. */
  readonly variants?: readonly ApiResponse[];
}

/** The first difference between two answers of query or query_range, as a sentence; undefined when they agree. */
export function difference(
  ours: ApiResponse,
  real: ApiResponse,
  options: CompareOptions,
): string | undefined {
  if (ours.status !== real.status || ours.errorType !== real.errorType || ours.error !== real.error) {
    return `ours ${ours.status} ${ours.errorType ?? ''} ${ours.error ?? ''}; real ${real.status} ${real.errorType ?? ''} ${real.error ?? ''}`;
  }
  if (real.status !== 'success') return undefined;
  const notes = (reply: ApiResponse): string => JSON.stringify([reply.warnings ?? [], reply.infos ?? []]);
  const [a, b] = [ours.data, real.data] as { resultType: string; result: unknown }[];
  if (a?.resultType !== b?.resultType) return `types: ours ${a?.resultType}, real ${b?.resultType}`;
  if (b?.resultType === 'vector' || b?.resultType === 'matrix') {
    const found = seriesDiffer(a?.result as ResultSeries[], b.result as ResultSeries[], options);
    if (found !== undefined) return found;
  } else if (JSON.stringify(a?.result) !== JSON.stringify(b?.result)) {
    return `ours ${JSON.stringify(a?.result)}, real ${JSON.stringify(b?.result)}`;
  }
  return notes(ours) === notes(real) ? undefined : `notes: ours ${notes(ours)}, real ${notes(real)}`;
}
