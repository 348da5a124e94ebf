/** The requests of a sender that delivers a backlog. They cost the sender one copy each, which leaves the CPU to the receiver. */
import { encodeWriteRequest } from '../../../../src/formats/remote/testing/encode_write.ts';
import { ByteWriter } from '../../../../src/lib/base/index.ts';
import { fromFlat, type Labels } from '../../../../src/lib/model/index.ts';

const stepMs = 500;
const instances = 500;
/** The longest Snappy element that needs only one tag byte. */
const elementBytesMax = 60;

const digits = (value: number, width: number): string => String(value).padStart(width, '0');

/** All have the same length. */
function labelsOf(series: number): Labels {
  const id = digits(Math.imul(series + 1, 0x9e3779b1) >>> 0, 10);
  return fromFlat([
    ...['__name__', `backlog_${digits(Math.floor(series / instances) % 20, 2)}_total`, 'id', id],
    ...['instance', `host-${digits(series % instances, 3)}.example.org:9100`, 'job', 'backlog'],
  ]);
}

const encoded = (labels: Labels, timeMs: number, value: number): Uint8Array =>
  encodeWriteRequest({
    series: [labels],
    refs: Uint32Array.of(0),
    timestamps: Float64Array.of(timeMs),
    values: Float64Array.of(value),
  });

/** Writes Snappy elements that copy whatever equals the sample before. */
function compress(into: ByteWriter, sample: Uint8Array, before?: Uint8Array): void {
  for (let at = 0, end = 0; at < sample.length; at = end) {
    const isSame = sample[at] === before?.[at];
    const endMax = Math.min(sample.length, at + elementBytesMax);
    while (end < endMax && (sample[end] === before?.[end]) === isSame) end++;
    into.u8(((end - at - 1) << 2) | (isSame ? 2 : 0));
    into.raw(isSame ? Uint8Array.of(sample.length, sample.length >> 8) : sample.subarray(at, end));
  }
}

/** One connection's series. Only the first is encoded for each timestamp; the others copy its time and value. */
export class Backlog {
  readonly #first: Labels;
  readonly #others: Uint8Array;
  readonly #series: number;
  readonly #startMs: number;
  #step = 0;

  constructor(firstSeries: number, series: number, startMs: number) {
    this.#first = labelsOf(firstSeries);
    this.#series = series;
    this.#startMs = startMs;
    const others = new ByteWriter();
    const samples = Array.from({ length: series }, (_, i) => encoded(labelsOf(firstSeries + i), startMs, 1));
    for (let i = 1; i < series; i++) compress(others, samples[i] as Uint8Array, samples[i - 1]);
    this.#others = others.bytes.slice(0, others.length);
  }

  /** `samples` is a multiple of the number of series. */
  next(samples: number): Uint8Array {
    const parts: Uint8Array[] = [];
    for (let done = 0; done < samples; done += this.#series) {
      const sample = encoded(this.#first, this.#startMs + ++this.#step * stepMs, this.#step);
      const first = new ByteWriter();
      if (done === 0) first.varint(sample.length * samples);
      compress(first, sample);
      parts.push(first.bytes.subarray(0, first.length), this.#others);
    }
    return Buffer.concat(parts);
  }
}
