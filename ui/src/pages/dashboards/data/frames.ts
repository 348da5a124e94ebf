/** Turns query results into data frames, named as by Grafana's Prometheus data source: overrides and transformations rely on the names. */
import { type DataFrame, type Field, FieldType } from '@grafana/data';
import type { PanelRequest } from '../../../../../src/server/dashboards/index.ts';
import type { Labels, QueryData, Series } from '../../../api/types.ts';

export interface QueryResult {
  request: PanelRequest;
  data: QueryData;
}

export const sampleValue = (text: string) => Number(text.replace('Inf', 'Infinity'));

const field = (name: string, type: FieldType, values: unknown[]): Field => ({
  name,
  type,
  values,
  config: {},
});
const samplesOf = ({ value, values }: Series) => values ?? (value ? [value] : []);

function seriesOf(data: QueryData): Series[] {
  if (data.resultType === 'scalar' || data.resultType === 'string')
    return [{ metric: {}, value: data.result }];
  return data.result as Series[];
}

export const fillLegend = (legend: string, metric: Labels) =>
  legend.replace(/\{\{\s*(.+?)\s*\}\}/g, (_, name) => (Object.hasOwn(metric, name) ? `${metric[name]}` : ''));

function legendOf({ legend, expr }: PanelRequest, metric: Labels): string | undefined {
  const { __name__: name = '', ...labels } = metric;
  const pairs = Object.entries(labels).map(([label, value]) => `${label}="${value}"`);
  if (legend !== '' && legend !== '__auto') return fillLegend(legend, metric) || undefined;
  if (pairs.length === 0) return name || expr;
  return legend === '' ? `${name}{${pairs.join(', ')}}` : undefined;
}

function seriesFrame(request: PanelRequest, series: Series): DataFrame {
  const samples = samplesOf(series);
  const { __name__: name = 'Value', ...labels } = series.metric;
  const times = samples.map(([seconds]) => Math.round(seconds * 1000));
  const values = samples.map(([, text]) => sampleValue(text));
  return {
    refId: request.refId,
    length: samples.length,
    fields: [
      { ...field('Time', FieldType.time, times), config: { interval: request.stepMs } },
      {
        ...field(name, FieldType.number, values),
        labels,
        config: { displayNameFromDS: legendOf(request, series.metric) },
      },
    ],
  };
}

function tableFrame(refId: string, valueName: string, series: Series[]): DataFrame {
  const names = [...new Set(series.flatMap(({ metric }) => Object.keys(metric).sort()))];
  const rows = series.flatMap((one) => samplesOf(one).map((sample) => ({ metric: one.metric, sample })));
  const column = (name: string, type: FieldType, cell: (row: (typeof rows)[number]) => unknown) =>
    field(name, type, rows.map(cell));
  return {
    refId,
    length: rows.length,
    fields: [
      column('Time', FieldType.time, ({ sample }) => Math.round(sample[0] * 1000)),
      ...names.map((name) => column(name, FieldType.string, ({ metric }) => metric[name] ?? '')),
      column(valueName, FieldType.number, ({ sample }) => sampleValue(sample[1])),
    ],
  };
}

/** From cumulative `le` buckets to the count of each bucket, for each histogram in the result. */
function classicBuckets(series: Series[]): Series[] {
  const bound = ({ metric }: Series) => sampleValue(metric['le'] ?? '');
  const histograms = Map.groupBy(series, ({ metric }) => JSON.stringify({ ...metric, le: '' }));
  return [...histograms.values()].flatMap((buckets) =>
    buckets
      .sort((a, b) => bound(a) - bound(b))
      .map((bucket, index) => {
        const lower = buckets[index - 1];
        const below = new Map(lower && samplesOf(lower));
        const values = samplesOf(bucket).map(([time, text]): [number, string] => {
          const count = sampleValue(text) - sampleValue(below.get(time) ?? '0');
          return [time, String(count < 1e-9 ? 0 : count)];
        });
        return { metric: bucket.metric, values };
      }),
  );
}

/** One series for each bucket of native histograms, labelled with its upper bound. */
function nativeBuckets(series: Series[]): Series[] {
  const counts = new Map<string, Map<number, number>>();
  for (const { histogram, histograms } of series) {
    for (const [time, { buckets = [] }] of histograms ?? (histogram ? [histogram] : [])) {
      for (const [, , upper, count] of buckets) {
        const row = counts.get(upper) ?? new Map<number, number>();
        counts.set(upper, row.set(time, (row.get(time) ?? 0) + Number(count)));
      }
    }
  }
  return [...counts]
    .sort(([a], [b]) => sampleValue(a) - sampleValue(b))
    .map(([le, row]) => ({
      metric: { le },
      values: [...row].sort(([a], [b]) => a - b).map(([time, count]) => [time, String(count)]),
    }));
}

export function framesOf(results: QueryResult[]): DataFrame[] {
  const tables = results.filter(({ request }) => request.format === 'table');
  return results.flatMap(({ request, data }) => {
    const all = seriesOf(data);
    const floats = all.filter((series) => samplesOf(series).length > 0);
    if (request.format === 'table') {
      const valueName = tables.length > 1 ? `Value #${request.refId}` : 'Value';
      return floats.length > 0 ? [tableFrame(request.refId, valueName, floats)] : [];
    }
    const isClassic = request.format === 'heatmap' && floats.every(({ metric }) => 'le' in metric);
    const bucketRequest = { ...request, legend: '{{le}}' };
    const isNamed = request.legend !== '' && request.legend !== '__auto';
    return [
      ...(isClassic
        ? classicBuckets(floats).map((series) => seriesFrame(isNamed ? request : bucketRequest, series))
        : floats.map((series) => seriesFrame(request, series))),
      ...nativeBuckets(all).map((series) => seriesFrame(bucketRequest, series)),
    ];
  });
}
