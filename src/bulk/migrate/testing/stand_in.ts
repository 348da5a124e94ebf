/** A server with the label API, counts and all three ways to read samples, which a test can make fail. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import { decodeReadRequest, frames, SampledResponse } from '../../../formats/remote/index.ts';
import { atOnce } from '../../../lib/base/index.ts';
import {
  type Matcher,
  MatchType,
  matchesAll,
  metricNameLabel,
  type SeriesColumns,
  seriesWithin,
} from '../../../lib/model/index.ts';
import { parseSelector } from '../../../lib/promql/index.ts';

/** A request for samples, and the response that it is about to get. */
export interface Read {
  readonly series: readonly SeriesColumns[];
  readonly samples: number;
  readonly rangeMs: number;
  readonly body: Buffer;
  readonly response: ServerResponse;
}

export interface StandInOptions {
  readonly isSampled?: boolean;
  /** As Mimir's `max_labels_query_length`: the label API reads only this much of the end of a range, without a warning. */
  readonly labelRangeMsMax?: number;
  /** Is given the parameters of a request to the label API. Returns a truthy value if it has responded itself. */
  readonly onLabels?: (parameters: URLSearchParams, response: ServerResponse) => unknown;
  /** As Mimir's `max_label_values_limit`: a longer list is cut, and a request without a lower limit always gets a warning. */
  readonly labelValuesMax?: number;
  /** As Google's service, which selects a metric only by its exact name. */
  readonly refusesNamePatterns?: boolean;
  /** As Prometheus 2, whose ranges include their start. */
  readonly includesStart?: boolean;
  /** As Thanos, the `data` of `/api/v1/stores`. */
  readonly stores?: () => unknown;
  /** Changes the series that a read returns. The counts still include all. */
  readonly onSelect?: (series: readonly SeriesColumns[]) => readonly SeriesColumns[];
  readonly tls?: ServerOptions;
  readonly onRequest?: (request: IncomingMessage) => void;
  /** Returns a truthy value if it has responded itself. */
  readonly onRead?: (read: Read) => unknown;
}

