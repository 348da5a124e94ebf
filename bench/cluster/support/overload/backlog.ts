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
function labelsOf(series: number, job: string): Labels {
  const id = digits(Math.imul(series + 1, 0x9e3779b1) >>> 0, 10);
  return fromFlat([
    ...['__name__', `backlog_${digits(Math.floor(series / instances) % 20, 2)}_total`, 'id', id],
    ...['instance', `host-${digits(series % instances, 3)}.example.org:9100`, 'job', job],
  ]);
}

/** An encoded series ends with its value, a tag and its timestamp. */
const [valueFromEnd, timeBytes] = [15, 6];

const encoded = (labels: Labels, timeMs: number): Uint8Array =>
  encodeWriteRequest({
    series: [labels],
    refs: Uint32Array.of(0),
    timestamps: Float64Array.of(timeMs),
    values: Float64Array.of(1),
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

/** One connection's series. Only the first gets each time and value; the others copy them. */
export class Backlog {
  /** One sample of each series, compressed. */
  readonly #round: Uint8Array;
  readonly #firstBytes: number;
  readonly #sampleBytes: number;
  readonly #series: number;
  readonly #startMs: number;
  #step = 0;

  constructor(firstSeries: number, series: number, startMs: number, job = 'backlog') {
    this.#series = series;
    this.#startMs = startMs;
    const round = new ByteWriter();
    const samples = Array.from({ length: series }, (_, i) =>
      encoded(labelsOf(firstSeries + i, job), startMs),
    );
    const [first] = samples as [Uint8Array];
    compress(round, first.subarray(0, -valueFromEnd));
    compress(round, first.subarray(-valueFromEnd));
    [this.#firstBytes, this.#sampleBytes] = [round.length, first.length];
    for (let i = 1; i < series; i++) compress(round, samples[i] as Uint8Array, samples[i - 1]);
    this.#round = round.bytes.slice(0, round.length);
  }

  /** `samples` is a multiple of the number of series. */
  next(samples: number): Uint8Array {
    const header = new ByteWriter();
    header.varint(this.#sampleBytes * samples);
    const body = Buffer.allocUnsafe(header.length + (this.#round.length * samples) / this.#series);
    body.fill(this.#round, header.length).set(header.bytes.subarray(0, header.length));
    for (let end = header.length + this.#firstBytes; end <= body.length; end += this.#round.length) {
      body.writeDoubleLE(++this.#step, end - valueFromEnd);
      let rest = this.#startMs + this.#step * stepMs;
      for (let at = end - timeBytes; at < end; at++, rest = Math.floor(rest / 128))
        body[at] = (rest % 128) + (rest < 128 ? 0 : 128);
    }
    return body;
  }
}
