/** Reads with instant queries of `{…}[RANGE]`, which return raw samples from any server that has the query API. */
import { Samples } from '../../../../formats/prometheus_files/index.ts';
import { errorText } from '../../../../lib/base/index.ts';
import {
  Labels,
  parseFloatText,
  type SeriesColumns,
  seriesWithin,
  setNormalNaN,
} from '../../../../lib/model/index.ts';
import type { Findings } from '../findings.ts';
import { invalidSeries } from '../scope.ts';
import { histogramsOfJson, type JsonHistogram } from './json_histograms.ts';
import { type Points, takePoints } from './json_points.ts';
import {
  formHeaders,
  type Protocol,
  type Selection,
  type SeriesSink,
  secondsOf,
  selectorOf,
  wholeResultParameters,
} from './protocol.ts';
import { SourceError } from './source_error.ts';
import { apiData, type SourceServer, wholeBody } from './source_server.ts';

interface JsonSeries {
  readonly metric: Readonly<Record<string, string>>;
  /** A number is an index in the lists of `takePoints`. */
  readonly values?: number | readonly (readonly [seconds: number, value: string])[];
  readonly histograms?: readonly (readonly [seconds: number, value: JsonHistogram])[];
}

export class InstantQuery implements Protocol {
  readonly name = 'queries';
  readonly requestSamples = 500_000;
  readonly #server: SourceServer;
  readonly #findings: Findings;

  constructor(server: SourceServer, findings: Findings) {
    this.#server = server;
    this.#findings = findings;
    findings.warnings.add(
      'Queries return no staleness markers, so a series that has ended stays in query results for five more minutes. Remote read keeps them.',
    );
  }

  async read(
    { matchers, range, isDivisible }: Selection,
    sink: SeriesSink,
    signal: AbortSignal,
  ): Promise<void> {
    const form = new URLSearchParams({
      // Prometheus 3 leaves out the start of a range. Older servers take whole seconds only, or round the time.
      query: `${selectorOf(matchers)}[${Math.ceil((range.maxMs - range.minMs + 3) / 1000)}s]`,
      time: secondsOf(range.maxMs + 1),
      // Thanos would otherwise be free to return downsampled data.
      max_source_resolution: '0s',
      ...wholeResultParameters,
    });
    const { data, lists } = await this.#server.request(
      { path: '/api/v1/query', headers: formHeaders, body: String(form), isDivisible },
      () =>
        wholeBody((body) => {
          const { rest, lists: taken } = takePoints(body);
          return { data: apiData(rest), lists: taken };
        }),
      signal,
    );
    const { resultType, result } = (data ?? {}) as { resultType?: string; result?: JsonSeries[] | null };
    if (resultType !== 'matrix') throw this.#invalid(`the result has the type ${resultType}, not matrix`);
    for (const series of this.#keptApart(result ?? [])) {
      // Samples that the next request returns too would have to be sorted out.
      for (const columns of this.#columnsOf(series, lists))
        sink.columns(seriesWithin(columns, range.minMs, range.maxMs));
    }
  }

  /**
   * Go's JSON encoders replace bytes that are not UTF-8 by U+FFFD, so different series can arrive with the same labels.
   * Those are marked as invalid again, and the import skips and reports them.
   */
  #keptApart(all: readonly JsonSeries[]): readonly JsonSeries[] {
    const suspects = all.filter(({ metric }) => JSON.stringify(metric)?.includes('\ufffd'));
    const groups = Map.groupBy(suspects, ({ metric }) => JSON.stringify(metric));
    const merged = new Set([...groups.values()].filter(({ length }) => length > 1).flat());
    if (merged.size === 0) return all;
    const marked = (text: string): string => text.replaceAll('\ufffd', '\udcff');
    return all.map((series) => {
      if (!merged.has(series)) return series;
      const text = JSON.stringify(series.metric);
      this.#findings.onDamage(
        invalidSeries,
        `several series arrive as ${text}, because their labels are not valid UTF-8`,
      );
      return { ...series, metric: JSON.parse(marked(text)) };
    });
  }

  #columnsOf(
    { metric, values = [], histograms = [] }: JsonSeries,
    lists: readonly Points[],
  ): SeriesColumns[] {
    try {
      const labels = Labels.fromRecord(metric);
      const floats = {
        labels,
        ...(typeof values === 'number' ? (lists[values] as Points) : pointsOf(values)),
      };
      if (histograms.length === 0) return [floats];
      this.#findings.warnings.add(
        'Queries return only the populated buckets of a native histogram. Its schema is derived from their bounds, and a gauge histogram becomes a counter.',
      );
      const samples = new Samples();
      for (const [i, histogram] of histogramsOfJson(histograms.map(([, value]) => value)).entries())
        samples.addHistogram(timeOf(histograms[i]?.[0]), histogram, 0);
      return [floats, samples.columns(labels)];
    } catch (error) {
      throw this.#invalid(`${errorText(error)} in ${JSON.stringify(metric)}`);
    }
  }

  #invalid(reason: string): SourceError {
    return new SourceError('fatal', `${this.#server.url}/api/v1/query: ${reason}`);
  }
}

function timeOf(seconds: number | undefined): number {
  if (typeof seconds !== 'number') throw new Error(`the timestamp ${seconds} is not a number`);
  return Math.round(seconds * 1000);
}

function pointsOf(points: readonly (readonly [number, string])[]): Points {
  const timestamps = new Float64Array(points.length);
  const values = new Float64Array(points.length);
  for (let i = 0; i < points.length; i++) {
    const point = points[i] as readonly [number, string];
    timestamps[i] = timeOf(point[0]);
    const value = parseFloatText(point[1]);
    if (value === undefined) throw new Error(`the value ${point[1]} is not a number`);
    if (Number.isNaN(value)) setNormalNaN(values, i);
    else values[i] = value;
  }
  return { timestamps, values };
}
