/** Sends random floats by remote write, one request at a time. It must cost far less CPU than the program that it feeds. */
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { encodeWriteRequest } from '../../../src/formats/remote/testing/encode_write.ts';
import { ByteReader, seededRandom, snappyCompress } from '../../../src/lib/base/index.ts';
import { Labels } from '../../../src/lib/model/index.ts';

export const intervalMs = 15_000;
const seriesPerInstance = 50;
/** With one sample each, Prometheus' default for `max_samples_per_send`. */
const seriesPerRequest = 2000;
/**
 * An encoded series ends with its samples. Each ends with its value, a tag, and a timestamp, which has six
 * bytes for any present-day time.
 */
const timeBytes = 6;
const valueBytes = 8;
const sampleBytes = 4 + valueBytes + timeBytes;
const headers = {
  'content-encoding': 'snappy',
  'content-type': 'application/x-protobuf',
  'x-prometheus-remote-write-version': '0.1.0',
};

interface Message {
  readonly bytes: Uint8Array;
  /** Where each series ends. */
  readonly ends: Uint32Array;
}

export class RandomSender {
  slowestMs = 0;
  readonly #url: URL;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #random = seededRandom(1);
  readonly #messages: Message[] = [];
  readonly #samplesPerSeries: number;

  constructor(url: string, series: number, samplesPerSeries: number) {
    this.#samplesPerSeries = samplesPerSeries;
    this.#url = new URL(url);
    for (let first = 0; first < series; first += seriesPerRequest)
      this.#messages.push(messageOf(first, Math.min(seriesPerRequest, series - first), samplesPerSeries));
  }

  /** Sends each series once, with samples from this time on. Rejects if a request is refused. */
  async sendRound(timeMs: number): Promise<void> {
    for (const message of this.#messages) {
      const body = snappyCompress(this.#fill(message, timeMs));
      const beganMs = performance.now();
      await this.#post(body);
      this.slowestMs = Math.max(this.slowestMs, performance.now() - beganMs);
    }
  }

  #fill({ bytes, ends }: Message, timeMs: number): Uint8Array {
    const count = this.#samplesPerSeries;
    const times = new DataView(new ArrayBuffer(count * timeBytes));
    for (let k = 0; k < count; k++)
      for (let i = 0, rest = timeMs + k * intervalMs; i < timeBytes; i++, rest = Math.floor(rest / 128))
        times.setUint8(k * timeBytes + i, (rest % 128) | (i + 1 < timeBytes ? 128 : 0));
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    for (const end of ends) {
      for (let k = 0; k < count; k++) {
        const at = end - (count - 1 - k) * sampleBytes - timeBytes;
        view.setInt32(at, times.getInt32(k * timeBytes));
        view.setUint16(at + 4, times.getUint16(k * timeBytes + 4));
        // Taking the square root makes all bits of the mantissa random.
        view.setFloat64(at - 1 - valueBytes, Math.sqrt(this.#random.next()), true);
      }
    }
    return bytes;
  }

  #post(body: Uint8Array): Promise<void> {
    const { hostname, port, pathname: path } = this.#url;
    return new Promise((resolve, reject) => {
      const options = { hostname, port, path, method: 'POST', headers, agent: this.#agent };
      const sent = request(options, (response) => {
        const status = response.statusCode ?? 0;
        if (status < 300) response.on('end', resolve).resume();
        else text(response).then((reason) => reject(new Error(`${this.#url}: ${status} ${reason}`)), reject);
      });
      sent.on('error', reject).end(body);
    });
  }
}

export function labelsOf(series: number): Labels {
  const instance = `host-${Math.floor(series / seriesPerInstance)}`;
  return Labels.fromRecord({ __name__: `metric_${series % seriesPerInstance}`, job: 'app', instance });
}

function messageOf(first: number, count: number, each: number): Message {
  const series = Array.from({ length: count }, (_, i) => labelsOf(first + i));
  const bytes = encodeWriteRequest({
    series,
    refs: new Uint32Array(count * each).map((_, i) => Math.floor(i / each)),
    timestamps: new Float64Array(count * each).fill(Date.now()),
    values: new Float64Array(count * each).fill(1),
  });
  const reader = new ByteReader(bytes);
  const ends = Uint32Array.from(series, () => {
    reader.u8();
    reader.block();
    return bytes.length - reader.remaining;
  });
  return { bytes, ends };
}
