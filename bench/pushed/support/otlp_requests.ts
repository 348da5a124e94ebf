/** The exports of pods with 30 counters and 10 histograms each, and the same samples as remote write requests. */
import { OtlpDecoder } from '../../../src/formats/remote/otlp/decoder.ts';
import { usualRules } from '../../../src/formats/remote/otlp/testing/requests.ts';
import { ProtoWriter } from '../../../src/formats/remote/proto_writer.ts';
import { writeLabels } from '../../../src/formats/remote/read/samples.ts';
import { seededRandom, snappyCompress } from '../../../src/lib/base/index.ts';
import type { LabelSets } from '../../../src/lib/model/index.ts';
import { intervalMs, type Writes, writeSample } from './writes.ts';

export interface OtlpLoad {
  readonly pods: number;
  readonly rounds: number;
  readonly podsPerRequest: number;
  /** 40 exponential buckets instead of 15 explicit ones. */
  readonly isExponential?: boolean;
  /** Their totals are the values of the cumulative load. */
  readonly isDelta?: boolean;
}

const [counters, histograms] = [30, 10];
const bounds = [0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10];
/** With explicit buckets, and without `target_info`. */
export const seriesPerPod: number = counters + histograms * (bounds.length + 3);

const writer = new ProtoWriter();

export function encodeExports(load: OtlpLoad): Writes {
  const { pods, rounds, podsPerRequest, isExponential, isDelta } = load;
  const random = seededRandom(1);
  const buckets = isExponential ? 40 : bounds.length + 1;
  const counts = Array.from({ length: pods }, () =>
    Array.from(
      { length: counters + histograms },
      (_, metric) => new Uint32Array(metric < counters ? 1 : buckets),
    ),
  );
  const lastMs = Math.floor(Date.now() / intervalMs) * intervalMs;
  const firstMs = lastMs - (rounds - 1) * intervalMs;
  const bodies: Uint8Array<ArrayBuffer>[] = [];
  for (let timeMs = firstMs; timeMs <= lastMs; timeMs += intervalMs) {
    const shared = pointFields(load, (isDelta ? timeMs : firstMs) - intervalMs, timeMs);
    for (const [pod, metrics] of counts.entries()) {
      if (pod % podsPerRequest === 0) writer.reset();
      for (const own of metrics)
        for (let i = 0; i < own.length; i++) own[i] = (isDelta ? 0 : (own[i] as number)) + random.below(20);
      message(1, () => writePod(load, pod, metrics, shared));
      if ((pod + 1) % podsPerRequest === 0 || pod === pods - 1) bodies.push(writer.written.slice());
    }
  }
  const series = 1 + (isExponential ? counters + histograms : seriesPerPod);
  return { bodies, samples: pods * series * rounds, firstMs, lastMs };
}

/** For each metric, the times and attributes of its point. */
function pointFields({ isExponential }: OtlpLoad, startMs: number, timeMs: number): Uint8Array[] {
  return Array.from({ length: counters + histograms }, (_, metric) => {
    writer.reset();
    for (const [i, ms] of [startMs, timeMs].entries()) {
      const nanos = BigInt(ms) * 1_000_000n;
      fixed(2 + i, Number(nanos & 0xffff_ffffn), Number(nanos >> 32n));
    }
    attributes(metric < counters ? 7 : isExponential ? 1 : 9, {
      'http.request.method': 'GET',
      'http.route': `/api/items/${metric % 7}`,
    });
    return writer.written.slice();
  });
}

function writePod(
  load: OtlpLoad,
  pod: number,
  metrics: readonly Uint32Array[],
  shared: readonly Uint8Array[],
): void {
  const resource = {
    'service.name': `job-${pod % 10}`,
    'service.instance.id': `pod-${pod}`,
    'k8s.namespace.name': 'shop',
    'k8s.node.name': `node-${pod % 50}`,
    'telemetry.sdk.language': 'go',
  };
  message(1, () => attributes(1, resource));
  message(2, () => {
    message(1, () => text(1, 'shop/server'));
    for (const [metric, counts] of metrics.entries())
      message(2, () => writeMetric(load, metric, counts, shared[metric] as Uint8Array));
  });
}

function writeMetric(
  { isExponential, isDelta }: OtlpLoad,
  metric: number,
  counts: Uint32Array,
  shared: Uint8Array,
): void {
  const isCounter = metric < counters;
  text(1, isCounter ? `shop.requests.${metric}` : `shop.duration.${metric - counters}`);
  text(2, 'Measures the requests that the server has handled.');
  text(3, isCounter ? '{request}' : 's');
  message(isCounter ? 7 : isExponential ? 10 : 9, () => {
    message(1, () => {
      writer.raw(shared);
      if (isCounter) fixed(6, counts[0] as number);
      else writeBuckets(counts, isExponential === true);
    });
    varint(2, isDelta ? 1 : 2);
    if (isCounter) varint(3, 1);
  });
}

function writeBuckets(counts: Uint32Array, isExponential: boolean): void {
  const count = counts.reduce((sum, one) => sum + one, 0);
  fixed(4, count);
  writer.varint(5 * 8 + 1);
  writer.double(count * 0.37);
  if (isExponential) {
    // Scale 3, in zigzag encoding.
    varint(6, 6);
    message(8, () => packed(2, counts, (one) => writer.varint(one)));
  } else {
    packed(6, counts, (one) => writer.words(one, 0));
    packed(7, bounds, (bound) => writer.double(bound));
  }
}

/** One remote write request for each export of a cumulative load. */
export function asRemoteWrites(exports: Writes): Writes {
  const decoder = new OtlpDecoder({ rules: usualRules, sender: {}, hashSeed: 1 });
  const encodedLabels = new WeakMap<LabelSets, Uint8Array[]>();
  const bodies = exports.bodies.map((body) => {
    const { series, refs, timestamps, values, histograms } = decoder.decode(body).batch;
    const labels =
      encodedLabels.get(series) ??
      Array.from(series, ({ flat }) => {
        writer.reset();
        writeLabels(writer, 0x0a, flat);
        return writer.written.slice();
      });
    encodedLabels.set(series, labels);
    writer.reset();
    for (const [at, ref] of refs.entries()) {
      message(1, () => {
        writer.raw(labels[ref] as Uint8Array);
        writeSample(writer, timestamps[at] as number, histograms?.at(at) ?? (values[at] as number));
      });
    }
    return snappyCompress(writer.written).slice();
  });
  return { ...exports, bodies };
}

function message(field: number, write: () => void): void {
  const start = writer.open(field * 8 + 2);
  write();
  writer.close(start);
}

function packed(field: number, values: Iterable<number>, write: (value: number) => void): void {
  message(field, () => {
    for (const value of values) write(value);
  });
}

function attributes(field: number, values: Record<string, string>): void {
  for (const [key, value] of Object.entries(values)) {
    message(field, () => {
      text(1, key);
      message(2, () => text(1, value));
    });
  }
}

function text(field: number, value: string): void {
  writer.text(field * 8 + 2, value);
}

function varint(field: number, value: number): void {
  writer.varint(field * 8);
  writer.varint(value);
}

function fixed(field: number, low: number, high = 0): void {
  writer.varint(field * 8 + 1);
  writer.words(low, high);
}
