/**
 * A number that changes now and then over the samples of one series: the epoch under which they were written, the time
 * since when they count. Ascending (from, value) pairs; a value holds until the next pair. Kept beside the few series
 * for which it does change.
 */
import { ByteFormatError, type ByteReader, type ByteWriter } from '../../../lib/base/index.ts';

export class StepChunks {
  #from = new Float64Array(2);
  #values = new Float64Array(2);
  #count = 0;

  /** Reads the output of `write`. Throws ByteFormatError. */
  static read(reader: ByteReader): StepChunks {
    const steps = new StepChunks();
    const count = reader.varint();
    if (count * 16 > reader.remaining) throw new ByteFormatError(`too few bytes for ${count} steps`);
    if (count > 0) {
      steps.#from = reader.floats(count);
      steps.#values = reader.floats(count);
    }
    steps.#count = count;
    return steps;
  }

  write(into: ByteWriter): void {
    into.varint(this.#count);
    into.column(this.#from.subarray(0, this.#count));
    into.column(this.#values.subarray(0, this.#count));
  }

  /** The value at a time; 0 before the first pair. */
  at(timeMs: number): number {
    const i = this.#lastAtOrBefore(timeMs);
    return i < 0 ? 0 : (this.#values[i] as number);
  }

  /** The value from `timeMs` on, up to the next pair after it. */
  set(timeMs: number, value: number): void {
    const i = this.#lastAtOrBefore(timeMs);
    if ((i < 0 ? 0 : this.#values[i]) === value) return;
    if (i >= 0 && this.#from[i] === timeMs) this.#values[i] = value;
    else this.#insert(i + 1, timeMs, value);
  }

  /** The value at `timeMs` alone. */
  setPoint(timeMs: number, value: number): void {
    const before = this.at(timeMs);
    if (before === value) return;
    const i = this.#lastAtOrBefore(timeMs + 1);
    const isBound = i >= 0 && this.#from[i] === timeMs + 1;
    this.set(timeMs, value);
    if (!isBound) this.set(timeMs + 1, before);
  }

  /** The values at `count` ascending times. */
  fill(times: Float64Array, count: number, into: Float64Array): void {
    if (count === 0) return;
    let i = this.#lastAtOrBefore(times[0] as number);
    for (let k = 0; k < count; k++) {
      while (i + 1 < this.#count && (this.#from[i + 1] as number) <= (times[k] as number)) i++;
      into[k] = i < 0 ? 0 : (this.#values[i] as number);
    }
  }

  /** Keeps the values at `count` ascending times, in as few pairs as that takes. */
  keepAt(times: Float64Array, count: number): void {
    const values = new Float64Array(count);
    this.fill(times, count, values);
    this.#from = new Float64Array(2);
    this.#values = new Float64Array(2);
    this.#count = 0;
    for (let k = 0; k < count; k++) this.set(times[k] as number, values[k] as number);
  }

  /** Forgets what held before `timeMs` alone. */
  dropBefore(timeMs: number): void {
    const i = this.#lastAtOrBefore(timeMs);
    if (i <= 0) return;
    this.#from.copyWithin(0, i, this.#count);
    this.#values.copyWithin(0, i, this.#count);
    this.#count -= i;
  }

  /** Whether one value holds from `timeMs` on. */
  isConstantFrom(timeMs: number): boolean {
    return this.#count === 0 || this.#lastAtOrBefore(timeMs) === this.#count - 1;
  }

  #lastAtOrBefore(timeMs: number): number {
    let low = 0;
    let high = this.#count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#from[middle] as number) <= timeMs) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  #insert(at: number, timeMs: number, value: number): void {
    if (this.#count === this.#from.length) {
      this.#from = grownDoubles(this.#from);
      this.#values = grownDoubles(this.#values);
    }
    this.#from.copyWithin(at + 1, at, this.#count);
    this.#values.copyWithin(at + 1, at, this.#count);
    this.#from[at] = timeMs;
    this.#values[at] = value;
    this.#count++;
  }
}

function grownDoubles(array: Float64Array): Float64Array<ArrayBuffer> {
  const grown = new Float64Array(array.length * 2);
  grown.set(array);
  return grown;
}
