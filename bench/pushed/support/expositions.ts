/** What a target exposes of the metric `x`, one scrape after the other. */
import * as proto from '../../../src/collect/scrape/testing/proto_writer.ts';
import { seededRandom } from '../../../src/lib/base/index.ts';
import type { FloatHistogram } from '../../../src/lib/model/index.ts';
import { counters, latencies, traceId } from './writes.ts';

export type Exposition = (series: number) => () => Uint8Array;

export const nativeHistograms: Exposition = (series) => {
  const random = seededRandom(1);
  const sources = Array.from({ length: series }, () => latencies(random));
  return () => {
    const metrics = sources.map((next, i) => [
      proto.label('path', `/${i}`),
      histogramField(next() as FloatHistogram),
    ]);
    return proto.family('x', proto.types.histogram, metrics);
  };
};

function histogramField({
  count,
  sum,
  schema,
  zeroThreshold,
  positiveSpans,
  positiveBuckets,
}: FloatHistogram): Uint8Array {
  const { int, double, message, packed, zigzag } = proto;
  const spans = positiveSpans.map(({ offset, length }) =>
    message(12, int(1, zigzag(offset)), int(2, length)),
  );
  const deltas = Array.from(positiveBuckets, (own, i) => own - (positiveBuckets[i - 1] ?? 0));
  return message(
    7,
    int(1, count),
    double(2, sum),
    int(5, zigzag(schema)),
    double(6, zeroThreshold),
    ...spans,
    packed(13, deltas),
  );
}

/** In the text format, with the default buckets of the client libraries. */
export const classicHistograms: Exposition = (series) => {
  const random = seededRandom(1);
  const bounds = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, '+Inf'];
  const sources = Array.from({ length: series }, () => bounds.map((le) => ({ le, next: counters(random) })));
  return () => {
    let text = '# TYPE x histogram\n';
    for (const [i, buckets] of sources.entries()) {
      let count = 0;
      for (const { le, next } of buckets) {
        count += next() as number;
        text += `x_bucket{path="/${i}",le="${le}"} ${count}\n`;
      }
      text += `x_sum{path="/${i}"} ${count * 0.37}\nx_count{path="/${i}"} ${count}\n`;
    }
    return Buffer.from(text);
  };
};

/** In OpenMetrics, with a new exemplar for every sample. */
export const countersWithExemplars: Exposition = (series) => {
  const random = seededRandom(1);
  const sources = Array.from({ length: series }, () => counters(random));
  return () => {
    const lines = sources.map(
      (next, i) => `x_total{path="/${i}"} ${next()} # {trace_id="${traceId(random)}"} 1\n`,
    );
    return Buffer.from(`# TYPE x counter\n${lines.join('')}# EOF\n`);
  };
};
