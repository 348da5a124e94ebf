/** A server with the label API and all three ways to read samples, which a test can make fail. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import { decodeReadRequest, frames, SampledResponse } from '../../../formats/remote/index.ts';
import { atOnce } from '../../../lib/base/index.ts';
import { type Matcher, matchesAll, type SeriesColumns, seriesWithin } from '../../../lib/model/index.ts';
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
  readonly tls?: ServerOptions;
  readonly onRequest?: (request: IncomingMessage) => void;
  /** Returns a truthy value if it has responded itself. */
  readonly onRead?: (read: Read) => unknown;
}

/** Resolves with its URL. */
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
    const form = request.method === 'GET' ? searchParams : new URLSearchParams(String(body));
    const { matchers, fromMs, toMs } = selectionOf(pathname, form, body);
    const isLabels = pathname.endsWith('/values');
    if (isLabels && options.onLabels?.(form, response)) return;
    const rangeMsMax = (isLabels && options.labelRangeMsMax) || Infinity;
    const series = stored
      .filter(({ labels }) => matchesAll(matchers, labels))
      .map((one) => seriesWithin(one, Math.max(fromMs, toMs - rangeMsMax), toMs))
      .filter(({ timestamps }) => timestamps.length > 0);
    if (isLabels) {
      const data = [...new Set(series.map(({ labels }) => labels.metricName))];
      return void response.end(JSON.stringify({ status: 'success', data }));
    }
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
      matchers: parseSelector(selector),
      fromMs: timeMs('time') - 1000 * Number(seconds) + 1,
      toMs: timeMs('time'),
    };
  const match = form.get('match[]');
  // VictoriaMetrics allows a selector that matches the empty name.
  const matchers = match === null ? [] : parseSelector(match.replace(/\}$/, ',job="j"}'));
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
