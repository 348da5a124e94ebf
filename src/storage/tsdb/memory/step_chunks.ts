/**
 * A number that changes now and then over the samples of one series: the epoch under which they were written, the time
 * since when they count. Ascending (from, value) pairs; a value holds until the next pair.
 */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../../lib/base/index.ts';

/** Up to this many pairs, the array has no spare capacity. */
const exactPairsMax = 8;

export class StepChunks {
  /** Times and values by turns. A typed array would take 200 bytes more. */
  #pairs: number[] = [];

  /** Reads the output of `write`. Throws ByteFormatError. */
  static read(reader: ByteReader): StepChunks {
    const steps = new StepChunks();
    const count = reader.varint();
    if (count * 16 > reader.remaining) throw new ByteFormatError(`too few bytes for ${count} steps`);
    steps.#pairs = new Array<number>(count * 2);
    for (let i = 0; i < count; i++) steps.#pairs[i * 2] = reader.f64();
    for (let i = 0; i < count; i++) steps.#pairs[i * 2 + 1] = reader.f64();
    return steps;
  }

  write(into: ByteWriter): void {
    into.varint(this.#count);
    for (let i = 0; i < this.#count; i++) into.f64(this.#fromMs(i));
    for (let i = 0; i < this.#count; i++) into.f64(this.#value(i));
  }

  get isShort(): boolean {
    return this.#count <= exactPairsMax;
  }

  copy(): StepChunks {
    const steps = new StepChunks();
    steps.#pairs = this.#pairs.slice();
    return steps;
  }

  /** The value at a time; 0 before the first pair. */
  at(timeMs: number): number {
    return this.#value(this.#lastAtOrBefore(timeMs));
  }

  /** The value from `timeMs` on, up to the next pair after it. */
  set(timeMs: number, value: number): void {
    const i = this.#lastAtOrBefore(timeMs);
    if (this.#value(i) === value) return;
    if (i >= 0 && this.#fromMs(i) === timeMs) this.#pairs[i * 2 + 1] = value;
    else {
      this.#pairs.splice(i * 2 + 2, 0, timeMs, value);
      if (this.isShort) this.#pairs = this.#pairs.slice();
    }
  }

  /** The value at `timeMs` alone. */
  setPoint(timeMs: number, value: number): void {
    const before = this.at(timeMs);
    if (before === value) return;
    const i = this.#lastAtOrBefore(timeMs + 1);
    const isBound = i >= 0 && this.#fromMs(i) === timeMs + 1;
    this.set(timeMs, value);
    if (!isBound) this.set(timeMs + 1, before);
  }

  /** The values at `count` ascending times. */
  fill(times: Float64Array, count: number, into: Float64Array): void {
    if (count === 0) return;
    let i = this.#lastAtOrBefore(times[0] as number);
    for (let k = 0; k < count; k++) {
      while (i + 1 < this.#count && this.#fromMs(i + 1) <= (times[k] as number)) i++;
      into[k] = this.#value(i);
    }
  }

  /** Keeps the values at `count` ascending times, in as few pairs as that takes. */
  keepAt(times: Float64Array, count: number): void {
    const values = new Float64Array(count);
    this.fill(times, count, values);
    this.#pairs = [];
    for (let k = 0; k < count; k++) this.set(times[k] as number, values[k] as number);
  }

  /** Forgets what held before `timeMs` alone. */
  dropBefore(timeMs: number): void {
    const i = this.#lastAtOrBefore(timeMs);
    if (i > 0) this.#pairs = this.#pairs.slice(i * 2);
  }

  /** Whether one value holds from `timeMs` on. */
  isConstantFrom(timeMs: number): boolean {
    return this.#count === 0 || this.#lastAtOrBefore(timeMs) === this.#count - 1;
  }

  get #count(): number {
    return this.#pairs.length >> 1;
  }

  #fromMs(i: number): number {
    return this.#pairs[i * 2] as number;
  }

  #value(i: number): number {
    return i < 0 ? 0 : (this.#pairs[i * 2 + 1] as number);
  }

  #lastAtOrBefore(timeMs: number): number {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#fromMs(middle) <= timeMs) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }
}
