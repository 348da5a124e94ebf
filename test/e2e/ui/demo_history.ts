/** An hour of request counters, a native histogram and exemplars, as a remote write request. */
import { create, toBinary } from '@bufbuild/protobuf';
import { WriteRequestSchema } from '../../../proto/gen/prometheus/remote_pb.ts';
import { type TimeSeries, TimeSeriesSchema } from '../../../proto/gen/prometheus/types_pb.ts';
import { snappyCompress } from '../../../src/lib/base/index.ts';

const handlers = ['/products', '/search', '/cart', '/checkout', '/login'];
const labelList = (labels: Record<string, string>) =>
  Object.entries(labels).map(([name, value]) => ({ name, value }));

function counter(times: readonly bigint[], handler: string, instance: string): TimeSeries {
  const rank = handlers.indexOf(handler) + 1;
  let value = 0;
  const samples = times.map((timestamp, i) => {
    const burst = rank === 2 ? 8 * Math.exp(-(((i - 170) / 9) ** 2)) : 0;
    value += Math.round((150 / rank) * (6 + Math.sin(i / 25 + rank) + 0.6 * Math.sin(i * i * rank) + burst));
    return { timestamp, value };
  });
  return create(TimeSeriesSchema, {
    labels: labelList({ __name__: 'http_requests_total', handler, instance, job: 'shop' }),
    samples,
  });
}

function latency(times: readonly bigint[]): TimeSeries {
  let counts = new Array<number>(16).fill(0);
  const histograms = times.map((timestamp, i) => {
    const peak = 6 + Math.sin(i / 15) + 5 * Math.exp(-(((i - 170) / 12) ** 2));
    counts = counts.map((count, bucket) => count + Math.round(200 * Math.exp(-((bucket - peak) ** 2) / 5)));
    const total = counts.reduce((sum, count) => sum + count);
    return {
      timestamp,
      schema: 1,
      sum: total / 20,
      count: { case: 'countFloat' as const, value: total },
      positiveSpans: [{ offset: -14, length: counts.length }],
      positiveCounts: counts,
    };
  });
  const exemplars = times
    .filter((_, i) => i % 60 === 50)
    .map((timestamp, i) => ({
      timestamp,
      value: 0.2 + i / 10,
      labels: labelList({ trace_id: `4bf92f3577b34da${i}` }),
    }));
  return create(TimeSeriesSchema, {
    labels: labelList({ __name__: 'http_request_duration_seconds', job: 'shop' }),
    histograms,
    exemplars,
  });
}

export function demoHistory(nowMs: number): Uint8Array<ArrayBuffer> {
  const times = Array.from({ length: 260 }, (_, i) => BigInt(nowMs - (259 - i) * 15_000));
  const counters = handlers.flatMap((handler) =>
    ['web-1', 'web-2', 'web-3'].map((instance) => counter(times, handler, instance)),
  );
  return snappyCompress(
    toBinary(WriteRequestSchema, create(WriteRequestSchema, { timeseries: [...counters, latency(times)] })),
  );
}
