/** The canary samples: how they are written, queried and checked. */
import { create, toBinary } from '@bufbuild/protobuf';
import { WriteRequestSchema } from '../../../proto/gen/prometheus/remote_pb.ts';
import { snappyCompress } from '../../lib/base/index.ts';
import { get, type Request } from './connection.ts';

const metricName = 'torchring_drill_canary';
/** Each has its own `instance`, so they spread over the shards. A node among ten owns none in one drill of 850. */
export const seriesCount = 64;

/** One write: a sample of every series, whose value is the write's number. */
export interface Batch {
  readonly number: number;
  readonly timeMs: number;
}

export interface RawSeries {
  readonly metric: Readonly<Record<string, string>>;
  readonly values?: readonly (readonly [number, string])[];
}

const instances = Array.from({ length: seriesCount }, (_, index) => `canary-${index}`);

export function writeRequest(drillId: string, batches: readonly Batch[], deadlineMs: number): Request {
  const samples = batches.map(({ number, timeMs }) => ({ value: number, timestamp: BigInt(timeMs) }));
  const timeseries = (samples.length === 0 ? [] : instances).map((instance) => {
    const labels = { __name__: metricName, drill: drillId, instance, job: 'torchring-drill' };
    return { labels: Object.entries(labels).map(([name, value]) => ({ name, value })), samples };
  });
  return {
    method: 'POST',
    path: '/api/v1/write',
    headers: {
      'content-type': 'application/x-protobuf',
      'content-encoding': 'snappy',
      'x-prometheus-remote-write-version': '0.1.0',
    },
    body: snappyCompress(toBinary(WriteRequestSchema, create(WriteRequestSchema, { timeseries }))),
    deadlineMs,
  };
}

/** Queries the raw samples from `fromMs` to `toMs`, both included. */
export function rawRequest(selector: string, fromMs: number, toMs: number, deadlineMs: number): Request {
  const query = `${selector}[${toMs - fromMs + 1}ms]`;
  return get(
    '/api/v1/query',
    { query, time: (toMs / 1000).toFixed(3), partial_response: 'true' },
    deadlineMs,
  );
}

export function readRequest(drillId: string, batches: readonly Batch[], deadlineMs: number): Request {
  const [fromMs, toMs] = [batches[0]?.timeMs ?? 0, batches.at(-1)?.timeMs ?? 0];
  return rawRequest(`${metricName}{drill="${drillId}"}`, fromMs, toMs, deadlineMs);
}

/** The samples of `batches` that the result lacks or has with another value, each as a number of its own. */
export function missingSamples(batches: readonly Batch[], result: readonly RawSeries[]): number[] {
  const byInstance = new Map(result.map(({ metric, values }) => [metric['instance'], values]));
  return instances.flatMap((instance, index) => {
    const found = new Map(byInstance.get(instance)?.map(([time, value]) => [Math.round(time * 1000), value]));
    return batches
      .filter(({ number, timeMs }) => found.get(timeMs) !== String(number))
      .map(({ number }) => number * seriesCount + index);
  });
}
