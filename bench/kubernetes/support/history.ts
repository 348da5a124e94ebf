/** The cluster's past scrapes as remote write requests. */

import { ProtoWriter } from '../../../src/formats/remote/proto_writer.ts';
import { Labels, staleNaNBits } from '../../../src/lib/model/index.ts';
import { storedLabels, type Target } from './cluster.ts';
import { intervalMs, valueAt } from './series.ts';

/** Half an hour: Prometheus refuses samples that are an hour behind its newest. */
const ticksAtOnce = 60;
const requestBytes = 1 << 20;
const tag = { series: 0x0a, label: 0x0a, name: 0x0a, text: 0x12, sample: 0x12, value: 0x09, time: 0x10 };
/** Snappy's tag for a literal whose length follows in four bytes. */
const longLiteral = 63 << 2;

const labelWriter = new ProtoWriter();

export function encodeLabels({ flat }: Labels): Uint8Array {
  labelWriter.reset();
  for (let i = 0; i < flat.length; i += 2) {
    const label = labelWriter.open(tag.label);
    labelWriter.text(tag.name, flat[i] as string);
    labelWriter.text(tag.text, flat[i + 1] as string);
    labelWriter.close(label);
  }
  return Buffer.from(labelWriter.written);
}

/** Encoded samples whose values are yet to be filled in. The series of a target share their times. */
function samplesAt(firstMs: number, count: number, stepMs: number) {
  const writer = new ProtoWriter();
  const valuesAt = Array.from({ length: count }, (_, i) => {
    const sample = writer.open(tag.sample);
    writer.varint(tag.value);
    writer.double(0);
    writer.varint(tag.time);
    writer.int64(firstMs + i * stepMs);
    writer.close(sample);
    return sample + 1;
  });
  const bytes = writer.finish();
  return { firstMs, count, bytes, valuesAt, view: new DataView(bytes.buffer, bytes.byteOffset) };
}

export class Requests {
  #samples = samplesAt(0, 0, 0);
  readonly #writer = new ProtoWriter(2 * requestBytes);
  readonly #stepMs: number;

  constructor(stepMs: number = intervalMs) {
    this.#stepMs = stepMs;
  }

  get isFull(): boolean {
    return this.#writer.length >= requestBytes;
  }

  /** Adds `count` samples a step apart. An undefined value is a staleness marker. */
  add(
    labels: Uint8Array,
    firstMs: number,
    count: number,
    value: (index: number) => number | undefined,
  ): void {
    const writer = this.#writer;
    const series = writer.open(tag.series);
    writer.raw(labels);
    if (this.#samples.firstMs !== firstMs || this.#samples.count !== count)
      this.#samples = samplesAt(firstMs, count, this.#stepMs);
    const { bytes, view, valuesAt } = this.#samples;
    for (let i = 0; i < count; i++) {
      const number = value(i);
      if (number === undefined) view.setBigUint64(valuesAt[i] as number, staleNaNBits, true);
      else view.setFloat64(valuesAt[i] as number, number, true);
    }
    writer.raw(bytes);
    writer.close(series);
  }

  /** The body, unless it is empty. It is one Snappy literal, since compressing would take longer than storing. */
  *take(): Generator<Uint8Array<ArrayBuffer>> {
    const { length, written } = this.#writer;
    if (length === 0) return;
    const size = new ProtoWriter();
    size.varint(length);
    const literal = Buffer.of(longLiteral, 0, 0, 0, 0);
    literal.writeUInt32LE(length - 1, 1);
    yield Buffer.concat([size.written, literal, written]);
    this.#writer.reset();
  }
}

/** The scrapes from `fromTick` until before `toTick`. */
export function* historyBodies(
  targets: readonly Target[],
  fromTick: number,
  toTick: number,
): Generator<Uint8Array<ArrayBuffer>> {
  const requests = new Requests();
  for (let first = fromTick; first < toTick; first += ticksAtOnce) {
    const end = Math.min(toTick, first + ticksAtOnce);
    for (const target of targets) {
      const up = Labels.fromRecord({ ...target.labels, __name__: 'up' });
      requests.add(encodeLabels(up), first * intervalMs + target.offsetMs, end - first, () => 1);
      for (const slot of target.slots) yield* addSlot(requests, target, slot, first, end);
    }
    yield* requests.take();
  }
}

function* addSlot(
  requests: Requests,
  target: Target,
  slot: Target['slots'][number],
  first: number,
  end: number,
): Generator<Uint8Array<ArrayBuffer>> {
  // A unit that ended just before still gets its staleness markers.
  for (let tick = first - 1; tick < end; tick = slot(tick).endTick) {
    const { series, firstTick, endTick } = slot(tick);
    const from = Math.max(first, tick);
    for (const one of series) {
      one.encoded ??= encodeLabels(storedLabels(target, one));
      requests.add(
        one.encoded,
        from * intervalMs + target.offsetMs,
        Math.min(end, endTick + 1) - from,
        (i) => (from + i === endTick ? undefined : valueAt(one, from + i - firstTick)),
      );
      if (requests.isFull) yield* requests.take();
    }
  }
}