/** Resolves with its URL. A test may change `stored` meanwhile. */
export async function startStandIn(
  context: TestContext,
  stored: readonly SeriesColumns[],
  options: StandInOptions = {},
): Promise<string> {
  const listener = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    options.onRequest?.(request);
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://stand-in');
    const body = Buffer.concat(await request.toArray());
    if (pathname.endsWith('/status/config')) return void response.writeHead(404).end();
    const succeed = (data: unknown, more = {}): void =>
      void response.end(JSON.stringify({ status: 'success', data, ...more }));
    if (pathname.endsWith('/stores'))
      return options.stores ? succeed(options.stores()) : void response.writeHead(404).end();
    const form = request.method === 'GET' ? searchParams : new URLSearchParams(String(body));
    if (form.get('query')?.includes('count_over_time')) {
      const count = countOf(stored, form, options);
      if (count === undefined)
        return void response.writeHead(422).end('vector cannot contain metrics with the same labelset');
      return succeed({ resultType: 'vector', result: [{ metric: {}, value: [0, String(count)] }] });
    }
    const { matchers, fromMs, toMs } = selectionOf(pathname, form, body);
    const isLabels = pathname.endsWith('/values');
    if (isLabels && options.onLabels?.(form, response)) return;
    const isPattern = ({ name, type }: Matcher): boolean =>
      name === metricNameLabel && type !== MatchType.Equal;
    if (options.refusesNamePatterns && matchers.some(isPattern))
      return void response.writeHead(400).end('=~ is an unsupported matchtype for the __name__ label');
    const rangeMsMax = (isLabels && options.labelRangeMsMax) || Infinity;
    const all = selected(stored, matchers, Math.max(fromMs, toMs - rangeMsMax), toMs);
    if (isLabels) {
      const { labelValuesMax = Infinity } = options;
      const names = [...new Set(all.map(({ labels }) => labels.metricName))].slice(0, labelValuesMax);
      const isCut = Number(form.get('limit') ?? Infinity) > labelValuesMax;
      return succeed(
        names,
        isCut ? { warnings: ['results may be truncated due to querier.max-label-values-limit'] } : {},
      );
    }
    const series = options.onSelect?.(all) ?? all;
    const samples = series.reduce((sum, { timestamps }) => sum + timestamps.length, 0);
    const read = {
      series,
      samples,
      rangeMs: toMs - fromMs,
      body: bodyOf(pathname, series, response, options),
      response,
    };
    if (!(await options.onRead?.(read))) response.end(read.body);
  };
  const server = options.tls ? createTlsServer(options.tls, listener) : createServer(listener);
  context.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `${options.tls ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const selected = (
  stored: readonly SeriesColumns[],
  matchers: readonly Matcher[],
  fromMs: number,
  toMs: number,
): SeriesColumns[] =>
  stored
    .filter(({ labels }) => matchesAll(matchers, labels))
    .map((one) => seriesWithin(one, fromMs, toMs))
    .filter(({ timestamps }) => timestamps.length > 0);

/** VictoriaMetrics allows a selector that matches the empty name. */
const matchersOf = (selector: string): readonly Matcher[] => parseSelector(selector, { emptyAllowed: true });

/** Evaluates a sum of `count_over_time` terms. Undefined if Prometheus would find equal label sets in one. */
function countOf(
  stored: readonly SeriesColumns[],
  form: URLSearchParams,
  { includesStart = false }: StandInOptions,
): number | undefined {
  const [query, toMs] = [form.get('query') ?? '', Math.round(Number(form.get('time')) * 1000)];
  if (query.includes('vector(1)')) return includesStart ? 2 : 1;
  let count = 0;
  for (const [, selector = '', lengthMs] of query.matchAll(/count_over_time\((\{.*?\})\[(\d+)ms\]/g)) {
    const series = selected(
      stored,
      matchersOf(selector),
      toMs - Number(lengthMs) + Number(!includesStart),
      toMs,
    );
    const keys = series.map(({ labels }) => labels.without(new Set([metricNameLabel])).key());
    if (new Set(keys).size < keys.length) return undefined;
    count += series.reduce((sum, { timestamps }) => sum + timestamps.length, 0);
  }
  return count;
}

function selectionOf(
  path: string,
  form: URLSearchParams,
  body: Buffer,
): { matchers: readonly Matcher[]; fromMs: number; toMs: number } {
  const timeMs = (name: string): number => Math.round(Number(form.get(name)) * 1000);
  const [query] = path.endsWith('/read') ? decodeReadRequest(body, {}).queries : [];
  if (query !== undefined) return query;
  const [, selector, seconds] = /^(.*)\[(\d+)s\]$/.exec(form.get('query') ?? '') ?? [];
  if (selector !== undefined)
    return {
      matchers: matchersOf(selector),
      fromMs: timeMs('time') - 1000 * Number(seconds) + 1,
      toMs: timeMs('time'),
    };
  const match = form.get('match[]');
  const matchers = match === null ? [] : matchersOf(match);
  return { matchers, fromMs: timeMs('start'), toMs: timeMs('end') };
}

function bodyOf(
  path: string,
  series: readonly SeriesColumns[],
  response: ServerResponse,
  { isSampled }: StandInOptions,
): Buffer {
  if (path.endsWith('/export')) {
    const line = ({ labels, timestamps, values }: SeriesColumns): string =>
      `${JSON.stringify({ metric: labels.toRecord(), values: [...values], timestamps: [...timestamps] })}\n`;
    return Buffer.from(series.map(line).join(''));
  }
  if (path.endsWith('/query')) {
    const result = series.map(({ labels, timestamps, values }) => ({
      metric: labels.toRecord(),
      values: Array.from(timestamps, (timeMs, i) => [timeMs / 1000, String(values[i])]),
    }));
    return Buffer.from(JSON.stringify({ status: 'success', data: { resultType: 'matrix', result } }));
  }
  response.setHeader(
    'content-type',
    isSampled ? 'application/x-protobuf' : 'application/x-streamed-protobuf',
  );
  if (!isSampled) return Buffer.concat([...frames(series, 0, { externalLabels: {}, frameBytesMax: 100 })]);
  const sampled = new SampledResponse({ samplesMax: 0, externalLabels: {} }, () => undefined);
  atOnce(sampled.add(series));
  sampled.endQuery();
  return Buffer.from(atOnce(sampled.finish()));
}
