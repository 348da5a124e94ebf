/** Remote write requests that are encoded once, so that every program gets the same bytes. */
import { ProtoWriter } from '../../../src/formats/remote/proto_writer.ts';
import { writeLabels } from '../../../src/formats/remote/read/samples.ts';
import { writeHistogram } from '../../../src/formats/remote/write_histogram.ts';
import { type Random, seededRandom, snappyCompress } from '../../../src/lib/base/index.ts';
import { FloatHistogram } from '../../../src/lib/model/index.ts';
import { send } from '../../peers/measure.ts';
import type { Program } from './programs.ts';

export const intervalMs = 15_000;
export const seriesPerRequest = 2_000;
const bucketCount = 40;

/** Gives one sample of a series after the other. */
export type Samples = () => number | FloatHistogram;

export interface Writes {
  readonly bodies: readonly Uint8Array<ArrayBuffer>[];
  readonly samples: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

/** `TORCHRING_BENCH_SAMPLES` changes the number of samples of each series. */
export function chosenSamples(usual: number): number {
  return Number(process.env['TORCHRING_BENCH_SAMPLES'] ?? usual);
}

/**
 * A counter histogram at schema 3. It starts with 36 buckets, and the other four appear one by one. Once in 1,200 samples it
 * is reset, and as often its schema drops to 2, for 120 samples on average.
 */
export function latencies(random: Random): Samples {
  const offset = -60 + random.below(16);
  const counts = new Float64Array(bucketCount);
  let state = { length: bucketCount - 4, count: 0, sum: 0, isReduced: false };
  return () => {
    if (random.below(state.isReduced ? 120 : 1200) === 0) {
      counts.fill(0);
      state = { length: bucketCount - 4, count: 0, sum: 0, isReduced: false };
    }
    state.isReduced ||= random.below(1200) === 0;
    if (state.length < bucketCount && random.below(15) === 0) state.length++;
    const countBefore = state.count;
    // A first sample has more, because Prometheus 3.5 extrapolates the rate of a histogram to below zero, unlike later releases.
    const least = countBefore === 0 ? 2 : 0;
    for (let i = 0; i < state.length; i++) {
      const observed = least + random.below(5);
      counts[i] = (counts[i] as number) + observed;
      state.count += observed;
    }
    state.sum += (state.count - countBefore) * (0.05 + random.next() / 50);
    const histogram = new FloatHistogram({
      schema: 3,
      zeroThreshold: 2 ** -128,
      count: state.count,
      sum: state.sum,
      positiveSpans: [{ offset, length: state.length }],
      positiveBuckets: counts.subarray(0, state.length),
      isInteger: true,
    });
    return state.isReduced ? histogram.reduceResolution(2) : histogram;
  };
}

export function counters(random: Random): Samples {
  let total = 0;
  return () => {
    total += random.below(100);
    return total;
  };
}

export function traceId(random: Random): string {
  return Array.from({ length: 4 }, () =>
    random
      .below(2 ** 32)
      .toString(16)
      .padStart(8, '0'),
  ).join('');
}

export function labelsOf(name: string, index: number): string[] {
  const pod = Math.floor(index / 20);
  return ['__name__', name, 'instance', `pod-${pod}`, 'job', `job-${pod % 10}`, 'path', `/${index % 20}`];
}

/** Series of ten jobs, 20 to an instance, whose samples end now. A request has one sample of up to 2,000 of them. */
export function encodeWrites(
  series: number,
  rounds: number,
  samplesOf: (random: Random) => Samples,
  nameOf: (index: number) => string = () => 'x',
): Writes {
  const random = seededRandom(1);
  const sources = Array.from({ length: series }, (_, i) => ({
    labels: labelsOf(nameOf(i), i),
    next: samplesOf(random),
  }));
  const lastMs = Math.floor(Date.now() / intervalMs) * intervalMs;
  const firstMs = lastMs - (rounds - 1) * intervalMs;
  const bodies: Uint8Array<ArrayBuffer>[] = [];
  const writer = new ProtoWriter();
  for (let timeMs = firstMs; timeMs <= lastMs; timeMs += intervalMs) {
    for (let first = 0; first < series; first += seriesPerRequest) {
      writer.reset();
      for (const { labels, next } of sources.slice(first, first + seriesPerRequest))
        writeSeries(writer, labels, timeMs, next());
      bodies.push(snappyCompress(writer.written).slice());
    }
  }
  return { bodies, samples: series * rounds, firstMs, lastMs };
}

const tags = {
  series: 0x0a,
  label: 0x0a,
  sample: 0x12,
  histogram: 0x22,
  value: 0x09,
  timestamp: 0x10,
} as const;

function writeSeries(
  writer: ProtoWriter,
  labels: string[],
  timeMs: number,
  sample: ReturnType<Samples>,
): void {
  const series = writer.open(tags.series);
  writeLabels(writer, tags.label, labels);
  writeSample(writer, timeMs, sample);
  writer.close(series);
}

export function writeSample(
  writer: ProtoWriter,
  timeMs: number,
  sample: ReturnType<Samples>,
  histogramTag: number = tags.histogram,
): void {
  const start = writer.open(typeof sample === 'number' ? tags.sample : histogramTag);
  if (typeof sample === 'number') {
    writer.varint(tags.value);
    writer.double(sample);
    writer.varint(tags.timestamp);
    writer.int64(timeMs);
  } else writeHistogram(writer, timeMs, sample);
  writer.close(start);
}

export interface Route {
  readonly path: string;
  readonly headers?: Record<string, string>;
}

/** Sends one request at a time, to each server in turn. Returns the program's CPU seconds. */
export function ingest(
  program: Program,
  { bodies }: Pick<Writes, 'bodies'>,
  { path, headers }: Route = { path: '/api/v1/write' },
): Promise<number> {
  const { servers } = program;
  return program.cpuSecondsOf(async () => {
    for (const [i, body] of bodies.entries())
      await send(`${servers[i % servers.length]?.url}${path}`, body, headers);
  });
}
