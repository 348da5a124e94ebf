/** Requests of remote write 2.0, with metadata for every series. */
import { ProtoWriter } from '../../../src/formats/remote/proto_writer.ts';
import { type Random, seededRandom, snappyCompress } from '../../../src/lib/base/index.ts';
import {
  labelsOf,
  type Route,
  type Samples,
  seriesPerRequest,
  traceId,
  type Writes,
  writeSample,
} from './writes.ts';

export const protobufMessage = 'io.prometheus.write.v2.Request';
export const route2: Route = {
  path: '/api/v1/write',
  headers: {
    'content-encoding': 'snappy',
    'content-type': `application/x-protobuf;proto=${protobufMessage}`,
    'x-prometheus-remote-write-version': '2.0.0',
  },
};

export interface Load2 {
  readonly series: number;
  readonly rounds: number;
  readonly samplesOf: (random: Random) => Samples;
  /** One for every sample. */
  readonly hasExemplars?: boolean;
}

const tags = {
  symbol: 0x22,
  series: 0x2a,
  labels: 0x0a,
  histogram: 0x1a,
  exemplar: 0x22,
  metadata: 0x2a,
  value: 0x11,
  timestamp: 0x18,
  type: 0x08,
  help: 0x18,
} as const;
const types = { counter: 1, histogram: 3 } as const;
/** Prometheus sends no sample from before its start. */
const aheadMs = 480_000;
const intervalMs = 100;

export function encodeWrites2({ series, rounds, samplesOf, hasExemplars }: Load2): Writes {
  const random = seededRandom(1);
  const sources = Array.from({ length: series }, (_, i) => ({
    labels: labelsOf('x', i),
    next: samplesOf(random),
  }));
  const firstMs = Date.now() + aheadMs;
  const lastMs = firstMs + (rounds - 1) * intervalMs;
  const bodies: Uint8Array<ArrayBuffer>[] = [];
  for (let timeMs = firstMs; timeMs <= lastMs; timeMs += intervalMs) {
    for (let first = 0; first < series; first += seriesPerRequest) {
      const request = new RequestWriter();
      for (const { labels, next } of sources.slice(first, first + seriesPerRequest))
        request.add(labels, timeMs, next(), hasExemplars ? traceId(random) : undefined);
      bodies.push(request.finish());
    }
  }
  return { bodies, samples: series * rounds, firstMs, lastMs };
}

class RequestWriter {
  readonly #series = new ProtoWriter();
  readonly #symbols = new Map([['', 0]]);

  add(
    labels: readonly string[],
    timeMs: number,
    sample: ReturnType<Samples>,
    trace: string | undefined,
  ): void {
    const writer = this.#series;
    const series = writer.open(tags.series);
    this.#writeLabels(labels);
    writeSample(writer, timeMs, sample, tags.histogram);
    if (trace !== undefined) {
      const exemplar = writer.open(tags.exemplar);
      this.#writeLabels(['trace_id', trace]);
      writer.varint(tags.value);
      writer.double(1);
      writer.varint(tags.timestamp);
      writer.int64(timeMs);
      writer.close(exemplar);
    }
    const type = typeof sample === 'number' ? types.counter : types.histogram;
    this.#writeVarints(tags.metadata, [tags.type, type, tags.help, this.#symbol('Handled requests.')]);
    writer.close(series);
  }

  finish(): Uint8Array<ArrayBuffer> {
    const request = new ProtoWriter();
    for (const symbol of this.#symbols.keys()) request.text(tags.symbol, symbol);
    request.raw(this.#series.written);
    return snappyCompress(request.written).slice();
  }

  #writeLabels(labels: readonly string[]): void {
    this.#writeVarints(
      tags.labels,
      labels.map((text) => this.#symbol(text)),
    );
  }

  #writeVarints(tag: number, numbers: readonly number[]): void {
    const start = this.#series.open(tag);
    for (const number of numbers) this.#series.varint(number);
    this.#series.close(start);
  }

  #symbol(text: string): number {
    if (!this.#symbols.has(text)) this.#symbols.set(text, this.#symbols.size);
    return this.#symbols.get(text) as number;
  }
}
